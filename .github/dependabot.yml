# One pull request a week for each kind of dependency. `make nightly` tries the newest frameworks without one.
version: 2
updates:
  - package-ecosystem: cargo
    directory: /
    schedule: {interval: weekly}
    groups:
      crates: {patterns: ["*"], update-types: [minor, patch]}
  - package-ecosystem: npm
    # The other folders pin the versions that the frameworks use, or that a test compares us with.
    directories: [/tests/dashboard, /tests/docs, /tests/lint, /tests/monitoring, /tests/apps/vona, /tests/apps/cabloy-v4]
    schedule: {interval: weekly}
    ignore:
      # Its next major versions belong to Vona, not to CabloyJS 4.
      - dependency-name: "egg-born-*"
        update-types: ["version-update:semver-major"]
    groups:
      frameworks: {patterns: ["vona*", "egg-born-*"]}
      tools: {patterns: ["*"]}
  - package-ecosystem: gomod
    directories: [/bench/go, /tests/tools/helm, /tests/tools/kube, /tests/tools/otlp]
    schedule: {interval: weekly}
    ignore:
      # Kubernetes moves together with its `replace` lines, and with COMPILED_VERSION in tests/src/tools.rs.
      - dependency-name: "k8s.io/*"
    groups:
      modules: {patterns: ["*"]}
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: weekly}
    groups:
      actions: {patterns: ["*"]}
