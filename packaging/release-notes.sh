#!/bin/sh
# Prints the start of the release notes: the commands that verify and install the release.
# REGISTRY is that of `make publish`, and REPOSITORY_URL is the repository whose workflow has signed the files.
set -eu
cd "$(dirname "$0")/.."
# shellcheck source=packaging/release.sh
. packaging/release.sh
[ -n "${REPOSITORY_URL:-}" ] || fail "REPOSITORY_URL is not set: write one such as https://github.com/owner/name"

# The version is a variable, so that copy-version.mjs does not raise it after these lines are copied into the manual.
cat <<NOTES
## Install

You need Helm and Cosign 3. Run all commands in one shell, and stop if a check fails.

\`\`\`sh
version=$version
registry=$registry
repository=$REPOSITORY_URL
NOTES
cat <<'NOTES'
identity="$repository/.github/workflows/release.yml@refs/tags/v$version"
issuer=https://token.actions.githubusercontent.com
```

Verify the images and the chart:

```sh
for name in cabloy-agent cabloy-operator cabloy-cli charts/cabloy-operator; do
  cosign verify "$registry/$name:$version" --certificate-identity "$identity" --certificate-oidc-issuer "$issuer"
done
```

Install the operator:

```sh
helm install cabloy-operator "oci://$registry/charts/cabloy-operator" --version "$version" \
  --namespace cabloy-system --create-namespace --wait
```

Download, verify and install the command. The other platforms are `linux-arm64`, `darwin-amd64` and `darwin-arm64`. On
macOS, write `shasum -a 256` for `sha256sum`.

```sh
archive="cabloy-$version-linux-amd64.tar.gz"
for file in "$archive" SHA256SUMS SHA256SUMS.sigstore.json; do
  curl --fail --location --remote-name "$repository/releases/download/v$version/$file"
done
cosign verify-blob SHA256SUMS --bundle SHA256SUMS.sigstore.json \
  --certificate-identity "$identity" --certificate-oidc-issuer "$issuer" &&
  grep -F "$archive" SHA256SUMS | sha256sum -c &&
  sudo tar --no-same-owner -xzf "$archive" -C /usr/local/bin cabloy
```
NOTES
