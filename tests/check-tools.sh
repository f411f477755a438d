#!/bin/sh
# Names each tool that `make test` lacks, so that nobody waits for the compiler first.
set -u
status=0
has() { command -v "$1" >/dev/null; }
need() { has "$1" || { echo "$1 is missing: $2" >&2; status=1; }; }
has_asset() { [ -e "${KUBEBUILDER_ASSETS:-/nonexistent}/$1" ]; }

# These rules are those of tests/src/tools.rs.
has_control_plane() {
    for server in etcd kube-apiserver kube-controller-manager kube-scheduler; do
        has_asset $server || has $server || return
    done
    for client in kubectl helm; do
        has_asset $client || { has $client && ! has micromamba; } || return
    done
}

need cargo "install Rust 1.100 or later"
need cc "install a C compiler, which Rust needs to link"
need node "install Node.js 26 or later"
need npm "install Node.js 26 or later"
need git "install Git"
need perl "install Perl"
if [ "$(uname -s)" = Linux ]; then
    need setpriv "install util-linux"
fi

micromamba="install it from https://mamba.readthedocs.io"
if ! has redis-server; then
    need micromamba "$micromamba, so that the tests can download Redis"
fi
if has_control_plane; then
    :
elif [ "$(uname -s) $(uname -m)" != "Linux x86_64" ]; then
    need go "install Go 1.27 or later, because conda-forge lacks Kubernetes or etcd for this machine"
elif ! has go; then
    need micromamba "$micromamba, so that the tests can download Kubernetes"
fi
exit $status
