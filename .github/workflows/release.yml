# Publishes a release when a maintainer pushes a tag: v and the version in Cargo.toml.
# A manual run checks and builds the same files, and publishes nothing.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
env:
  # The only place that names registry and owner.
  REGISTRY: ghcr.io/${{ github.repository_owner }}
jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  dist:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {runner: ubuntu-24.04, parts: images cli chart packages}
          - {runner: ubuntu-24.04-arm, parts: images cli}
          - {runner: macos-15, parts: cli}
          - {runner: macos-15-intel, parts: cli}
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - uses: azure/setup-helm@v5
        if: contains(matrix.parts, 'chart')
      # Linux builds in Docker. No build uses a cache, so that a release depends only on its sources.
      - run: rustup toolchain install
        if: runner.os == 'macOS'
      - run: make dist PARTS='${{ matrix.parts }}'
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: |
            target/dist
            !target/dist/SHA256SUMS
            !target/dist/sbom.spdx.json

  publish:
    # A manual run can start from a tag too, so the event decides.
    if: github.event_name == 'push'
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
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v8
        with: {path: target/dist, merge-multiple: true}
      - uses: sigstore/cosign-installer@v4.1.4
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - uses: azure/setup-helm@v5
      - run: sudo apt-get update && sudo apt-get install --yes buildah
      # Buildah, Helm and Cosign read this login too.
      - run: docker login "${REGISTRY%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
      - run: packaging/release-notes.sh >target/release-notes.md
        env:
          REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
      - run: make publish
      - run: gh release create "$TAG" --verify-tag --notes-file target/release-notes.md --generate-notes target/dist/*
