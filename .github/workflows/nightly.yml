name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  parts:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - id: list
        shell: bash
        run: make -s nightly-parts | jq --raw-input --raw-output '"names=\([scan("[^ ]+")])"' >>"$GITHUB_OUTPUT"

  nightly:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    uses: ./.github/workflows/make.yml
    with:
      target: nightly-${{ matrix.part }}
