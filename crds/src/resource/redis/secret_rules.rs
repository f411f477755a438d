//! Rules for a `secretRef` and the fields beside it. A connection has them, and so has its short form.

use kube::core::Rule;

pub(super) fn username_has_password() -> Rule {
    Rule::new(
        "!has(self.username) || has(self.passwordSecretRef) || \
         (has(self.secretRef) && (!has(self.secretRef.keys) || \
         has(self.secretRef.keys.password) || has(self.secretRef.keys.url)))",
    )
    .message("username needs passwordSecretRef: add it, or remove username")
}

pub(super) fn password_stands_once() -> Rule {
    Rule::new(
        "!has(self.secretRef) || !has(self.passwordSecretRef) || \
         (has(self.secretRef.keys) && !has(self.secretRef.keys.password))",
    )
    .message(
        "secretRef has the password already: remove passwordSecretRef, or write secretRef.keys \
         without password",
    )
}

pub(super) fn certificates_have_tls() -> Rule {
    Rule::new(
        "!has(self.secretRef) || !has(self.secretRef.keys) || has(self.tls) || \
         !(has(self.secretRef.keys.ca) || has(self.secretRef.keys.cert))",
    )
    .message("certificates in secretRef.keys need TLS: add tls: {}")
}

pub(super) fn certificates_stand_once() -> Rule {
    Rule::new(
        "!has(self.secretRef) || !has(self.secretRef.keys) || !has(self.tls) || \
         !((has(self.secretRef.keys.ca) && has(self.tls.caSecretRef)) || \
         (has(self.secretRef.keys.cert) && has(self.tls.certSecretRef)))",
    )
    .message("write each certificate once: in secretRef.keys or in tls")
}

pub(super) fn port_and_username_stand_once() -> Rule {
    Rule::new(
        "!has(self.secretRef) || !has(self.secretRef.keys) || \
         !((has(self.secretRef.keys.port) && has(self.port)) || \
         (has(self.secretRef.keys.username) && has(self.username)))",
    )
    .message("write port and username once: in secretRef.keys or beside it")
}
