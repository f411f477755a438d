name: checks
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
concurrency:
  # With the name of the calling workflow, a push and a manual run of release.yml do not cancel each other.
  group: checks-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  checks:
    strategy:
      fail-fast: false
      matrix:
        target: [lint, test, e2e-simulator, e2e-tests, e2e-operations]
    uses: ./.github/workflows/make.yml
    with:
      target: ${{ matrix.target }}

  # The README's commands on a laptop.
  macos:
    runs-on: macos-15
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - uses: actions/setup-go@v7
        with: {go-version: "1.27", cache-dependency-path: tests/tools/kube/go.sum}
      - run: brew install micromamba
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
        with:
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - run: make test
