# The commands of the project. `make help` lists those with a `##` comment, and CONTRIBUTING.md says when to use which.
.PHONY: try help unit test e2e nightly build lint coverage mutants sim new-seeds fuzz check-model chaos soak moves operations bench demo image dist publish crds release setup

# Tests have timeouts, so `make -j` must not run them beside a build.
.NOTPARALLEL:

# Runs targets one after another, also after a failure, and ends with a table.
each-of = env MAKE='$(MAKE)' tests/parts.sh
ignored = tests/run.sh --run-ignored only

# Needs Rust and Node.js. Ctrl-C ends it.
try: ## Runs a sample app with schedules on this computer.
	@cargo build --workspace --locked --bin cabloy
	@node examples/try/run.js target/debug/cabloy dev examples/try/shop.yaml --agents 3

help: ## Prints this list.
	@awk -F ':.* ## ' '/^[a-z0-9-]+:.* ## / { printf "make %-15s %s\n", $$1, $$2 }' Makefile

# One process runs all unit tests of a crate, so they share slow set-up, such as the schema and its rules.
unit-tests = cargo test --workspace --locked --lib --bins --no-fail-fast \
	--config 'target."cfg(all())".runner = "tests/with-timeout.sh"'
WITHOUT_TOOLS = --exclude cabloy-bench --exclude cabloy-tests --exclude cabloy-testkit
unit: ## Runs unit tests and short simulations. Needs no root, no network and no Redis.
	$(unit-tests)

# The unit tests of the product, the main job from end to end, and each other feature that needs no Kubernetes node. A
# test that cannot run fails, unless it needs Linux.
test: build-test ## Runs the quick tests, with real Redis and a real API server. Needs no root.
	@$(each-of) test-node test-unit test-integration
test-unit:
	$(unit-tests) $(WITHOUT_TOOLS)
# With CI=true, Cargo would compile all our crates again, without incremental state.
test-integration:
	MUST_RUN=true tests/run.sh --test '*'
test-node: tests/monitoring/node_modules/.package-lock.json tests/docs/node_modules/.package-lock.json
	node --test --test-reporter=spec --test-timeout=180000 $(filter-out $(PROMETHEUS_TESTS),$(wildcard tests/*/*.test.mjs tests/tools/*/*.test.mjs))

# Nothing is drawn, so that a failure has to do with the change. Tests have timeouts, so the parts run one after another.
# WITHOUT='e2e-simulator e2e-operations' leaves some out. CONTRIBUTING.md says which change calls for which part.
WITHOUT ?=
each-part-of = $(each-of) $(filter-out $(WITHOUT),$(1))
E2E_TESTS = e2e-unit e2e-features e2e-timing e2e-monitoring
e2e: build-e2e ## Runs the long tests, with real apps and a Kubernetes node. Needs root on Debian, and Go.
	@$(call each-part-of,e2e-simulator $(E2E_TESTS) e2e-operations)
# The GitHub workflow runs this target, e2e-simulator and e2e-operations.
e2e-tests:
	@$(call each-part-of,$(E2E_TESTS))
e2e-simulator:
	@$(call each-part-of,e2e-simulations e2e-models)
e2e-features:
	@$(call each-part-of,e2e-core e2e-variants e2e-apps)
e2e-timing:
	@$(call each-part-of,e2e-latency e2e-soak)

SIMULATOR = --profile nightly --cargo-profile optimized --package cabloy-sim
MODELS = test(/^exhaustive::/)
e2e-simulations: ## Runs all fixed simulated worlds, and their negative controls.
	$(ignored) $(SIMULATOR) -E 'not $(MODELS) - test(nightly_)'
e2e-models: ## Checks each state of the switchover's model, and its negative controls.
	$(ignored) $(SIMULATOR) -E '$(MODELS) - test(nightly_)'
e2e-unit: ## Runs all generated cases of the unit tests, and the unit tests of the tools.
	PROPTEST_CASES=256 FUZZ_ALL_EDITS=1 $(unit-tests)

FEATURES = not package(cabloy-sim) - test(nightly_) - test(/^(timing|soak)::/)
# Tests that boot a real app or use the node run one at a time, so they take most of the time. Each landing runs only the
# upgrade from the last release, one story of deploys, one of native work, and the main job on the node. These are the others.
OTHER_APPS = test(/^(beans|shutdown|warm_up|getting_started|images|knex_app|nest_app|vona_project)::/) | test(/^apps::(adoption|backlog|guard|idle|last_release|moves|startups|takeover)::/) \
	| test(/^preload::(failover|locks|real_app|vona_app)::/) | test(the_example_for_egg) | test(mixed_releases)
# The gate has a switchover, a migration, and chaos on one version of Redis. These tests vary them.
VARIANTS = test(/^(defaults|migrations)::/) | test(/^switchover::(failures|keys|old_servers)::/) | test(nothing_is_lost_on_)
e2e-core: build build-release ## Runs the features that need no real app, chaos, the upgrade, and three stories with apps.
	$(ignored) --profile e2e -E '$(FEATURES) - ($(OTHER_APPS)) - ($(VARIANTS))'
e2e-variants: build ## Runs the rarer cases of switchovers and migrations, and chaos on further versions of Redis.
	$(ignored) --profile e2e -E '($(FEATURES)) & ($(VARIANTS))'
e2e-apps: build build-vona-project ## Runs the other tests with real apps or on the node.
	$(ignored) --profile e2e -E '($(FEATURES)) & ($(OTHER_APPS))'
# These two need a machine that does nothing else.
e2e-latency: build
	$(ignored) --profile e2e -E 'test(/^timing::/)'
e2e-soak: build build-optimized ## Runs a thousand schedules for a minute, while leaders are killed.
	$(ignored) --profile e2e -E 'test(/^soak::/)'
PROMETHEUS_TESTS = tests/monitoring/alerts.test.mjs tests/monitoring/prometheus.test.mjs
e2e-monitoring: ## Tests the alerts and the Grafana dashboard with Prometheus.
	@$(call each-part-of,e2e-alerts e2e-prometheus)
e2e-alerts e2e-prometheus: e2e-%: tests/monitoring/node_modules/.package-lock.json
	tests/repeat-after-clock-step.sh node --test --test-reporter=spec --test-timeout=1800000 tests/monitoring/$*.test.mjs
e2e-prometheus: build
# A lane is a cluster, and needs two cores. On fewer, it only takes the time that the simulations would use.
LANES ?= $(shell [ "$$(getconf _NPROCESSORS_ONLN)" -ge 4 ] && echo 2 || echo 1)
e2e-operations: build ## Does each kind of everyday operation once on the node.
	tests/repeat-after-clock-step.sh target/debug/cabloy-operations --each --lanes $(LANES)
# The gate does one operation of each family. For example, a killed leader stands for a deleted and an evicted one.
e2e-main-operations: build
	tests/repeat-after-clock-step.sh target/debug/cabloy-operations --each \
		--only deploy,roll-back,edit,move-redlock,move-queue,restart-redis,kill-operator,kill-leader,app-fails

# The parts of the night. They draw new seeds, and SEED=… repeats a night.
NIGHTLY = dist helm argo-cd argo-rollouts scale-out files oldest-kubernetes newest-kubernetes ipv6 old-redis others \
	simulator chaos moves operations operations-cabloy4 operations-vona operations-generic \
	operations-nodes file-version private-names newest-cabloy4 newest-vona each-world each-operation model
NIGHT := $(or $(SEED),$(shell date +%s))
.PHONY: test-unit test-integration test-node $(E2E_TESTS) e2e-tests e2e-simulator e2e-simulations e2e-models \
	e2e-core e2e-variants e2e-apps e2e-main-operations e2e-latency e2e-soak e2e-alerts e2e-prometheus e2e-operations nightly-parts $(NIGHTLY:%=nightly-%)
nightly: ## Runs the variants of the long tests, and new seeds. Takes hours.
	@echo "nightly: SEED=$(NIGHT)"
	@SEED=$(NIGHT) $(each-of) $(NIGHTLY:%=nightly-%)
nightly-parts: ## Lists the parts of the night. `make nightly-helm` runs one.
	@echo $(NIGHTLY)
nightly-each-world: e2e-simulator
nightly-each-operation: e2e-operations
nightly-model:
	$(ignored) $(SIMULATOR) nightly_
nightly-dist: dist
nightly-dist nightly-helm nightly-argo-cd nightly-argo-rollouts nightly-scale-out nightly-files: nightly-%: build
	$(ignored) --profile nightly $(subst -,_,$*)::nightly_
# Pinned frameworks without our help, further versions of Redis, and the tools of the tests. It takes each nightly test
# that has no part of its own, so that none is forgotten.
nightly-others: build
	$(ignored) --profile nightly \
		-E 'test(nightly_) - package(cabloy-sim) - test(/^(dist|helm|argo_cd|argo_rollouts|scale_out|files|platforms|differential_moves|apps::private_names)::/)'
# Boots each real app once for each private name that the preload uses. NAMES=appStarted,_getQueue selects some.
nightly-private-names: build
	$(ignored) --profile nightly apps::private_names::
# Real apps on the oldest versions that BullMQ supports: results, requests, a rollout and a move. The caches of a
# whole Vona app need Redis 6.2.
ON_OLD_REDIS = test(/the_work_of_an_app.*cabloy4|no_schedule_is_lost_in_rolling_updates::vona|waiting_jobs_of_each_state/)
nightly-old-redis: build
	for version in 5.0 6.0; do \
		CABLOY_REDIS=$$version tests/run.sh --run-ignored all --profile e2e -E '$(ON_OLD_REDIS)' || exit; \
	done
nightly-oldest-kubernetes: build
	CABLOY_KUBERNETES=1.30.3 $(ignored) --profile nightly platforms::
# conda-forge lacks this version, so it is compiled from tests/tools/kube.
nightly-newest-kubernetes: build
	CABLOY_KUBERNETES=1.38.0 target/debug/cabloy-test-cluster prepare --suite e2e
	CABLOY_KUBERNETES=1.38.0 $(ignored) --profile nightly platforms::
nightly-ipv6: build
	CABLOY_IPV6=1 $(ignored) --profile nightly platforms::
nightly-simulator:
	$(MAKE) --no-print-directory new-seeds SIM_MINUTES=60 SEED=$(NIGHT)
nightly-chaos:
	$(MAKE) --no-print-directory chaos MINUTES=5 SEED=$(NIGHT)
nightly-moves:
	$(MAKE) --no-print-directory moves FROM=$(NIGHT)000
nightly-operations:
	$(MAKE) --no-print-directory operations MINUTES=20 SEED=$(NIGHT)
APP_MINUTES ?= 10
nightly-operations-nodes: build
	target/debug/cabloy-operations --each --only drain-node,power-loss,no-api-server --settle 180
nightly-file-version: build
	target/debug/cabloy-operations --each --only troubled-file-version --settle 300 --app cabloy4
	target/debug/cabloy-operations --each --only troubled-file-version --settle 300 --app vona
# The newest release of each framework that npm serves.
nightly-newest-cabloy4: export CABLOY_V4_PROJECT = $(CURDIR)/target/newest/cabloy-v4
nightly-newest-cabloy4:
	tests/apps/cabloy-v4/new-project.sh $(CABLOY_V4_PROJECT)
	$(MAKE) --no-print-directory nightly-operations-cabloy4
nightly-newest-vona: build
	CABLOY_VONA_VERSION=$$(npm view cabloy version) && export CABLOY_VONA_VERSION && echo "cabloy $$CABLOY_VONA_VERSION" && \
		target/debug/cabloy-test-cluster prepare --suite vona-project && $(ignored) --profile nightly -E 'test(/^vona_project::/)'
nightly-operations-generic:
	$(MAKE) --no-print-directory operations MINUTES=$(APP_MINUTES) SEED=$(NIGHT) OPERATIONS=--generic
nightly-operations-cabloy4 nightly-operations-vona: nightly-operations-%:
	$(MAKE) --no-print-directory operations MINUTES=$(APP_MINUTES) SEED=$(NIGHT) OPERATIONS='--app $*'

# Compiles the tests of a suite, and meanwhile downloads what they need. No test compiles or downloads.
define build-suite
	cargo build --workspace --locked --bin cabloy-test-cluster
	@target/debug/cabloy-test-cluster prepare --suite $(1) & prepare=$$!; \
		cargo test --workspace --locked --no-run --quiet --test '*' && $(unit-tests) --no-run --quiet $(2) && wait $$prepare
endef
.PHONY: build-test build-release build-vona-project build-optimized build-e2e

# What `make test` needs.
build-test:
	@tests/check-tools.sh
	$(call build-suite,test,$(WITHOUT_TOOLS))

build: setup ## Builds and downloads what all tests need: programs, Kubernetes, npm packages, images.
	$(call build-suite,e2e)
	cargo build --workspace --locked --bins

# The programs of the last release.
build-release:
	cargo build --workspace --locked --bin cabloy-test-cluster
	target/debug/cabloy-test-cluster prepare-release

# A new project, built by Vona's own builder. The gate does not need it.
build-vona-project: build
	target/debug/cabloy-test-cluster prepare --suite vona-project

# What `make e2e` needs, so that no compiler runs beside its tests.
build-e2e: build build-release build-vona-project build-optimized tests/monitoring/node_modules/.package-lock.json
	tests/run.sh --no-run $(SIMULATOR)

# The agent for the soak test.
build-optimized:
	cargo build --locked --profile optimized --package cabloy-agent

# Rust, its dependencies, Markdown, and the JavaScript, shell, Go and Lua that tests/lint/exempt.txt does not list.
lint: setup tests/docs/node_modules/.package-lock.json tests/lint/node_modules/.package-lock.json ## Runs formatters, linters and type checks.
	tests/lint/run.sh
	cargo fmt --all --check
	cargo clippy --workspace --all-targets --locked -- -D warnings
	tests/docs/node_modules/.bin/markdownlint-cli2 --config tests/docs/.markdownlint-cli2.mjs $$(git ls-files '*.md')

tests/%/node_modules/.package-lock.json: tests/%/package-lock.json
	npm ci --prefix tests/$* --ignore-scripts --no-audit --no-fund

# It is a report, and no gate. CRATES=redlock selects some.
CRATES ?= crds model diagnosis plan engine redlock
coverage: ## Lists the conditions and lines of the crates without I/O that no unit test reaches.
	@tests/tools/coverage/run.sh $(CRATES)

# Changes each line of the crates without I/O that differs from commit SINCE, and lists the changes that no unit test
# notices. MUTANTS=--help lists all options.
SINCE ?= HEAD
mutants: ## Lists the changed lines that no unit test protects. SINCE=HEAD~3 covers three commits.
	@tests/mutants.sh $(SINCE) $(MUTANTS)

# The election in simulated worlds; one world with all that happens: cargo run -p cabloy-sim -- --seed N.
# ENGINE=1: with the schedule engine on top of it. ANY_POD=1: also with runs on any pod. NIGHTS=1: with rare and long
# jobs. RELEASES=1: with overlapping releases, rollbacks and a worker. CUT_NODES=1: with nodes that lose the API server.
# FROM is the first seed.
SEEDS ?= 1000000
FROM ?= 0
sim: ## Runs the election in simulated worlds. SEEDS=… sets their number.
	@cargo run --locked --profile optimized --package cabloy-sim -- --seeds $(SEEDS) --from $(FROM) \
		$(if $(ENGINE)$(ANY_POD)$(NIGHTS)$(RELEASES)$(CUT_NODES),--engine) $(if $(ANY_POD),--spread) $(if $(NIGHTS),--nights) \
		$(if $(RELEASES),--releases) $(if $(CUT_NODES),--cut-nodes)

# SEED=… repeats a run.
new-seeds: ## Runs each kind of simulated world with new seeds, for ten minutes. SIM_MINUTES=… sets the time.
	cargo build --locked --profile optimized --package cabloy-sim
	@tests/sim/new-seeds.sh $(or $(SIM_MINUTES),10) $(NIGHT)

# Each parser gets five minutes. TARGETS='cron ledger' selects some of tests/fuzz/seeds.
fuzz: ## Runs our own parsers under libFuzzer.
	@tests/fuzz/run.sh $(or $(FUZZ_MINUTES),5) $(TARGETS)

# Every state of three masters and up to three agents, within bounds. LARGER=1, 2, … widens the bounds; then each of the 18
# scenarios goes as far as it can in SECONDS.
LARGER ?= 0
SECONDS ?= 120
check-model: ## Checks every state of the election and of the switchover, within bounds.
	@CHECK_LARGER=$(LARGER) CHECK_SECONDS=$(SECONDS) \
		cargo test --locked --profile optimized -p cabloy-sim --test it -- --ignored --nocapture invariants_hold_in_every_state

# SEED=… repeats a run. CHAOS='--faults server-empty,partition' selects faults; CHAOS=--help lists all options.
MINUTES ?= 2
chaos: build ## Runs real agents while pods, servers, links and clocks fail. MINUTES=… sets the time.
	@RUST_BACKTRACE=0 target/debug/cabloy-chaos --agent target/debug/cabloy-agent --minutes $(MINUTES) $(if $(SEED),--seed $(SEED)) $(CHAOS)

# SOAK=--help lists all options.
soak: build build-optimized ## Runs a thousand schedules while leaders are killed and masters come back empty.
	@RUST_BACKTRACE=0 target/debug/cabloy-soak --agent target/optimized/cabloy-agent --minutes $(MINUTES) $(SOAK)

# MOVES is the number of seeds, and FROM the first one.
MOVES ?= 100
moves: build ## Moves random queues while agents and servers fail, and compares moved apps with ones that stay.
	MOVES_FROM=$(FROM) MOVES_SEEDS=$(MOVES) $(ignored) --profile nightly moves::property differential_moves::

# SEED=… repeats a sequence. OPERATIONS=--help lists all options.
operations: build ## Does random everyday operations on a real Kubernetes node.
	@RUST_BACKTRACE=0 target/debug/cabloy-operations --minutes $(MINUTES) $(if $(SEED),--seed $(SEED)) $(OPERATIONS)

# WHAT=ticks runs one part, and BENCH=--help lists all options.
WHAT ?=
measured-native = cabloy-agent
MEASURED = $(if $(WHAT),$(measured-$(WHAT)),cabloy-agent cabloy-bench-elector cabloy-operator)
measured-node = cabloy-agent cabloy-bench-elector
measured-ticks = cabloy-agent cabloy-bench-elector
measured-idle = cabloy-agent
measured-everyday = cabloy-agent
measured-commands = cabloy-agent
measured-tenants = cabloy-agent
measured-history = cabloy-agent
measured-failed-jobs = cabloy-agent
measured-move = cabloy-agent
measured-switchover = cabloy-agent
measured-preload = cabloy-agent
measured-spread = cabloy-agent
measured-election = cabloy-bench-elector
measured-operator = cabloy-agent cabloy-operator
measured-annotation = cabloy-agent cabloy-operator
measured-scale = cabloy-agent cabloy-operator
measured-fleet = cabloy-agent cabloy-operator
# The API server gets a present etcd, as in a real cluster. With that of conda-forge, it serves no list from its cache.
bench: setup ## Compares speed and memory of agent and operator with their alternatives.
	cargo build --workspace --locked --profile optimized --bins
	go -C tests/tools/kube build -o $(CURDIR)/target/bench-assets/ ./etcd
	$(if $(filter cabloy-agent,$(MEASURED)),agent/release.sh $(filter-out cabloy-bench-elector,$(MEASURED)))
	$(if $(filter cabloy-bench-elector,$(MEASURED)),cargo build --release --locked -p cabloy-bench-elector)
	@RUST_BACKTRACE=0 KUBEBUILDER_ASSETS=$${KUBEBUILDER_ASSETS:-target/bench-assets} target/optimized/cabloy-bench $(WHAT) $(BENCH)

# The cluster is that of CABLOY_NODE, one of kind, or else a node on this machine. USE_KUBECONFIG=1 takes the current
# cluster of kubectl instead. KEEP=1 leaves it running.
demo: ## Shows the whole product on a real cluster.
	@examples/demo/run.sh

# The images of agent, operator and `cabloy`, for `ctr images import`. It needs no registry.
image: setup ## Builds the images as tar files. Needs root and buildah.
	@cargo build --workspace --locked --bins
	@target/debug/cabloy-test-images build

# The chart and install.yaml name the images in REGISTRY. Needs Docker, or else what `make image` needs.
# ARCH=amd64 builds the images for that architecture. The part cluster-images builds only agent and operator.
REGISTRY ?= localhost
PARTS ?= images cli chart packages
dist: ## Builds all files of a release in target/dist.
	REGISTRY=$(REGISTRY) packaging/dist.sh $(PARTS)

publish: ## Pushes and signs the images and the chart in target/dist.
	REGISTRY=$(REGISTRY) packaging/publish.sh

crds: ## Writes the CRD from its types, and the chart's copy of it.
	cargo run -p cabloy-crds --bin crdgen > target/cabloyclusters.yaml
	cp target/cabloyclusters.yaml crds/cabloyclusters.yaml
	cp target/cabloyclusters.yaml charts/cabloy-operator/files/cabloyclusters.yaml

# It runs the real programs of the release. COMMIT=… names it.
COMMIT ?= HEAD
release: setup ## Records the samples and public names of a release in tests/releases.
	cargo build --workspace --locked --bins
	target/debug/cabloy-test-cluster record-release $(COMMIT)

# On other systems, tests say what they need.
setup: ## Installs missing packages on Debian, as root.
	@for tool in cargo go node npm; do \
		command -v $$tool > /dev/null || { echo "$$tool is missing: install Rust 1.100, Go 1.27 and Node.js 26, or later ones"; exit 1; }; \
	done
	@if [ "$$(id -u)" = 0 ] && [ -e /etc/debian_version ]; then tests/setup-debian.sh; fi
