# Publishes a release when a maintainer pushes a tag such as v0.2.0.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
env:
  # The only place that names registry and owner.
  REGISTRY: ghcr.io/${{ github.repository_owner }}
jobs:
  checks:
    uses: ./.github/workflows/make.yml
    with: {targets: lint test e2e}

  dist:
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, parts: images cli chart packages}
          - {runner: ubuntu-24.04-arm, parts: images cli}
          - {runner: macos-15, parts: cli}
          - {runner: macos-15-intel, parts: cli}
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: make dist PARTS='${{ matrix.parts }}'
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: |
            target/dist
            !target/dist/SHA256SUMS

  publish:
    needs: [checks, dist]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
      # Cosign signs with the identity of this workflow, so there is no key to keep.
      id-token: write
    env:
      GH_TOKEN: ${{ github.token }}
      TAG: ${{ github.ref_name }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v5
        with: {path: target/dist, merge-multiple: true}
      - uses: sigstore/cosign-installer@v4.0.0
      - uses: anchore/sbom-action/download-syft@v0
      # Buildah, Helm and Cosign read this login too.
      - run: docker login "${REGISTRY%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
      - run: make publish
      - run: gh release create "$TAG" --verify-tag --generate-notes target/dist/*
