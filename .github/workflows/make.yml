# Runs make targets on Debian as root, because tests start Kubernetes nodes. The other workflows call this one.
name: make
on:
  workflow_call:
    inputs:
      targets: {type: string, required: true}
permissions:
  contents: read
jobs:
  make:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: rust:1.95-bookworm
      # Containers of a node cannot lie in the overlay file system of this one, so /tmp is a volume.
      options: --privileged --init --cgroupns=host --volume /tmp
    env:
      CABLOY_CACHE: /tmp/cache
    steps:
      - uses: actions/checkout@v5
        with:
          # Tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with: {node-version: 20}
      - uses: actions/setup-go@v6
        with: {go-version: "1.26", cache-dependency-path: tests/kube/go.sum}
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: git config --global safe.directory '*'
      - run: xargs make <<<"$TARGETS"
        shell: bash
        env:
          TARGETS: ${{ inputs.targets }}
