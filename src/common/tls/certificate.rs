//! What a certificate says, for messages, checks and metrics.

use rustls::CertificateError;
use rustls::pki_types::CertificateDer;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;

use klog_auth::distinguished_name;
use klog_base::Millis;

/// The details of a certificate and its owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateDetails {
    /// The subject in Java's form, such as `CN=alice,O=Example`.
    pub subject: String,
    pub issuer: String,
    /// The names and addresses of the server.
    pub names: Vec<String>,
    pub valid_from: Millis,
    pub valid_until: Millis,
}

impl CertificateDetails {
    /// `None` if it is damaged.
    pub(crate) fn read(der: &CertificateDer<'_>) -> Option<CertificateDetails> {
        let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
        let validity = certificate.validity();
        let time = |at: x509_parser::time::ASN1Time| Millis(at.timestamp().saturating_mul(1000));
        Some(CertificateDetails {
            subject: distinguished_name(certificate.subject()),
            issuer: distinguished_name(certificate.issuer()),
            names: names(&certificate),
            valid_from: time(validity.not_before),
            valid_until: time(validity.not_after),
        })
    }

    /// The days until it expires; negative afterwards.
    pub fn days_left(&self, now: Millis) -> f64 {
        (self.valid_until.0 - now.0) as f64 / 86_400_000.0
    }

    /// Whether clients that connect to `host` accept it.
    pub fn is_for(&self, host: &str) -> bool {
        self.names.iter().any(|name| matches_host(name, host))
    }
}

/// Says in an operator's words why rustls refuses a certificate.
pub(super) fn describe_fault(fault: &CertificateError) -> String {
    const FAULTS: [(&str, &str); 8] = [
        (
            "CaUsedAsEndEntity",
            "it is marked as a CA: issue it with basicConstraints=CA:FALSE, or put it into the truststore itself",
        ),
        (
            "UnsupportedCertVersion",
            "it has version 1, and the CA that signed it is not in the truststore: add that CA, or issue it with extensions",
        ),
        (
            "CriticalExtension",
            "it has a critical extension that klog does not know, such as certificatePolicies: issue it without `critical` there",
        ),
        ("EndEntityUsedAsCa", "its issuer is not marked as a CA (basicConstraints=CA:TRUE)"),
        (
            "InvalidPurpose",
            "its extendedKeyUsage lacks this use: clients need clientAuth, listeners serverAuth, and nodes both",
        ),
        (
            "UnsupportedSignatureAlgorithm",
            "its signature uses an algorithm that klog lacks, such as SHA-1 or the curve P-521",
        ),
        ("Expired", "it has expired, or a certificate in its chain has"),
        ("BadSignature", "its signature is not that of the trusted CA with its issuer's name"),
    ];
    // rustls hides the errors of its verifier behind their names.
    let name = format!("{fault:?}");
    let known = FAULTS.iter().find(|(part, _)| name.contains(part));
    known.map_or_else(|| fault.to_string(), |(_, words)| (*words).to_owned())
}

/// The alternative names, or the common names if there are none.
pub(super) fn names(certificate: &X509Certificate<'_>) -> Vec<String> {
    match certificate.subject_alternative_name().ok().flatten() {
        Some(names) => names.value.general_names.iter().filter_map(name_text).collect(),
        None => {
            let common = certificate.subject().iter_common_name().filter_map(|cn| cn.as_str().ok());
            common.map(str::to_owned).collect()
        }
    }
}

/// Whether a name is that of the host; `*.` stands for one label.
pub(super) fn matches_host(name: &str, host: &str) -> bool {
    let suffix = name.strip_prefix("*.").filter(|suffix| suffix.contains('.'));
    match suffix {
        Some(suffix) => {
            host.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(suffix))
        }
        None => name.eq_ignore_ascii_case(host),
    }
}

fn name_text(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(*bytes).map(std::net::IpAddr::from);
            let address = v4.or_else(|_| <[u8; 16]>::try_from(*bytes).map(std::net::IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}
