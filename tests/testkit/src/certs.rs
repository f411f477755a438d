//! Certificates for the servers of tests, all signed by a test authority.

use anyhow::Context as _;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};

/// A certificate authority. Its private key exists only in memory.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    /// Certificate of the authority, PEM.
    pub pem: String,
}

/// A certificate and its key.
pub struct Identity {
    /// The certificate, PEM.
    pub cert: String,
    /// The private key, PEM.
    pub key: String,
}

impl Authority {
    /// Creates an authority.
    ///
    /// # Errors
    /// Fails if the machine provides no random numbers.
    pub fn new() -> anyhow::Result<Self> {
        let key = KeyPair::generate()?;
        let mut params = CertificateParams::default();
        params
            .distinguished_name
            .push(DnType::CommonName, "test cluster");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let pem = params.self_signed(&key)?.pem();
        Ok(Self {
            issuer: Issuer::new(params, key),
            pem,
        })
    }

    /// Returns the authority's own certificate. Some people use it for a server.
    #[must_use]
    pub fn identity(&self) -> Identity {
        Identity {
            cert: self.pem.clone(),
            key: self.issuer.key().serialize_pem(),
        }
    }

    /// Issues a certificate for a server with these names and IP addresses.
    ///
    /// # Errors
    /// Fails if a name is invalid in a certificate.
    pub fn server(&self, names: &[&str]) -> anyhow::Result<Identity> {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let params = CertificateParams::new(names).context("names of a server")?;
        self.sign(params, ExtendedKeyUsagePurpose::ServerAuth)
    }

    /// Issues a certificate for a client: a user of the Kubernetes API, and optionally one of its groups.
    ///
    /// # Errors
    /// Fails if the certificate cannot be signed.
    pub fn client(&self, user: &str, group: Option<&str>) -> anyhow::Result<Identity> {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, user);
        if let Some(group) = group {
            params
                .distinguished_name
                .push(DnType::OrganizationName, group);
        }
        self.sign(params, ExtendedKeyUsagePurpose::ClientAuth)
    }

    fn sign(
        &self,
        mut params: CertificateParams,
        usage: ExtendedKeyUsagePurpose,
    ) -> anyhow::Result<Identity> {
        let key = KeyPair::generate()?;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![usage];
        Ok(Identity {
            cert: params.signed_by(&key, &self.issuer)?.pem(),
            key: key.serialize_pem(),
        })
    }
}

/// Creates a key pair for service account tokens. Returns the private key and the public key, PEM.
///
/// # Errors
/// Fails if the machine provides no random numbers.
pub fn signing_keys() -> anyhow::Result<(String, String)> {
    let key = KeyPair::generate()?;
    Ok((key.serialize_pem(), key.public_key_pem()))
}
