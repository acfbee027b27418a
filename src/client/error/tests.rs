use std::time::Duration;

use super::*;
use klog_base::TopicName;

fn any_call(fails: Result<(), impl Into<Error>>) -> Result<(), Error> {
    fails.map_err(Into::into)
}

#[test]
fn nested_refusal_keeps_its_code_and_kind() {
    let refused = ClientError::Refused {
        what: "group billing".into(),
        code: ErrorCode::FencedInstanceId,
        message: None,
    };
    let error = any_call(Err(ConsumeError::Group(GroupError::Client(refused)))).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Fenced);
    assert_eq!(error.code(), Some(ErrorCode::FencedInstanceId));
    assert!(!error.is_retriable());
}

#[test]
fn missing_topic_is_named_with_the_time_waited() {
    let topic = TopicName::new("events").unwrap();
    let error = Error::from(ProduceError::Blocked {
        what: "no metadata of the topic",
        after: Duration::from_millis(3_004),
        cause: Some(ClientError::UnknownTopic { topic }),
    });
    assert_eq!(error.to_string(), "topic events was not found within 3.0s");
    assert_eq!(error.kind(), ErrorKind::NotFound);
    assert!(error.is_retriable());
}

#[test]
fn refused_properties_are_all_named() {
    let unknown = |name: &str| PropertyError::Unknown { name: name.into(), nearest: None };
    let error = Error::from(vec![unknown("a"), unknown("b")]);
    assert_eq!(error.to_string(), "there is no property `a`; there is no property `b`");
    assert_eq!(error.kind(), ErrorKind::Invalid);
}
