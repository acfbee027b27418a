//! A broker with scripted responses, for situations that real brokers rarely produce.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::admin::Admin;
use super::config::ClientConfig;
use super::handle::Client;
use klog_base::Cursor;
use klog_wire::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use klog_wire::metadata::{MetadataRequest, MetadataResponse, MetadataResponseBroker};
use klog_wire::{Api, Encoder, Request, RequestHeader, decode_client_id, encode_response_header};

/// Encodes the response body for a version and a request body.
type Responder = Box<dyn FnMut(i16, Bytes) -> Bytes + Send>;

/// The supported APIs with their responses.
#[derive(Default)]
pub(super) struct MockBroker {
    served: BTreeMap<i16, (Api, i16, Responder)>,
}

impl MockBroker {
    /// Adds an API with its highest version.
    pub(super) fn serve<R: Request>(
        mut self,
        up_to: i16,
        mut response: impl FnMut(R) -> R::Response + Send + 'static,
    ) -> MockBroker {
        let encoded: Responder = Box::new(move |version, body| {
            let request = R::decode(version, body).expect("a valid request");
            let mut out = Encoder::with_capacity(256);
            R::encode_response(&response(request), version, &mut out).expect("a valid response");
            out.into_bytes().expect("no holes")
        });
        self.served.insert(R::API.key, (R::API, up_to, encoded));
        self
    }

    /// An admin client connected to this broker, which is node 1. `within_ms` is the client's
    /// `api_timeout`.
    pub(super) async fn admin(self, within_ms: u64) -> Admin {
        cluster_admin(vec![self], Arc::new(AtomicI32::new(1)), within_ms).await
    }

    fn listen(mut self, listener: TcpListener) {
        let range = |(api, up_to, _): &(Api, i16, Responder)| ApiVersion {
            api_key: api.key,
            min_version: api.versions.min,
            max_version: *up_to,
            ..ApiVersion::default()
        };
        let versions = ApiVersionsResponse {
            api_keys: self.served.values().map(range).collect(),
            ..ApiVersionsResponse::default()
        };
        let newest = ApiVersionsRequest::API.versions.max;
        self = self.serve::<ApiVersionsRequest>(newest, move |_| versions.clone());
        let broker = Arc::new(Mutex::new(self));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve_connection(stream, broker.clone()));
            }
        });
    }
}

/// An admin client of a cluster with one node per script, numbered from 1. Metadata responses name
/// the current value of `controller`.
pub(super) async fn cluster_admin(
    mocks: Vec<MockBroker>,
    controller: Arc<AtomicI32>,
    within_ms: u64,
) -> Admin {
    let (mut brokers, mut listeners) = (Vec::new(), Vec::new());
    for node_id in (1..).take(mocks.len()) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let address = listener.local_addr().expect("a local address");
        let (host, port) = (address.ip().to_string().into(), address.port().into());
        brokers.push(MetadataResponseBroker { node_id, host, port, ..Default::default() });
        listeners.push(listener);
    }
    let bootstrap =
        brokers.iter().map(|broker| format!("{}:{}", broker.host, broker.port)).collect();
    for (mock, listener) in mocks.into_iter().zip(listeners) {
        let (brokers, controller) = (brokers.clone(), controller.clone());
        let cluster = move |_| MetadataResponse {
            brokers: brokers.clone(),
            controller_id: controller.load(Ordering::Relaxed),
            ..MetadataResponse::default()
        };
        mock.serve::<MetadataRequest>(9, cluster).listen(listener);
    }
    let api_timeout = std::time::Duration::from_millis(within_ms);
    let config = ClientConfig { bootstrap, api_timeout, ..ClientConfig::default() };
    Admin::new(&Client::connect(config).await.expect("the mock answers"))
}

async fn serve_connection(mut stream: TcpStream, broker: Arc<Mutex<MockBroker>>) {
    while let Ok(size) = stream.read_i32().await {
        let mut frame = BytesMut::zeroed(size as usize);
        if stream.read_exact(&mut frame).await.is_err() {
            return;
        }
        let mut input = Cursor::new(frame.freeze());
        let header = RequestHeader::decode(&mut input).expect("a header");
        let response = {
            let mut broker = broker.lock();
            let served = broker.served.get_mut(&header.api_key);
            let (api, up_to, response) = served.expect("an API of the script");
            let version = header.api_version;
            assert!(version <= *up_to, "{} v{version}", api.name);
            decode_client_id(api.flexible(version), &mut input).expect("a client id");
            let mut out = Encoder::with_capacity(256);
            encode_response_header(*api, version, header.correlation_id, &mut out);
            out.fields().extend_from_slice(&response(version, input.rest().clone()));
            out.into_bytes().expect("no holes")
        };
        let size = (response.len() as i32).to_be_bytes();
        if stream.write_all(&[&size[..], &response].concat()).await.is_err() {
            return;
        }
    }
}
