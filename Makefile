# Everything a newcomer or a developer does with this tree. `make` alone lists it.
#
# Two stamps: `make run` installs what the product needs, the rest what its tests need.

PYTHON ?= python3
FOLDER ?= data
PORT ?= 8000
ZONES ?= 1
REGIONS ?= 1
SWITCHES := $(if $(filter-out 0,$(STRICT)),--strict) $(if $(filter-out 0,$(ENFORCE)),--enforce-capacity)
SWITCHES += $(if $(ACCESS),--access "$(ACCESS)")
SWITCHES += $(if $(ENCRYPTION_KEY),--encryption-key $(ENCRYPTION_KEY))
SWITCHES += $(if $(AUDIT),--audit "$(AUDIT)")
TEMPLATES := $(addprefix --template=,$(TEMPLATE)) $(addprefix --parameter=,$(PARAMETER)) $(addprefix --seed=,$(SEED))
TEMPLATES += $(if $(filter-out 0,$(RUN_FUNCTIONS)),--run-functions)
GRPC_PORT ?= 8001
# The ports of the cache, of a server whose other ports are so much higher.
cache = $(if $(filter-out 0,$(DAX)),--dax-port $$(($(PORT) + 111 + $(1))) --cache-port $$(($(PORT) + 112 + $(1))))
# Likewise the console's. PORT=0 takes any for it too.
console = $(if $(filter 0,$(CONSOLE)),,--console-port $$(($(PORT) ? $(PORT) + 3 + $(1) : 0)))
FUNCTIONS := $(foreach each,$(FUNCTION),'$(each)')
# Peers that tests and benchmarks compare with are built once, outside the tree.
export STATOR_CACHE ?= $(HOME)/.cache/stator
# Hypothesis takes seconds to make its tables of Unicode.
export HYPOTHESIS_STORAGE_DIRECTORY ?= $(STATOR_CACHE)/hypothesis

BIN := .venv/bin
# COMPILED=1 is for `run`, `fuzz` and benchmarks. Tests have SERVERS=compiled, because some call `make run`.
IF_COMPILED := $(if $(filter-out 0,$(COMPILED)),compiled)
IN_BUILD := $(if $(IF_COMPILED),env PYTHONPATH=$(CURDIR)/.compiled )
STATOR := $(IN_BUILD)$(BIN)/stator
ifeq ($(SERVERS),compiled)
export STATOR_TEST_SERVERS := $(CURDIR)/.compiled
endif
DYNOXIDE := $(STATOR_CACHE)/dynoxide-3.2.0/bin/dynoxide
DYNOXIDE_FOR_TESTS := $(STATOR_CACHE)/dynoxide-3.2.0-tests/bin/dynoxide
ETCD_LOAD := $(STATOR_CACHE)/etcd_load/etcd_load
GO := $(firstword $(wildcard /usr/local/go/bin/go /usr/lib/go/bin/go) go)
DYNALITE := $(STATOR_CACHE)/dynalite-4.0.0/node_modules/dynalite/cli.js
OPENSEARCH_PY := $(STATOR_CACHE)/opensearch-py-3.0.0
VALKEY := $(STATOR_CACHE)/valkey/bin/valkey-server
# Plugins are named. If pytest found Stator's own, it would compile the whole node a second time.
PYTEST_OPTIONS := -q --disable-plugin-autoload -p timeout -p hypothesispytest
PYTEST := $(BIN)/python -m pytest $(PYTEST_OPTIONS) -p xdist
# A worker for each core, and one to fill what the others leave while they wait for a server.
# A file stays with one worker, which has a server of its own.
WORKERS ?= $(shell echo $$(($$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN) + 1)))
PARALLEL = -n $(WORKERS) --dist loadfile
# Of the tests marked `thorough`: 1 runs all, and 0 none, as CI does for a commit.
THOROUGH ?= 1
ALL = $(filter 1,$(THOROUGH))
# What `make test` leaves out, and the properties of which it tries few examples.
LONG := -m "(long or hypothesis)$(if $(ALL),, and not thorough)"
LONG_PROCESSES := $(if $(ALL),$(LONG),-m "long and not thorough")
# Folders whose long tests need the processor alone. They wait for nothing real, so CI may starve them.
SEEDED := tests/simulation tests/core tests/fuzz
# Tests start hundreds of processes; without bytecode each would compile the product again.
unexport PYTHONDONTWRITEBYTECODE

.DEFAULT_GOAL := help
.PHONY: help run compiled test-compiled kind kind-down setup packages-by-uv test test-kind test-kubernetes test-regions kubernetes-packages check conformance conformance-zones conformance-cache guides faults \
	test-long test-long-seeds test-long-processes test-thorough kubernetes-programs search simulate differential fuzz mutate bench \
	bench-quick bench-headline-quick bench-disk-quick bench-against etcd format screenshot profile proto crds peers version clean

help: ## list what can be made
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-19s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

run: .venv/installed $(IF_COMPILED) $(if $(FUNCTION)$(RUN_FUNCTIONS),.venv/installed-boto3) ## start `stator local` on 127.0.0.1:8000, its console on 8003 (COMPILED=0 FOLDER=data PORT=8000 GRPC_PORT=8001 ZONES=1 REGIONS=1 STRICT=0 ENFORCE=0 DAX=0 CONSOLE=1 ACCESS=FILE AUDIT=FILE ENCRYPTION_KEY=FILE FUNCTION="NAME=TARGET …" TEMPLATE="FILE …" PARAMETER="NAME=VALUE …" SEED="TABLE=FILE …" RUN_FUNCTIONS=0)
ifeq ($(REGIONS),1)
	exec $(STATOR) local --folder $(FOLDER) --port $(PORT) --grpc-port $(GRPC_PORT) --zones $(ZONES) $(SWITCHES) $(call cache,0) $(call console,0) $(TEMPLATES) $(addprefix --function=,$(FUNCTIONS))
else ifneq ($(filter 2 3,$(REGIONS)),)
	@region() { \
		set -f; functions=; for each in $(FUNCTIONS); do \
			case $$each in *=runtime:[1-9]*) each=$${each%:*}:$$(($${each##*:} + $$2));; esac; \
			functions="$$functions --function=$$each"; done; \
		exec $(STATOR) local --region $$1 --folder $(FOLDER:/=)-$$1 --zones $(ZONES) $(SWITCHES) $(call cache,$$2) $(call console,$$2) $$functions $$3 \
			$(if $(filter-out - table:%,$(AUDIT)),--audit "$(AUDIT)-$$1") \
			--port $$(($(PORT) + $$2)) --grpc-port $$(($(GRPC_PORT) + $$2)) \
			--regions eu-west-1=127.0.0.1:$$(($(PORT) + 2)),us-east-1=127.0.0.1:$$(($(PORT) + 12))$$more; }; \
	third=; more=; [ $(REGIONS) = 2 ] || more=,us-west-2=127.0.0.1:$$(($(PORT) + 22)); \
	end() { trap '' INT TERM HUP; kill $$first $$second $$third 2>/dev/null; wait; exit $$1; }; \
	trap 'end 0' INT TERM HUP; \
	region eu-west-1 0 "$(strip $(TEMPLATES))" & first=$$!; \
	region us-east-1 10 & second=$$!; \
	if [ $(REGIONS) = 3 ]; then region us-west-2 20 & third=$$!; fi; \
	while { kill -0 $$first && kill -0 $$second && kill -0 $${third:-$$first}; } 2>/dev/null; do sleep 1; done; \
	end 1
else
	@echo "REGIONS is 1, 2 or 3; for more see docs/global-tables/replicate.md"; exit 2
endif

compiled: .venv/installed-development ## the compiled build in .compiled/: needs a C compiler and Python's headers
	$(BIN)/python -m compiling .compiled

kind: ## a pool in three zones on kind, with a table; again after a change of the code (ARCHIVE=0 REGIONS=1 COMPILED=0 KIND_VALUES=FILE)
	@examples/kind/kind.sh up

kind-down: ## remove the clusters of `make kind`, with their data
	@examples/kind/kind.sh down

setup: .venv/installed-development ## install the product and everything its tests need into .venv

test: setup ## the tests that take minutes and need Python alone
	EXAMPLES=$(or $(EXAMPLES),20) $(BIN)/python -P tests/support/shards.py $(WORKERS) $(PYTEST_OPTIONS) \
		-m "not long" tests --ignore=tests/cluster --ignore=tests/differential --ignore=tests/test_tidy.py

test-long: test-long-seeds test-long-processes ## what `test` leaves out: the next two (THOROUGH=0: what CI runs of them)

test-long-seeds: setup ## the simulator (SEEDS=500), properties with all their examples
	$(PYTEST) -n $(WORKERS) $(LONG) --timeout 900 $(SEEDED) $(if $(SEEDS),--seeds $(SEEDS))

# These mostly wait, so they have more workers.
test-long-processes: setup $(SERVERS) ## clusters of processes, kills by the dozen, Java clients, every page's commands (SERVERS=compiled)
	$(PYTEST) -n $$(($(WORKERS) + 1)) --dist loadfile --no-loadscope-reorder --timeout 400 $(LONG_PROCESSES) \
		tests $(addprefix --ignore=,tests/differential $(SEEDED))

test-compiled: setup compiled ## the two builds give the same answers and histories, and work in one cluster
	$(PYTEST) -n $(WORKERS) --timeout 400 tests/compiled

test-kubernetes: setup kubernetes-packages ## what needs Kubernetes: an API server, a cluster of three zones (THOROUGH=0)
	$(PYTEST) -n auto --dist loadgroup $(if $(ALL),,-m "not thorough") tests/kubernetes

test-thorough: setup $(if $(findstring kubernetes,$(AREA)),kubernetes-packages) ## the thorough tests of an area: AREA=cluster/engine, a directory of tests/; or AREA=archive, a word of their paths or names
	$(PYTEST) $(if $(findstring kubernetes,$(AREA)),-n auto --dist loadgroup,$(PARALLEL)) --timeout 900 -m thorough \
		$(or $(wildcard tests/$(AREA)),-k "$(AREA)" tests)

test-kind: setup ## `docker run`, the Compose files and `make kind` in a Docker engine
	$(PYTEST) tests/containers

test-regions: setup kubernetes-packages ## a global table in three real clusters, with a cut of a minute
	STATOR_CLUSTERS=3 STATOR_CUT_SECONDS=60 $(PYTEST) -s tests/kubernetes/test_regions_in_clusters.py

kubernetes-programs: setup kubernetes-packages ## fetch and build ahead what test-kubernetes runs
	PYTHONPATH=tests:tests/kubernetes $(BIN)/python -m testbed.supplies

kubernetes-packages: # what a cluster of one's own needs of the machine's packages
	@tests/kubernetes/packages.sh

check: setup ## what CI wants of the source: style, types, import rules, tidiness
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy
	$(BIN)/lint-imports --no-cache
	$(PYTEST) tests/test_tidy.py

format: setup ## lay the source out as `check` wants it
	$(BIN)/ruff check --fix-only .
	$(BIN)/ruff format .

conformance: setup $(SERVERS) ## boto3 against a running server: URL=http://host:port, or one started for the test
	$(PYTEST) tests/conformance $(if $(URL),--url $(URL),$(PARALLEL))

# These mostly wait for tables and replicas, so they have more workers.
conformance-zones: setup $(SERVERS) ## the same against three zones (SERVERS=compiled)
	EXAMPLES=$(or $(EXAMPLES),20) $(PYTEST) -n $$(($(WORKERS) + 1)) --dist loadfile -m "not long" tests/conformance --zones 3

conformance-cache: setup $(SERVERS) ## the same through the cache
	EXAMPLES=$(or $(EXAMPLES),20) $(PYTEST) $(PARALLEL) -m "not long" tests/conformance --cached

guides: setup ## the commands and snippets of DynamoDB guides, through the AWS CLI and boto3
	$(PYTEST) $(PARALLEL) tests/guides

faults: setup ## kill -9 under load, damaged files, full disks
	$(PYTEST) tests/faults

search: setup ## simulate the whole product on all cores, and shrink what fails (MINUTES=10 SEEDS=… FIRST=0 OPTIONS="--pairs --branches")
	PYTHONPATH=tests $(BIN)/python -m simulation.product.search $(addprefix --minutes=,$(MINUTES)) \
		$(addprefix --seeds=,$(SEEDS)) $(addprefix --first=,$(FIRST)) $(OPTIONS)

simulate: setup ## seeds of the simulations of single protocols: SEEDS=20000 FIRST=0
	$(BIN)/python tests/simulation/simulate.py --seeds $(or $(SEEDS),20000) --first $(or $(FIRST),0)

differential: setup $(DYNOXIDE_FOR_TESTS) ## the same requests to Stator and Dynoxide (EXAMPLES=... for more)
	DYNOXIDE=$(DYNOXIDE_FOR_TESTS) $(PYTEST) $(PARALLEL) tests/differential

fuzz: .venv/installed-fuzz $(IF_COMPILED) ## coverage-guided fuzzing of the parsers, bounded (SECONDS_EACH=30 COMPILED=0)
	$(IN_BUILD)$(BIN)/python tests/fuzz/run.py --seconds $(or $(SECONDS_EACH),30)

mutate: .venv/installed-mutate ## do the quick tests notice planted mistakes? (AREA="raft cache" SAMPLE=100 SEED=1 ONLY=MODULE.FUNCTION)
	PYTHONPATH=tests $(BIN)/python -m mutation.mutate $(if $(AREA),--area $(AREA)) \
		$(addprefix --sample=,$(SAMPLE)) $(addprefix --seed=,$(SEED)) $(if $(ONLY),--only $(ONLY))

# Only `bench` and `bench-pages` change the manual. Every other benchmark prints.
BENCHMARKS := cost smoke pages headline overload shapes disk large-pool peers cluster transactions feeds lopsided-index backups bulk-put large-restore moves triggers search vectors cache console fixture start migrate regions capacity metrics encryption access kubernetes
.PHONY: soak $(addprefix bench-,$(BENCHMARKS))

bench: setup compiled $(DYNOXIDE) etcd ## write docs/performance.md and the figures of other pages, for both builds, in 45 minutes; resumes (OPTIONS="--again overload")
	$(BIN)/python benchmarks/page_run.py $(OPTIONS)

bench-smoke: setup compiled $(DYNOXIDE) etcd ## the same with tiny durations, written into .bench/
	$(BIN)/python benchmarks/page_run.py --smoke $(OPTIONS)

bench-pages: setup ## write those pages again from docs/performance.json, without measuring
	$(BIN)/python benchmarks/write_pages.py

bench-headline: setup $(DYNOXIDE) etcd ## many partitions, every feature on, peers and YCSB
	$(BIN)/python benchmarks/headline.py

bench-headline-quick: setup $(DYNOXIDE) etcd ## the same, shorter
	$(BIN)/python benchmarks/headline.py --quick

soak: setup ## 30 days of use in 30 to 60 minutes; fails if a cost grows (ZONES=3 VARIANT=quiet OPTIONS="--real-hours 2")
	PYTHONPATH=benchmarks $(BIN)/python -m soak $(addprefix --zones=,$(ZONES)) $(addprefix --variant=,$(VARIANT)) $(OPTIONS)

bench-overload: setup ## answers and refusals at twice the greatest rate, in two minutes
	$(BIN)/python benchmarks/overload.py

bench-shapes: setup ## aged servers, queues, large items and lopsided keys, each with its aim (OPTIONS="queue --zones 1 --scale 0.1")
	PYTHONPATH=benchmarks $(BIN)/python -m shapes $(OPTIONS)

bench-disk: setup ## data larger than memory, and background work: hours, 40 GB of disk, a C compiler (ITEMS=4000000; OPTIONS="--large --page")
	$(BIN)/python benchmarks/disk.py $(if $(ITEMS),--items $(ITEMS)) $(OPTIONS)

bench-disk-quick: setup ## the same in under half an hour (OPTIONS="--cases gets --zones 1")
	$(BIN)/python benchmarks/disk.py --quick $(if $(ITEMS),--items $(ITEMS)) $(OPTIONS)

bench-against: setup $(IF_COMPILED) ## a request's processor time over that in COMMIT=..., in eight minutes (COMPILED=0)
	$(BIN)/python benchmarks/against.py $(or $(COMMIT),$(error say what to compare with: COMMIT=...)) $(addprefix --,$(IF_COMPILED)) $(OPTIONS)

bench-cost: setup $(IF_COMPILED) ## a request's instructions by role, in six minutes; needs Valgrind (COMMIT=... COMPILED=0 OPTIONS="--case bare-3 --functions 30")
	PYTHONPATH=benchmarks $(BIN)/python -m cost $(COMMIT) $(addprefix --,$(IF_COMPILED)) $(OPTIONS)

bench-large-pool: setup ## 100 storage pods with 20,000 partitions, by simulation: 10 minutes and 10 GB
	PYTHONPATH=tests:benchmarks $(BIN)/python -m simulation.measure

bench-peers: setup peers ## one process beside Dynoxide and dynalite
	$(BIN)/python benchmarks/run.py

bench-quick: setup peers ## the same in two minutes
	$(BIN)/python benchmarks/run.py --quick

bench-cluster: setup ## a killed leader, a split and a moving replica
	$(BIN)/python benchmarks/cluster_events.py

bench-transactions: setup $(DYNOXIDE) ## transactions, statements and deduplicated retries
	$(BIN)/python benchmarks/transactions.py
	$(BIN)/python benchmarks/transactions.py --zones 3

bench-feeds: setup ## indexes and streams
	$(BIN)/python benchmarks/feed_consumers.py

bench-lopsided-index: setup ## an index with one partition key spreads over nine nodes, in five minutes
	PYTHONPATH=benchmarks $(BIN)/python -m features.lopsided_index

bench-backups: setup ## recovery, restore, export and import
	PYTHONPATH=benchmarks $(BIN)/python -m features.backups
	PYTHONPATH=benchmarks $(BIN)/python -m features.backups --zones 3 --items 300000
	PYTHONPATH=benchmarks:tests:tests/kubernetes $(BIN)/python -m features.archive_requests

bench-bulk-put: setup ## a bulk put beside BatchWriteItem, and under a rate
	PYTHONPATH=benchmarks $(BIN)/python -m features.bulk_put

bench-large-restore: setup ## 5 GB from the archive and from a bucket, and a tenth of it: an hour and 30 GB of disk (OPTIONS="--megabytes 300")
	PYTHONPATH=benchmarks $(BIN)/python -m features.large_restore $(OPTIONS)

bench-moves: setup ## a lost volume is rebuilt, at 500 MB and 5 GB: half an hour and 25 GB of disk (OPTIONS="--megabytes 300")
	$(BIN)/python benchmarks/moves.py $(OPTIONS)

bench-triggers: setup ## from a write to a handler: latency, rate and cost
	PYTHONPATH=benchmarks $(BIN)/python -m features.triggers

bench-search: setup $(OPENSEARCH_PY) ## a search index: latency, what writes lose, and existing items beside opensearch-py
	PYTHONPATH=benchmarks:tests:tests/kubernetes:$(OPENSEARCH_PY) $(BIN)/python -m features.search

bench-vectors: setup ## searches beside FAISS alone, and what other requests notice of them
	PYTHONPATH=benchmarks $(BIN)/python -m features.vectors

bench-cache: setup $(VALKEY) ## hits beside eventual reads and Valkey, freshness, and what writes lose
	PYTHONPATH=benchmarks $(BIN)/python -m features.cache

bench-console: setup ## pages of a million items and of 2,500 tables; needs Chromium
	PYTHONPATH=benchmarks $(BIN)/python -m features.console

bench-fixture: setup ## what a test waits for the pytest fixture
	$(BIN)/python benchmarks/fixture.py

bench-start: setup ## the processor time of a start, beside a release's
	$(BIN)/python benchmarks/fixture.py --starts

bench-migrate: setup ## the copy beside BatchWriteItem alone, and its memory at two sizes
	PYTHONPATH=benchmarks $(BIN)/python -m features.migrate

bench-regions: setup ## a global table: lag and catching up
	PYTHONPATH=benchmarks $(BIN)/python -m features.regions

bench-capacity: setup ## throttling, and a neighbour beside a flood
	PYTHONPATH=benchmarks $(BIN)/python -m features.capacity

bench-metrics: setup ## metrics on beside off
	PYTHONPATH=benchmarks $(BIN)/python -m features.metrics

bench-encryption: setup ## encryption at rest beside none
	$(BIN)/python benchmarks/headline.py --case encryption-1 --case encryption-3

bench-access: setup ## a user with a policy beside an administrator
	PYTHONPATH=benchmarks $(BIN)/python -m features.access

bench-kubernetes: setup kubernetes-packages ## the operator and a pool in a real cluster
	PYTHONPATH=tests:tests/kubernetes:tests/operator:benchmarks $(BIN)/python tests/kubernetes/measure.py $(QUICK)

etcd: ## etcd and the program that drives it, where both can be had; else they are left out
	@command -v etcd >/dev/null || apt-get install -y -qq etcd-server >/dev/null 2>&1 || \
		echo "etcd cannot be installed here (apt-get install etcd-server): it is left out"
	@$(MAKE) --silent $(ETCD_LOAD) || \
		echo "etcd's load generator cannot be built here (it needs Go): etcd is left out"

# Its other dependencies are among those of the tests.
$(OPENSEARCH_PY): | .venv/bin/pip
	$(BIN)/pip install --quiet --disable-pip-version-check --no-deps --target $@ opensearch-py==3.0.0 Events==0.5

$(VALKEY):
	micromamba create --yes --quiet --override-channels --channel=conda-forge --prefix=$(STATOR_CACHE)/valkey valkey-server

peers: $(DYNOXIDE) $(DYNALITE) ## build the peers that benchmarks compare with

screenshot: setup ## the README's picture of the console; needs Chromium
	PYTHONPATH=tests $(BIN)/python -m docs.screenshot

profile: setup ## record where a running server spends its time: PID=...
	$(BIN)/py-spy record --rate 500 --duration 10 --pid $(PID) --output profile.svg

proto: setup ## regenerate the gRPC code from proto/
	$(BIN)/python -m grpc_tools.protoc --proto_path=proto \
		--python_out=node/stator_node/api/generated \
		--pyi_out=node/stator_node/api/generated \
		proto/stator/v1/data.proto proto/stator/kms/plugin.proto

crds: setup ## write crds/ and the chart's rules anew from operator/stator_operator
	$(BIN)/python -m stator_operator.install.write_crds crds charts/stator

version: ## copy the version of pyproject.toml into the chart
	version=$$(sed -n 's/^version = "\([^"]*\)".*/\1/p' pyproject.toml) && \
		sed -i.old -E "s/^(version|appVersion): .*/\1: $$version/" charts/stator/Chart.yaml
	@rm charts/stator/Chart.yaml.old

clean: ## remove what was built here (not the data)
	rm -rf .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache .mutation .bench .compiled

.venv/bin/pip:
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || \
		{ echo "Stator needs Python 3.11 or later: make $(MAKECMDGOALS) PYTHON=/path/to/it"; exit 1; }
	$(PYTHON) -m venv .venv

.venv/installed: pyproject.toml | .venv/bin/pip
	$(BIN)/pip install --quiet --disable-pip-version-check -e .
	@touch $@

# Handlers expect boto3, which Lambda has.
.venv/installed-boto3: | .venv/installed
	$(BIN)/pip install --quiet --disable-pip-version-check boto3
	@touch $@

.venv/installed-development: pyproject.toml | .venv/bin/pip
	$(BIN)/pip install --quiet --disable-pip-version-check --no-compile -e '.[development]'
	@touch $@ .venv/installed .venv/installed-boto3

# For CI, before `setup`: uv unpacks the dependencies in a fifth of pip's time. Pip installs whatever it has left out.
packages-by-uv: | .venv/bin/pip
	-$(BIN)/pip install --quiet --disable-pip-version-check uv && \
		$(BIN)/uv pip install --quiet --python $(BIN)/python -r pyproject.toml --extra development --extra fuzz

.venv/installed-fuzz: .venv/installed-development
	-$(BIN)/pip install --quiet --disable-pip-version-check -e '.[fuzz]' && touch $@

.venv/installed-mutate: .venv/installed-development
	$(BIN)/pip install --quiet --disable-pip-version-check -e '.[mutate]'
	@touch $@

$(DYNOXIDE):
	cargo install dynoxide-rs --version 3.2.0 --locked --root $(STATOR_CACHE)/dynoxide-3.2.0

# Tests want its answers and not its speed: unoptimized, it builds in a fraction of the time.
$(DYNOXIDE_FOR_TESTS):
	CARGO_PROFILE_DEV_DEBUG=0 cargo install dynoxide-rs --version 3.2.0 --locked --quiet --debug \
		--no-default-features --features native-sqlite,http-server,cli --root $(@:/bin/dynoxide=)

$(ETCD_LOAD): benchmarks/etcd_load/main.go benchmarks/etcd_load/go.mod
	mkdir -p $(dir $@)
	cd benchmarks/etcd_load && $(GO) build -buildvcs=false -trimpath -o $@ .

$(DYNALITE):
	mkdir -p $(STATOR_CACHE)/dynalite-4.0.0
	npm install --prefix $(STATOR_CACHE)/dynalite-4.0.0 --no-audit --no-fund dynalite@4.0.0
