//! The promises of transactions, against Apache Kafka 4.4.0: with `transaction.version` 2 and 1.

use std::sync::LazyLock;

use harness::shared_kafka;

/// A node whose clients announce the partitions of a transaction.
static VERSION_1: LazyLock<String> =
    LazyLock::new(|| shared_kafka::start(&["transaction.version=1"]));

macro_rules! specs {
    ($from:ident: $($name:ident,)*) => {
        mod version_2 {
            $(#[tokio::test(flavor = "multi_thread")]
            #[ignore = "campaign kafka"]
            async fn $name() {
                harness::specs::$from::$name(harness::shared_kafka::address()).await;
            })*
        }

        mod version_1 {
            $(#[tokio::test(flavor = "multi_thread")]
            #[ignore = "campaign kafka"]
            async fn $name() {
                harness::specs::$from::$name(&super::VERSION_1).await;
            })*
        }
    };
}

harness::transaction_specs!(specs);
