//! The examples of the manual, and pages in a browser.

mod examples;
mod newcomer;
mod perf_page;
