//! Signature Version 4, for requests to the path `/`.

use jiff::Timestamp;
use ring::{digest, hmac};

use klog_base::{Secret, percent_encoded};
use klog_oauth::Credential;

const ALGORITHM: &str = "AWS4-HMAC-SHA256";

pub(crate) struct Signer<'a> {
    pub key: &'a Credential,
    pub region: &'a str,
    pub service: &'a str,
    pub time: Timestamp,
}

impl Signer<'_> {
    /// The parameters of the request to connect to `host`, with the signature last.
    pub(crate) fn connect_request(&self, host: &str) -> Vec<(&'static str, String)> {
        let mut fields = vec![
            ("Action", "kafka-cluster:Connect".to_owned()),
            ("X-Amz-Algorithm", ALGORITHM.to_owned()),
            ("X-Amz-Credential", format!("{}/{}", self.key.name, self.scope())),
            ("X-Amz-Date", self.date()),
            ("X-Amz-Expires", "900".to_owned()),
        ];
        let token = self.key.session_token.as_ref();
        fields.extend(token.map(|it| ("X-Amz-Security-Token", it.expose().to_owned())));
        fields.push(("X-Amz-SignedHeaders", "host".to_owned()));
        let request = format!("GET\n/\n{}\nhost:{host}\n\nhost\n{}", query(&fields), sha256(""));
        fields.push(("X-Amz-Signature", self.sign(&request)));
        fields
    }

    /// The headers that sign a POST, with `authorization` last.
    pub(crate) fn post_headers(
        &self,
        host: &str,
        content_type: &str,
        body: &str,
    ) -> Vec<(&'static str, Secret)> {
        let mut headers = vec![("x-amz-date", Secret::new(self.date()))];
        headers.extend(self.key.session_token.clone().map(|it| ("x-amz-security-token", it)));
        let mut lines = format!("content-type:{content_type}\nhost:{host}\n");
        let mut names = "content-type;host".to_owned();
        for (name, value) in &headers {
            lines += &format!("{name}:{}\n", value.expose());
            names += &format!(";{name}");
        }
        let signature = self.sign(&format!("POST\n/\n\n{lines}\n{names}\n{}", sha256(body)));
        let (id, scope) = (&self.key.name, self.scope());
        let value = format!(
            "{ALGORITHM} Credential={id}/{scope}, SignedHeaders={names}, Signature={signature}"
        );
        headers.push(("authorization", Secret::new(value)));
        headers
    }

    fn date(&self) -> String {
        self.time.strftime("%Y%m%dT%H%M%SZ").to_string()
    }

    fn scope(&self) -> String {
        format!("{}/{}/{}/aws4_request", self.time.strftime("%Y%m%d"), self.region, self.service)
    }

    fn sign(&self, request: &str) -> String {
        let scope = self.scope();
        let text = format!("{ALGORITHM}\n{}\n{scope}\n{}", self.date(), sha256(request));
        let first = format!("AWS4{}", self.key.secret.expose()).into_bytes();
        hex(&scope.split('/').chain([&*text]).fold(first, |key, part| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
        }))
    }
}

pub(crate) fn query(fields: &[(&str, String)]) -> String {
    let pairs =
        fields.iter().map(|(name, value)| format!("{name}={}", percent_encoded(value, "-._~")));
    Vec::from_iter(pairs).join("&")
}

fn sha256(text: &str) -> String {
    hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are from aws-msk-iam-sasl-signer-python and botocore.
    #[test]
    fn signatures_equal_those_of_amazon() {
        for (token, of_connect, of_post) in [
            (
                Some("a/b+c="),
                "372df73867a558dac262555af0be32d19db49010b9af009e5ecfd0d90943daa5",
                "3dfca2be98e2f39243b1ab7b1a1c78385898d14087bdf822ef97d89d41d804de",
            ),
            (
                None,
                "6ddb698be2af71484cbd6f1ebe9c63575b5398a92ee67f6638f00f1e8323cfd5",
                "2966bc4fb08537c82368a878d83fbac61917a9d74f19708b519c7887dc0a0cae",
            ),
        ] {
            let parts = [Some("AKIDFAKE"), Some("fakesecret"), token];
            let key = &crate::aws::keys::stored(parts.map(|it| it.map(str::to_owned))).unwrap();
            let time = "2026-01-02T03:04:05Z".parse().unwrap();
            let signer = |service| Signer { key, region: "eu-west-1", service, time };
            let fields = signer("kafka-cluster").connect_request("kafka.eu-west-1.amazonaws.com");
            assert_eq!(fields.last().unwrap().1, of_connect);
            let (host, form) = ("sts.eu-west-1.amazonaws.com", "application/x-www-form-urlencoded");
            let headers = signer("sts").post_headers(host, form, "Action=AssumeRole");
            assert_eq!(headers.last().unwrap().1.expose().rsplit('=').next(), Some(of_post));
        }
    }
}
