//! The client's promises, against Apache Kafka 4.4.0.

macro_rules! specs {
    ($from:ident: $($name:ident,)*) => {
        $(#[tokio::test(flavor = "multi_thread")]
        #[ignore = "campaign kafka"]
        async fn $name() {
            harness::specs::$from::$name(harness::shared_kafka::address()).await;
        })*
    };
}

harness::client_specs!(specs);
