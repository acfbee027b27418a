//! klog's main job, with real clients.

mod kcat;
mod librdkafka;
