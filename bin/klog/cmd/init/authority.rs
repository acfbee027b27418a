//! The CA of a cluster, and the certificates that it issues to nodes.

use std::net::IpAddr;

use anyhow::{Context as _, anyhow};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, date_time_ymd,
};
use x509_parser::extensions::GeneralName;
use x509_parser::pem::Pem;

/// The subject of all nodes, so that one entry of `super.users` covers them.
pub const NODE_NAME: &str = "klog-node";
const CA_YEARS: i64 = 20;
/// Apple's systems refuse certificates that last longer than 825 days.
const NODE_DAYS: i64 = 820;

pub struct Authority {
    key: KeyPair,
}

impl Authority {
    /// A CA with a key on P-256, which all Kafka clients support.
    pub fn generate() -> anyhow::Result<Authority> {
        Ok(Authority { key: new_key()? })
    }

    /// The CA of these files.
    pub fn load(key: &str, certificate: &str) -> anyhow::Result<Authority> {
        let key = KeyPair::from_pem(key.trim()).context("ca.key has no private key")?;
        let pem = first_certificate(certificate).context("ca.pem has no certificate")?;
        let parsed = pem.parse_x509().context("ca.pem has no certificate")?;
        let is_own = parsed.subject().to_string() == "CN=klog cluster CA";
        match is_own && *parsed.public_key().subject_public_key.data == *key.public_key_raw() {
            true => Ok(Authority { key }),
            false => Err(anyhow!("ca.key and ca.pem are not a pair that `klog init` has written")),
        }
    }

    pub fn key(&self) -> String {
        self.key.serialize_pem()
    }

    pub fn certificate(&self) -> anyhow::Result<String> {
        Ok(own_params()?.self_signed(&self.key)?.pem())
    }

    /// A certificate for `host` with its new key, as PEM, and its last day.
    pub fn issue(&self, host: &str) -> anyhow::Result<(String, Date)> {
        let (key, until) = (new_key()?, today().checked_add(NODE_DAYS.days())?);
        let mut params = params(NODE_NAME, vec![host.to_owned()], until)
            .with_context(|| format!("{host} cannot be the name in a certificate"))?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        // A node is also the client of the others.
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let certificate = params.signed_by(&key, &Issuer::new(own_params()?, &self.key))?;
        Ok((certificate.pem() + &key.serialize_pem(), until))
    }
}

/// Whether the certificate in a PEM text has this name or address.
pub fn is_for(text: &str, host: &str) -> bool {
    let octets = host.parse().ok().map(|address| match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    });
    let is_host = |name: &GeneralName| match name {
        GeneralName::DNSName(name) => name.eq_ignore_ascii_case(host),
        GeneralName::IPAddress(address) => octets.as_deref() == Some(address),
        _ => false,
    };
    let has_host = |pem: Pem| {
        let certificate = pem.parse_x509().ok()?;
        Some(certificate.subject_alternative_name().ok()??.value.general_names.iter().any(is_host))
    };
    first_certificate(text).and_then(has_host) == Some(true)
}

fn first_certificate(text: &str) -> Option<Pem> {
    let mut blocks = Pem::iter_from_buffer(text.as_bytes()).map_while(Result::ok);
    blocks.find(|pem| pem.label == "CERTIFICATE")
}

fn new_key() -> anyhow::Result<KeyPair> {
    KeyPair::generate().context("cannot generate a key")
}

fn today() -> Date {
    TimeZone::UTC.to_datetime(Timestamp::now()).date()
}

fn own_params() -> anyhow::Result<CertificateParams> {
    let mut params = params("klog cluster CA", Vec::new(), today().checked_add(CA_YEARS.years())?)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn params(subject: &str, names: Vec<String>, until: Date) -> anyhow::Result<CertificateParams> {
    let time = |day: Date| {
        date_time_ymd(day.year().into(), day.month().unsigned_abs(), day.day().unsigned_abs())
    };
    let mut params = CertificateParams::new(names)?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, subject);
    // The clock of a node may be behind.
    (params.not_before, params.not_after) = (time(today().yesterday()?), time(until));
    Ok(params)
}
