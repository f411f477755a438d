# Runs a make target on Debian as root, because tests start Kubernetes nodes. The other workflows call this one.
name: make
on:
  workflow_call:
    inputs:
      target: {type: string, required: true}
permissions:
  contents: read
jobs:
  make:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: rust:1.100-bookworm
      # Containers of a node cannot lie in the overlay file system of this one, so /tmp is a volume.
      options: --privileged --init --cgroupns=host --volume /tmp
    env:
      CABLOY_CACHE: /tmp/cache
      CACHE: ${{ inputs.target == 'lint' && 'lint' || 'tests' }}
      # Only one job can write a cache. e2e-tests builds the most, including the last release.
      SAVES_CACHE: ${{ github.ref == 'refs/heads/main' && (inputs.target == 'lint' || inputs.target == 'e2e-tests') }}
    steps:
      - uses: actions/checkout@v7
        with:
          # Tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-go@v7
        with: {go-version: "1.27", cache-dependency-path: tests/tools/kube/go.sum}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: git config --global safe.directory '*'
      # Installs the version and the components of rust-toolchain.toml. Make installs Debian's packages.
      - run: rustup toolchain install
      # All jobs except lint build the same dependencies, so they share their caches.
      - uses: Swatinem/rust-cache@v2
        with:
          shared-key: ${{ env.CACHE }}
          save-if: ${{ env.SAVES_CACHE }}
      - uses: actions/cache/restore@v6
        id: tools
        with:
          # The storage of Buildah does not survive an archive.
          path: |
            /tmp/cache/cabloy/*
            !/tmp/cache/cabloy/images
          key: tools-${{ env.CACHE }}-${{ hashFiles('Makefile', 'tests/releases/README.md', 'tests/lint/run.sh', 'tests/**/go.sum', 'tests/**/package-lock.json', 'tests/apps/vona-project/**') }}
      - run: make "$TARGET"
        env:
          TARGET: ${{ inputs.target }}
      - uses: actions/cache/save@v6
        if: env.SAVES_CACHE == 'true' && steps.tools.outputs.cache-hit != 'true'
        with:
          path: |
            /tmp/cache/cabloy/*
            !/tmp/cache/cabloy/images
          key: ${{ steps.tools.outputs.cache-primary-key }}
