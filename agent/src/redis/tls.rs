//! TLS for connections to Redis servers, and the settings that HTTP clients share with them.
//!
//! If only one side speaks TLS, the connection hangs or closes without a reason. So this module can also find out which
//! of the two a port speaks.

use std::fmt;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::redis_client::HostPort;
use cabloy_redlock::ErrorKind;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use secrecy::{ExposeSecret as _, SecretString};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::sleep;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::{TlsConnector, rustls};

use super::error::{Detail, NodeError, classify_io, tls_error};
use super::self_signed::Verifier;
use super::tcp::tcp;
use cabloy_model::syntax::digest;

/// Delay before a server that does not answer in TLS gets a plain `PING`.
const PLAIN_DELAY: Duration = Duration::from_millis(300);

/// Certificates of a connection, in PEM, and the expected name of the server.
#[derive(Clone, Debug, Default)]
pub struct Certificates {
    /// Authorities of the server. Default: the public ones.
    pub ca: Option<SecretString>,
    /// Certificate of the client.
    pub cert: Option<SecretString>,
    /// Key of that certificate.
    pub key: Option<SecretString>,
    /// Name in the certificate of the server. Default: the host.
    pub servername: Option<String>,
}

/// Invalid part of [`Certificates`].
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct InvalidPart {
    /// Name of the field.
    pub field: &'static str,
    /// What is wrong with it.
    pub message: String,
}

/// TLS settings of a connection. Two are equal if they have the same certificates and server name.
#[derive(Clone)]
pub struct Tls {
    config: Arc<ClientConfig>,
    server_name: Option<ServerName<'static>>,
    digest: u128,
}

impl PartialEq for Tls {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Tls")
    }
}

impl Tls {
    /// Checks the certificates.
    ///
    /// # Errors
    /// Names the first invalid part.
    pub fn new(certificates: &Certificates) -> Result<Self, InvalidPart> {
        let Certificates {
            ca,
            cert,
            key,
            servername,
        } = certificates;
        let invalid = |field| {
            move |error: &dyn fmt::Display| InvalidPart {
                field,
                message: error.to_string(),
            }
        };
        let mut roots = RootCertStore::empty();
        let trusted = ca
            .as_ref()
            .map_or(Ok(Vec::new()), |pem| parse_chain(pem, "ca"))?;
        if ca.is_none() {
            roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
        }
        for authority in &trusted {
            roots
                .add(authority.clone())
                .map_err(|error| invalid("ca")(&error))?;
        }
        #[expect(
            deprecated,
            reason = "aws-lc-rs would enlarge the image, and lengthen each first build"
        )]
        let provider = Arc::new(ring::default_provider());
        let standard = WebPkiServerVerifier::builder_with_provider(roots.into(), provider.clone())
            .build()
            .map_err(|error| invalid("ca")(&error))?;
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| invalid("ca")(&error))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(Verifier { standard, trusted }));
        let config = match (cert, key) {
            (None, None) => config.with_no_client_auth(),
            (Some(cert), Some(key)) => {
                let chain = parse_chain(cert, "cert")?;
                let key = PrivateKeyDer::from_pem_slice(key.expose_secret().as_bytes())
                    .map_err(|_| invalid("key")(&"the file holds no private key in PEM"))?;
                config
                    .with_client_auth_cert(chain, key)
                    .map_err(|error| match error {
                        rustls::Error::InconsistentKeys(_) => {
                            invalid("key")(&"the key does not belong to the certificate")
                        }
                        error => invalid("key")(&error),
                    })?
            }
            (Some(_), None) => return Err(invalid("key")(&"the certificate needs its key")),
            (None, Some(_)) => return Err(invalid("cert")(&"the key needs its certificate")),
        };
        let server_name = servername.clone().map(ServerName::try_from).transpose();
        let secret = |part: &Option<SecretString>| {
            part.as_ref()
                .map_or_default(|pem| pem.expose_secret().as_bytes())
                .to_vec()
        };
        let parts = [secret(ca), secret(cert), secret(key)];
        let name = servername.as_deref().unwrap_or_default().as_bytes();
        Ok(Self {
            config: Arc::new(config),
            server_name: server_name.map_err(|error| invalid("servername")(&error))?,
            digest: digest::number(&[&parts[0], &parts[1], &parts[2], name]),
        })
    }

    /// Returns a hash of the certificates and the server name.
    #[must_use]
    pub fn digest(&self) -> u128 {
        self.digest
    }

    /// Returns the settings for an HTTP client.
    pub(crate) fn config(&self) -> ClientConfig {
        ClientConfig::clone(&self.config)
    }

    /// Starts TLS on a connection to Redis.
    pub(super) async fn handshake(
        &self,
        address: &HostPort,
        tcp: TcpStream,
    ) -> Result<TlsStream<TcpStream>, NodeError> {
        let name = match &self.server_name {
            Some(name) => name.clone(),
            None => ServerName::try_from(address.host.clone())
                .map_err(|error| tls_error(error.to_string()))?,
        };
        let handshake = TlsConnector::from(Arc::clone(&self.config)).connect(name, tcp);
        tokio::select! {
            done = handshake => done.map_err(|error| classify_io(&error)),
            () = until_plain_answer(address) => Err(NodeError::plain_port()),
        }
    }
}

fn parse_chain(
    pem: &SecretString,
    field: &'static str,
) -> Result<Vec<CertificateDer<'static>>, InvalidPart> {
    let chain: Result<Vec<_>, _> =
        CertificateDer::pem_slice_iter(pem.expose_secret().as_bytes()).collect();
    chain
        .ok()
        .filter(|chain| !chain.is_empty())
        .ok_or_else(|| InvalidPart {
            field,
            message: "the file holds no certificate in PEM".to_owned(),
        })
}

/// Completes if the server answers without TLS. Redis waits for ever for the rest of a TLS message that it takes for a
/// command.
async fn until_plain_answer(address: &HostPort) {
    sleep(PLAIN_DELAY).await;
    let answer = async {
        let mut tcp = tcp(address).await?;
        tcp.write_all(b"PING\r\n").await?;
        tcp.read_u8().await
    };
    if !matches!(answer.await, Ok(b'+' | b'-')) {
        pending::<()>().await;
    }
}

/// Returns whether a server answers in TLS.
pub(super) async fn answers_in_tls(address: &HostPort) -> bool {
    let Ok(tls) = Tls::new(&Certificates::default()) else {
        return false;
    };
    let Ok(tcp) = tcp(address).await else {
        return false;
    };
    match tls.handshake(address, tcp).await {
        Ok(_) => true,
        Err(error) => error.kind == ErrorKind::Tls && error.detail != Detail::PlainPort,
    }
}
