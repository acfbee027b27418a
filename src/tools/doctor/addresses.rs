//! Checks the bootstrap servers and the advertised addresses: protocol, certificates and cluster id.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use klog_base::{count, with_causes};
use klog_client::{ConnectionError, Security, SecurityError};
use klog_survey::partitions::ids;
use klog_survey::probe::{Certificate, Probe};

use super::facts::Facts;
use super::finding::Findings;
use super::finding::Severity::{Error, Warning};

const DAY_MS: i64 = 86_400_000;
/// A certificate is due for renewal in its last 30 days, or in the last third of a short life.
const RENEWAL_MS: i64 = 30 * DAY_MS;

pub(crate) fn check(facts: &Facts, findings: &mut Findings) {
    let advertised = facts.advertised.iter().map(|(node, probe)| (Some(*node), probe));
    let all = advertised.chain(facts.bootstrap.iter().map(|probe| (None, probe)));
    let mut seen = BTreeSet::new();
    let probes = Vec::from_iter(all.filter(|(_, probe)| seen.insert(&probe.address)));
    for (node, probe) in &probes {
        connection(facts, *node, probe, findings);
        chain(probe, facts.now.0, findings);
    }
    duplicates(facts, findings);
    cluster_ids(probes.iter().map(|(_, probe)| *probe), findings);
}

fn connection(facts: &Facts, node: Option<i32>, probe: &Probe, findings: &mut Findings) {
    let (Err(failure), address) = (&probe.cluster, probe.address.as_str()) else { return };
    let place = match node {
        Some(node) => format!("{address}, which node {node} advertises,"),
        None => address.to_owned(),
    };
    let error = probe.connection_error();
    let detail = error.map_or_else(|| with_causes(failure), |error| with_causes(error));
    let security = error.and_then(ConnectionError::security);
    let hint = error.and_then(findings.wording.protocol_hint).map(str::to_owned);
    let protocol = error.and_then(|error| fitting_protocol(error, &facts.config.security));
    let mut options = String::new();
    let (check, problem, advice) = match (error, security) {
        _ if let Some(protocol) = protocol => {
            options = format!(" -X security.protocol={protocol}");
            ("wrong-protocol", "needs another security.protocol", hint)
        }
        (Some(ConnectionError::Unsupported { .. }), _) => {
            let advice = "a controller's listener does that; clients need the port of a broker";
            ("wrong-protocol", "does not serve clients", Some(advice.to_owned()))
        }
        (Some(ConnectionError::Foreign { .. } | ConnectionError::Protocol { .. }), _) => {
            ("wrong-protocol", "is not the listener of a broker", hint)
        }
        (_, Some(SecurityError::UnknownIssuer { .. })) => {
            ("certificate", "has an untrusted certificate", Some(missing_link(&probe.chain)))
        }
        (
            _,
            Some(
                SecurityError::WrongName { .. }
                | SecurityError::NotValidNow(_)
                | SecurityError::BadCertificate(_),
            ),
        ) => ("certificate", "has an invalid certificate", hint),
        (_, Some(SecurityError::Handshake(_))) => ("certificate", "fails the TLS handshake", hint),
        (_, Some(SecurityError::Proxy(_))) => {
            ("unreachable", "cannot be reached through the proxy", hint)
        }
        (Some(ConnectionError::Resolve { .. }), _) if node.is_some() => {
            let advice = format!(
                "{}. From outside the cluster's network, use a tunnel: -X klog.proxy=socks5h://HOST:PORT, or -X klog.address.map={address}=HOST:PORT",
                silence(facts, node, address)
            );
            ("unreachable", "does not answer", Some(advice))
        }
        (_, Some(_)) => ("login", "refuses this client", hint),
        (_, None) => ("unreachable", "does not answer", Some(silence(facts, node, address))),
    };
    // Clients get by with one working bootstrap server, but need every advertised address.
    let has_other = facts.bootstrap.iter().any(|probe| probe.cluster.is_ok());
    let severity = if node.is_none() && has_other { Warning } else { Error };
    let cause = advice.map_or(detail.clone(), |advice| format!("{detail}; {advice}"));
    let problem = format!("{place} {problem}");
    findings.add_for_address((severity, check), problem, cause, (address, &options));
}

/// The `security.protocol` that the failure points to.
fn fitting_protocol(error: &ConnectionError, security: &Security) -> Option<&'static str> {
    let (tls, sasl) = (security.tls.is_some(), security.mechanism().is_some());
    let (tls, sasl) = match (error, error.security()) {
        (ConnectionError::Foreign { protocol: "TLS", .. }, _)
        | (_, Some(SecurityError::MayNeedTls)) => (true, sasl),
        (_, Some(SecurityError::NotTls | SecurityError::ClosedInHandshake)) => (false, sasl),
        (_, Some(SecurityError::MayNeedSasl)) => (tls, true),
        (_, Some(SecurityError::NoSasl)) => (tls, false),
        _ => return None,
    };
    Some(match (tls, sasl) {
        (false, false) => "PLAINTEXT",
        (false, true) => "SASL_PLAINTEXT",
        (true, false) => "SSL",
        (true, true) => "SASL_SSL",
    })
}

/// The likely reason why an address does not answer.
fn silence(facts: &Facts, node: Option<i32>, address: &str) -> String {
    let is_remote = |probe: &Probe| probe.cluster.is_ok() && !is_loopback(&probe.address);
    match node {
        _ if !facts.config.security.dialer.is_direct(address) => {
            "check that the tunnel is open, and that the broker runs".to_owned()
        }
        None => "check the host and the port, and that the broker runs".to_owned(),
        Some(node) if is_loopback(address) && facts.bootstrap.iter().any(is_remote) => format!(
            "this address only works on the machine of node {node}: change its advertised.listeners"
        ),
        Some(node) => format!(
            "if node {node} runs, set its advertised.listeners to an address that clients can reach"
        ),
    }
}

fn is_loopback(address: &str) -> bool {
    let host = klog_base::host_of(address);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// Names the CA at which an untrusted chain ends.
fn missing_link(chain: &[Certificate]) -> String {
    const TRUST: &str = "-X ssl.ca.location=FILE trusts the CA in FILE";
    match chain.last() {
        Some(last) if last.issuer != last.subject => format!(
            "the broker sends {}, up to one issued by {}. If that is an intermediate CA, add it \
             to the broker's keystore; else {TRUST}",
            count(chain.len(), "certificate"),
            last.issuer
        ),
        _ => TRUST.to_owned(),
    }
}

/// Finds the flaws of a chain that need not fail this client today.
fn chain(probe: &Probe, now: i64, findings: &mut Findings) {
    let (address, at) = (&probe.address, (probe.address.as_str(), ""));
    // A certificate that has failed the connection is an error already.
    let accepted = probe.chain.iter().filter(|_| probe.cluster.is_ok());
    for Certificate { subject, valid_from, valid_until, .. } in accepted {
        let left = valid_until.saturating_sub(now);
        if left >= RENEWAL_MS.min(valid_until.saturating_sub(*valid_from) / 3) {
            continue;
        }
        let when = match left {
            ..0 => "has expired".to_owned(),
            0..DAY_MS => "expires within a day".to_owned(),
            _ => format!("expires in {}", count(left / DAY_MS, "day")),
        };
        let problem = format!("the certificate {subject} at {address} {when}");
        let until = (findings.wording.time)(*valid_until);
        let cause = format!(
            "it is valid until {until}; renew it in the broker's keystore, or with `klog init --renew`"
        );
        findings.add_for_address((Warning, "certificate-expiry"), problem, cause, at);
    }
    if let Some(pair) = probe.chain.windows(2).find(|pair| pair[0].issuer != pair[1].subject) {
        let problem = format!("the certificate chain at {address} is out of order");
        let cause = format!(
            "{} is followed by {}, not by its issuer {}; some clients refuse such a chain",
            pair[0].subject, pair[1].subject, pair[0].issuer
        );
        findings.add_for_address((Warning, "certificate-chain"), problem, cause, at);
    }
}

fn duplicates(facts: &Facts, findings: &mut Findings) {
    let mut mapped: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    let mut nodes: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for (node, probe) in &facts.advertised {
        match facts.config.security.dialer.mapped(&probe.address) {
            Some(local) => mapped.entry(local).or_default().push(*node),
            None => nodes.entry(probe.address.to_lowercase()).or_default().push(*node),
        }
    }
    for (local, nodes) in mapped.iter().filter(|(_, nodes)| nodes.len() > 1) {
        let problem = format!("klog.address.map leads nodes {} to {local}", ids(nodes));
        let cause = "klog reaches only one of them; forward a port for each node";
        findings.add((Error, "duplicate-address"), problem, cause, "cluster");
    }
    for (address, nodes) in nodes.iter().filter(|(_, nodes)| nodes.len() > 1) {
        findings.add(
            (Error, "duplicate-address"),
            format!("nodes {} all advertise {address}", ids(nodes)),
            "clients reach only one of them; give each node its own advertised.listeners",
            "cluster",
        );
    }
}

fn cluster_ids<'a>(probes: impl Iterator<Item = &'a Probe>, findings: &mut Findings) {
    let mut addresses: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut last = "";
    for (id, probe) in probes.filter_map(|probe| Some((probe.cluster_id()?, probe))) {
        if !addresses.contains_key(id) {
            last = &probe.address;
        }
        addresses.entry(id).or_default().push(&probe.address);
    }
    if addresses.len() < 2 {
        return;
    }
    let clusters = addresses.iter().map(|(id, at)| format!("{id} at {}", at.join(", ")));
    let cause = format!(
        "{}. Clients use whichever answers first. A node that starts on an empty disk without \
         --peers or --join founds a cluster of its own",
        Vec::from_iter(clusters).join("; ")
    );
    let problem = format!("the addresses lead to {} different clusters", addresses.len());
    findings.add_for_address((Error, "cluster-id"), problem, cause, (last, ""));
}
