// Makes a static program look up names as musl does: in the files of /etc and in DNS.
//
// Even a static glibc loads the modules that /etc/nsswitch.conf names, such as myhostname or sss. They belong to
// the machine's own glibc, and can crash a program with another one. These two services are built in since glibc 2.34.
//
// Cargo does not watch this file. After an edit, delete the built programs with `cargo clean`.
#include <nss.h>

__attribute__((constructor)) static void use_built_in_services(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
}
