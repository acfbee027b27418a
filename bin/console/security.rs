//! Hints for listeners that speak another protocol or refuse the client.

use klog_client::{ConnectionError, SaslMechanism, SecurityError};
use klog_net::TunnelFault;

/// The property to change after a failed connection.
pub fn protocol_hint(error: &ConnectionError) -> Option<&'static str> {
    if let ConnectionError::Foreign { protocol, .. } = error {
        return Some(match *protocol {
            "TLS" => "-X security.protocol=SSL connects with TLS; SASL_SSL also logs in",
            _ => "use the listener of a broker with -b HOST:PORT",
        });
    }
    if let ConnectionError::Connect { cause, .. } = error
        && let Some(fault) = TunnelFault::of(cause)
    {
        return Some(match fault {
            TunnelFault::Proxy => "start the proxy or `ssh -D`, or correct klog.proxy",
            TunnelFault::Target => "check that the broker runs, and that the proxy can reach it",
            TunnelFault::MappedAddress => "open the tunnel, or correct klog.address.map",
        });
    }
    if let ConnectionError::Unsupported { api: "InitProducerId", .. } = error {
        return Some(
            "the cluster has neither transactions nor idempotence; -X enable.idempotence=false writes without them",
        );
    }
    Some(match error.security()? {
        SecurityError::NotTls | SecurityError::ClosedInHandshake => {
            "-X security.protocol=PLAINTEXT connects without TLS; SASL_PLAINTEXT also logs in"
        }
        SecurityError::UnknownIssuer { .. } => {
            "-X ssl.ca.location=FILE trusts the CA in FILE: PEM, PKCS12 or JKS"
        }
        SecurityError::WrongName { .. } => {
            "use a name of the certificate with -b and in the broker's advertised.listeners; -X ssl.endpoint.identification.algorithm=none turns this check off"
        }
        SecurityError::NotValidNow(_) => "renew the broker's certificate, or correct the clock",
        SecurityError::ClientCertificateWanted | SecurityError::RefusedByBroker(_) => {
            "-X ssl.keystore.location=FILE, or ssl.certificate.location and ssl.key.location, set the client's certificate"
        }
        SecurityError::NoSasl => {
            "-X security.protocol=PLAINTEXT, or SSL with TLS, connects without a login"
        }
        SecurityError::MayNeedTls => {
            "-X security.protocol=SSL connects with TLS; SASL_SSL also logs in"
        }
        SecurityError::MayNeedSasl => {
            "-X security.protocol=SASL_PLAINTEXT, or SASL_SSL with TLS, logs in with sasl.mechanism, sasl.username and sasl.password; sasl.mechanism=GSSAPI uses a Kerberos ticket"
        }
        SecurityError::MechanismNotEnabled { .. } => "-X sasl.mechanism=NAME chooses a mechanism",
        SecurityError::Token { .. } => {
            "check sasl.oauthbearer.token.endpoint.url, sasl.oauthbearer.client.id and sasl.oauthbearer.client.secret, or the role or account of a cloud login; https.ca.location names the issuer's CA"
        }
        SecurityError::LoginRefused { mechanism: SaslMechanism::OAuthBearer, .. } => {
            "check sasl.oauthbearer.scope and the client's settings at the issuer; the broker's log says more"
        }
        SecurityError::LoginRefused { .. } => {
            "check sasl.username and sasl.password, or sasl.jaas.config"
        }
        SecurityError::Credentials { .. } => {
            "docs/managed-clusters.md lists the sources of credentials"
        }
        SecurityError::CloudLoginRefused { .. } | SecurityError::LoginDeferred(_) => {
            "check the port, this machine's clock, and that the identity may connect to this cluster"
        }
        SecurityError::Kerberos { .. } => {
            "docs/kerberos.md lists the causes; KRB5_TRACE=/dev/stderr shows each step"
        }
        SecurityError::Proxy(_) => {
            "check klog.proxy: socks5h://USER:PASSWORD@HOST:PORT, or http://…"
        }
        _ => return None,
    })
}
