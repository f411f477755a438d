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
