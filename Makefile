# The commands of the project. CONTRIBUTING.md says when to use which.
.PHONY: try unit test e2e nightly build lint mutants sim fuzz check-model chaos soak moves operations bench demo image dist publish crds release setup

# Runs targets one after another, also after a failure, and ends with a table.
each-of = env MAKE='$(MAKE)' tests/parts.sh
ignored = tests/run.sh --run-ignored only

# A sample app with schedules on this computer. Needs Rust and Node.js. Ctrl-C ends it.
try:
	@cargo build --workspace --locked --bin cabloy
	@node examples/try/app.js & app=$$!; trap 'kill $$app 2> /dev/null' EXIT; trap : INT; \
		target/debug/cabloy dev examples/try/shop.yaml --agents 3

# Unit tests and short simulations: no root, no network, no Redis.
unit:
	cargo test --workspace --locked --no-fail-fast --lib --bins

# The unit tests, the main job from end to end, and each other feature that needs no Kubernetes node, with real Redis and
# a real API server. Needs neither root nor Go. A test that cannot run fails.
test: build-test
	@nice -n 5 $(each-of) test-node & node=$$!; $(each-of) test-rust; rust=$$?; wait $$node && exit $$rust
test-rust:
	CI=true tests/run.sh
test-node: tests/monitoring/node_modules/.package-lock.json tests/docs/node_modules/.package-lock.json
	node --test --test-reporter=spec $(filter-out $(PROMETHEUS_TESTS),$(wildcard tests/*/*.test.mjs))

# All other tests: real apps, a real Kubernetes node, Prometheus, chaos, soak, negative controls, all simulated worlds, the
# Dockerfile, the upgrade from the last release, and each kind of operation once. Needs root on Debian, and Go. Nothing is
# drawn, so that a failure has to do with the change.
# The operations follow the tests: side by side, real apps on the node miss their timeouts. Work without a timeout gets
# the processor time that both leave. WITHOUT='e2e-simulator e2e-operations' leaves out the two longest parts.
WITHOUT ?=
e2e: build
	@tests/run.sh --help > /dev/null # Installs nextest before two runs need it.
	@nice -n 19 $(each-of) $(filter-out $(WITHOUT),e2e-alerts e2e-simulator build-optimized) & background=$$!; \
		status=0; $(each-of) e2e-features || status=1; \
		$(each-of) e2e-prometheus & prometheus=$$!; \
		$(each-of) $(filter-out $(WITHOUT),e2e-operations) || status=1; \
		wait $$prometheus || status=1; wait $$background || status=1; \
		$(each-of) e2e-timing && exit $$status
e2e-simulator:
	$(ignored) --profile nightly --cargo-profile optimized --package cabloy-sim
e2e-tests:
	@$(each-of) e2e-features e2e-timing e2e-monitoring
TIMING_TESTS = test(/^(timing|soak)::/)
e2e-features: build build-release
	$(ignored) --profile e2e -E 'not package(cabloy-sim) - test(nightly_) - $(TIMING_TESTS)'
# These need a machine that does nothing else.
e2e-timing: build build-optimized
	$(ignored) --profile e2e -E '$(TIMING_TESTS)'
PROMETHEUS_TESTS = tests/monitoring/alerts.test.mjs tests/monitoring/prometheus.test.mjs
e2e-monitoring: e2e-alerts e2e-prometheus
e2e-alerts e2e-prometheus: e2e-%: tests/monitoring/node_modules/.package-lock.json
	tests/repeat-after-clock-step.sh node --test --test-reporter=spec tests/monitoring/$*.test.mjs
e2e-prometheus: build
# A lane is a cluster, and needs two cores. On fewer, it only takes the time that the simulations would use.
LANES ?= $(shell [ "$$(getconf _NPROCESSORS_ONLN)" -ge 4 ] && echo 2 || echo 1)
e2e-operations: build
	tests/repeat-after-clock-step.sh target/debug/cabloy-operations --each --lanes $(LANES)

# All parts below. `make nightly-helm` runs one. They draw new seeds, and SEED=… repeats a night.
NIGHTLY = dist helm argo-cd argo-rollouts vona scale-out files upgrades alpha-2 alpha-3 oldest-kubernetes ipv6 \
	old-redis others election engine any-pod nights releases cut-nodes chaos moves operations operations-cabloy4 \
	operations-vona operations-nodes newest-cabloy4 newest-vona each-world each-operation
NIGHT := $(or $(SEED),$(shell date +%s))
.PHONY: test-rust test-node e2e-simulator e2e-tests e2e-features e2e-timing e2e-monitoring e2e-alerts e2e-prometheus e2e-operations nightly-parts $(NIGHTLY:%=nightly-%)
nightly:
	@echo "nightly: SEED=$(NIGHT)"
	@SEED=$(NIGHT) $(each-of) $(NIGHTLY:%=nightly-%)
nightly-parts:
	@echo $(NIGHTLY)
nightly-each-world: e2e-simulator
nightly-each-operation: e2e-operations
nightly-dist: dist
nightly-dist nightly-helm nightly-argo-cd nightly-argo-rollouts nightly-vona nightly-scale-out nightly-files: nightly-%: build
	$(ignored) --profile nightly $(subst -,_,$*)::nightly_
nightly-upgrades: build
	$(ignored) --profile nightly -E 'test(nightly_) & test(format_1)'
# Pinned frameworks without our help, further versions of Redis, and the tools of the tests. It takes each nightly test
# that has no part of its own, so that none is forgotten.
nightly-others: build
	$(ignored) --profile nightly \
		-E 'test(nightly_) - test(/alpha_2|format_1|^(dist|helm|argo_cd|argo_rollouts|vona|scale_out|files|platforms)::/)'
# Real apps on the oldest versions that BullMQ supports: results, requests, a rollout and a move. The caches of a
# whole Vona app need Redis 6.2.
ON_OLD_REDIS = test(/work_of_a_cabloy4_app|vona_guard::no_schedule_is_lost_in_rolling|waiting_jobs_of_each_state/)
nightly-old-redis: build
	for version in 5.0 6.0; do \
		CABLOY_REDIS=$$version tests/run.sh --run-ignored all --profile e2e -E '$(ON_OLD_REDIS)' || exit; \
	done
WITH_LAST_RELEASE = test(/last_release|^upgrades::/) - test(nightly_)
nightly-alpha-2: export CABLOY_LAST_RELEASE = 0.1.0-alpha.2
nightly-alpha-2: build build-release
	$(ignored) --profile e2e -E '$(WITH_LAST_RELEASE) | test(alpha_2)'
nightly-alpha-3: export CABLOY_LAST_RELEASE = 0.1.0-alpha.3
nightly-alpha-3: build build-release
	$(ignored) --profile e2e -E '$(WITH_LAST_RELEASE)'
nightly-oldest-kubernetes: build
	CABLOY_KUBERNETES=1.30.3 $(ignored) --profile nightly platforms::
nightly-ipv6: build
	CABLOY_IPV6=1 $(ignored) --profile nightly platforms::
nightly-election:
	$(MAKE) --no-print-directory sim SEEDS=100000 FROM=$(NIGHT)000000
nightly-engine:
	$(MAKE) --no-print-directory sim SEEDS=20000 FROM=$(NIGHT)000000 ENGINE=1
nightly-any-pod:
	$(MAKE) --no-print-directory sim SEEDS=20000 FROM=$(NIGHT)000000 ANY_POD=1
nightly-nights:
	$(MAKE) --no-print-directory sim SEEDS=20000 FROM=$(NIGHT)000000 NIGHTS=1
nightly-releases:
	$(MAKE) --no-print-directory sim SEEDS=20000 FROM=$(NIGHT)000000 RELEASES=1
nightly-cut-nodes:
	$(MAKE) --no-print-directory sim SEEDS=5000 FROM=$(NIGHT)000000 CUT_NODES=1
nightly-chaos:
	$(MAKE) --no-print-directory chaos MINUTES=5 SEED=$(NIGHT)
nightly-moves:
	$(MAKE) --no-print-directory moves FROM=$(NIGHT)000
nightly-operations:
	$(MAKE) --no-print-directory operations MINUTES=20 SEED=$(NIGHT)
APP_MINUTES ?= 10
nightly-operations-nodes: build
	target/debug/cabloy-operations --each --only drain-node,power-loss,no-api-server --settle 180
# The operations of a real app, with the newest release of its framework that npm serves.
nightly-newest-cabloy4: export CABLOY_V4_PROJECT = $(CURDIR)/target/newest/cabloy-v4
nightly-newest-vona: export CABLOY_VONA_BUILD = $(CURDIR)/target/newest/vona
nightly-newest-cabloy4:
	tests/cabloy-v4/new-project.sh $(CABLOY_V4_PROJECT)
	$(MAKE) --no-print-directory nightly-operations-cabloy4
nightly-newest-vona:
	tests/vona/new-project.sh $(CABLOY_VONA_BUILD)
	$(MAKE) --no-print-directory nightly-operations-vona
nightly-operations-cabloy4 nightly-operations-vona: nightly-operations-%:
	$(MAKE) --no-print-directory operations MINUTES=$(APP_MINUTES) SEED=$(NIGHT) OPERATIONS='--app $*'

# Compiles all tests, and meanwhile downloads what those of a suite need. No test compiles or downloads.
define build-suite
	cargo build --workspace --locked --bin cabloy-test-cluster
	@target/debug/cabloy-test-cluster prepare --suite $(1) & prepare=$$!; \
		cargo test --workspace --locked --no-run --quiet && wait $$prepare
endef
.PHONY: build-test build-release build-optimized

# What `make test` needs.
build-test:
	@for tool in cargo node npm; do \
		command -v $$tool > /dev/null || { echo "$$tool is missing: install Rust 1.95 and Node.js 20, or later ones"; exit 1; }; \
	done
	$(call build-suite,test)

# What all tests need: programs, Kubernetes, npm packages, images.
build: setup
	$(call build-suite,e2e)
	cargo build --workspace --locked --bins

# The programs of the last release, or of the version in CABLOY_LAST_RELEASE.
build-release:
	cargo build --workspace --locked --bin cabloy-test-cluster
	target/debug/cabloy-test-cluster prepare-release

# The agent for the soak test.
build-optimized:
	cargo build --locked --profile optimized --package cabloy-agent

# Rust, its dependencies, Markdown, and the JavaScript, shell, Go and Lua that is newer than release 0.1.0-alpha.2.
lint: setup tests/docs/node_modules/.package-lock.json tests/lint/node_modules/.package-lock.json
	tests/lint/run.sh
	cargo fmt --all --check
	cargo clippy --workspace --all-targets --locked -- -D warnings
	tests/docs/node_modules/.bin/markdownlint-cli2 --config tests/docs/.markdownlint-cli2.mjs $$(git ls-files '*.md')

tests/%/node_modules/.package-lock.json: tests/%/package-lock.json
	npm ci --prefix tests/$* --ignore-scripts --no-audit --no-fund

# Changes each line of the crates without I/O that differs from commit SINCE, and lists the changes that no unit test
# notices. SINCE=HEAD~3 covers three commits. MUTANTS=--help lists all options.
SINCE ?= HEAD
mutants:
	@tests/mutants.sh $(SINCE) $(MUTANTS)

# The election in simulated worlds; one world with all that happens: cargo run -p cabloy-sim -- --seed N.
# ENGINE=1: with the schedule engine on top of it. ANY_POD=1: also with runs on any pod. NIGHTS=1: with rare and long
# jobs. RELEASES=1: with overlapping releases, rollbacks and a worker. CUT_NODES=1: with nodes that lose the API server.
# FROM is the first seed.
SEEDS ?= 1000000
FROM ?= 0
sim:
	@cargo run --locked --profile optimized --package cabloy-sim -- --seeds $(SEEDS) --from $(FROM) \
		$(if $(ENGINE)$(ANY_POD)$(NIGHTS)$(RELEASES)$(CUT_NODES),--engine) $(if $(ANY_POD),--spread) $(if $(NIGHTS),--nights) \
		$(if $(RELEASES),--releases) $(if $(CUT_NODES),--cut-nodes)

# Our own parsers under libFuzzer, each for five minutes. TARGETS='cron ledger' selects some of tests/fuzz/seeds.
fuzz:
	@tests/fuzz/run.sh $(or $(FUZZ_MINUTES),5) $(TARGETS)

# Every state of three masters and up to three agents, within bounds. LARGER=1, 2, … widens the bounds; then each of the 18
# scenarios goes as far as it can in SECONDS.
LARGER ?= 0
SECONDS ?= 120
check-model:
	@CHECK_LARGER=$(LARGER) CHECK_SECONDS=$(SECONDS) \
		cargo test --locked --profile optimized -p cabloy-sim --test it -- --ignored --nocapture exhaustive::invariants

# Real agents on real Redis while pods, servers, links and clocks fail around them. SEED=… repeats a run.
# CHAOS='--faults server-empty,partition' selects faults; CHAOS=--help lists all options.
MINUTES ?= 2
chaos: build
	@RUST_BACKTRACE=0 target/debug/cabloy-chaos --agent target/debug/cabloy-agent --minutes $(MINUTES) $(if $(SEED),--seed $(SEED)) $(CHAOS)

# A thousand schedules while leaders are killed and masters come back empty. SOAK=--help lists all options.
soak: build build-optimized
	@RUST_BACKTRACE=0 target/debug/cabloy-soak --agent target/optimized/cabloy-agent --minutes $(MINUTES) $(SOAK)

# Moves of random queues of BullMQ while agents die, connections break and servers are full. FROM is the first seed.
MOVES ?= 100
moves: build
	MOVES_FROM=$(FROM) MOVES_SEEDS=$(MOVES) $(ignored) --profile nightly moves::property

# Random everyday operations on a real Kubernetes node. SEED=… repeats a sequence. OPERATIONS=--help lists all options.
operations: build
	@RUST_BACKTRACE=0 target/debug/cabloy-operations --minutes $(MINUTES) $(if $(SEED),--seed $(SEED)) $(OPERATIONS)

# Compares agent and operator with their alternatives. WHAT=ticks runs one part, and BENCH=--help lists all options.
WHAT ?=
measured-native = cabloy-agent
MEASURED = $(if $(WHAT),$(measured-$(WHAT)),cabloy-agent cabloy-bench-elector cabloy-operator)
measured-node = cabloy-agent cabloy-bench-elector
measured-ticks = cabloy-agent cabloy-bench-elector
measured-idle = cabloy-agent
measured-everyday = cabloy-agent
measured-move = cabloy-agent
measured-switchover = cabloy-agent
measured-spread = cabloy-agent
measured-election = cabloy-bench-elector
measured-operator = cabloy-agent cabloy-operator
measured-fleet = cabloy-agent cabloy-operator
# The API server gets a present etcd, as in a real cluster. With that of conda-forge, it serves no list from its cache.
bench: setup
	cargo build --workspace --locked --profile optimized --bins
	go -C tests/kube build -o $(CURDIR)/target/bench-assets/ ./etcd
	@set -e; for program in $(filter-out cabloy-bench-elector,$(MEASURED)); do agent/release.sh $$program; done
	$(if $(filter cabloy-bench-elector,$(MEASURED)),cargo build --release --locked -p cabloy-bench-elector)
	@RUST_BACKTRACE=0 KUBEBUILDER_ASSETS=$${KUBEBUILDER_ASSETS:-target/bench-assets} target/optimized/cabloy-bench $(WHAT) $(BENCH)

# The whole product on a real cluster: that of KUBECONFIG or CABLOY_NODE, one of kind, or else a node on this machine.
# KEEP=1 leaves it running.
demo:
	@examples/demo/run.sh

# The images of agent, operator and `cabloy` as tar files for `ctr images import`. Needs root and buildah, but no registry.
image: setup
	@cargo build --workspace --locked --bins
	@target/debug/cabloy-test-images build

# All files of a release, in target/dist. Its chart and install.yaml name the images in REGISTRY. Needs Docker, or else
# what `make image` needs. ARCH=amd64 builds the images for that architecture.
REGISTRY ?= localhost
PARTS ?= images cli chart packages
dist:
	REGISTRY=$(REGISTRY) packaging/dist.sh $(PARTS)

# Pushes and signs the images and the chart in target/dist.
publish:
	REGISTRY=$(REGISTRY) packaging/publish.sh

# The CRD from its types, and the chart's copy of it.
crds:
	cargo run -p cabloy-crds --features crd --bin crdgen > target/cabloyclusters.yaml
	cp target/cabloyclusters.yaml crds/cabloyclusters.yaml
	cp target/cabloyclusters.yaml charts/cabloy-operator/files/cabloyclusters.yaml

# Records the samples and public names of a release in tests/releases/, from its real programs. COMMIT=… names it.
COMMIT ?= HEAD
release: setup
	cargo build --workspace --locked --bins
	target/debug/cabloy-test-cluster record-release $(COMMIT)

# Installs missing packages on Debian, as root. Elsewhere, tests say what they need.
setup:
	@for tool in cargo go node npm; do \
		command -v $$tool > /dev/null || { echo "$$tool is missing: install Rust 1.95, Go 1.26 and Node.js 20, or later ones"; exit 1; }; \
	done
	@if [ "$$(id -u)" = 0 ] && [ -e /etc/debian_version ]; then tests/setup-debian.sh; fi
