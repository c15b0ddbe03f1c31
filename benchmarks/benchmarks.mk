# The benchmarks, for the Makefile. `make bench NAME=cost` and `make bench-cost` are the same.
# Only `all`, `parts`, `bill` and `pages` change the manual. Every other benchmark prints.

DYNOXIDE := $(STATOR_CACHE)/dynoxide-3.2.0/bin/dynoxide
ETCD_LOAD := $(STATOR_CACHE)/etcd_load/etcd_load
GO_LOAD := $(STATOR_CACHE)/go_load/go_load
GO := $(firstword $(wildcard /usr/local/go/bin/go /usr/lib/go/bin/go) go)
DYNALITE := $(STATOR_CACHE)/dynalite-4.0.0/node_modules/dynalite/cli.js
OPENSEARCH_PY := $(STATOR_CACHE)/opensearch-py-3.0.0
VALKEY := $(STATOR_CACHE)/valkey/bin/valkey-server

.PHONY: etcd peers $(shell sed -n 's/^\(bench-[a-z-]*\):.*/\1/p' benchmarks/benchmarks.mk)

bench-list: ## name the benchmarks
	@awk -F ':.*## ' '/^bench-[a-z-]+:.*## / { printf "  %-15s %s\n", substr($$1, 7), $$2 }' benchmarks/benchmarks.mk

bench-all: setup compiled $(DYNOXIDE) etcd $(GO_LOAD) ## write docs/performance.md and the figures of other pages, for both builds, in an hour; resumes (OPTIONS="--again overload")
	$(BIN)/python benchmarks/page_run.py $(OPTIONS)

bench-smoke: setup compiled $(DYNOXIDE) etcd $(GO_LOAD) ## the same with tiny durations, written into .bench/
	$(BIN)/python benchmarks/page_run.py --smoke $(OPTIONS)

bench-parts: setup compiled $(if $(filter speed no-sync,$(PARTS)),$(DYNOXIDE)) $(if $(filter speed partitions-100,$(PARTS)),etcd) $(if $(filter interfaces,$(PARTS)),$(GO_LOAD)) ## measure some parts into those pages, and keep the others: PARTS="latencies overload"
	$(BIN)/python benchmarks/page_run.py --only $(PARTS) $(OPTIONS)

bench-bill: setup compiled ## write the monthly bill into the sizing page, in ten minutes
	$(BIN)/python benchmarks/page_run.py --only bill $(OPTIONS)

bench-bill-quick: setup compiled ## print this tree's bill, in three minutes
	PYTHONPATH=benchmarks $(BIN)/python -m bill $(OPTIONS)

bench-pages: setup ## write those pages again from docs/performance.json, without measuring
	$(BIN)/python benchmarks/write_pages.py

bench-headline: setup $(DYNOXIDE) etcd ## many partitions, every feature on, peers and YCSB
	$(BIN)/python benchmarks/headline.py

bench-headline-quick: setup $(DYNOXIDE) etcd ## the same, shorter
	$(BIN)/python benchmarks/headline.py --quick

bench-overload: setup compiled ## answers and refusals at twice the maximum throughput, in two minutes
	$(BIN)/python benchmarks/overload.py $(OPTIONS)

bench-large-batches: setup ## a gateway's memory under 100 batches of 10 MB, in three minutes
	PYTHONPATH=benchmarks $(BIN)/python -m features.large_batches $(OPTIONS)

bench-interfaces: setup compiled $(GO_LOAD) ## HTTP, gRPC and the Python client, with their aims, in six minutes; needs Go (OPTIONS="--operations GetItem --items small")
	PYTHONPATH=benchmarks $(BIN)/python -m interfaces --tree .compiled $(OPTIONS)

bench-shapes: setup ## aged servers, queues, large items and lopsided keys, each with its aim (OPTIONS="queue --zones 1 --scale 0.1")
	PYTHONPATH=benchmarks $(BIN)/python -m shapes $(OPTIONS)

bench-disk: setup ## data larger than memory, and background work: hours, 40 GB of disk, a C compiler (ITEMS=4000000; OPTIONS="--large --page")
	$(BIN)/python benchmarks/disk.py $(if $(ITEMS),--items $(ITEMS)) $(OPTIONS)

bench-disk-quick: setup ## the same in under half an hour (OPTIONS="--cases gets --zones 1")
	$(BIN)/python benchmarks/disk.py --quick $(if $(ITEMS),--items $(ITEMS)) $(OPTIONS)

bench-against: setup $(IF_COMPILED) ## a request's CPU time over that in COMMIT=..., in eight minutes (COMPILED=0)
	$(BIN)/python benchmarks/against.py $(or $(COMMIT),$(error say what to compare with: COMMIT=...)) $(addprefix --,$(IF_COMPILED)) $(OPTIONS)

bench-cost: setup $(IF_COMPILED) ## a request's instructions by role, in six minutes; needs Valgrind (COMMIT=... COMPILED=0 OPTIONS="--case bare-3 --functions 30")
	PYTHONPATH=benchmarks $(BIN)/python -m cost $(COMMIT) $(addprefix --,$(IF_COMPILED)) $(OPTIONS)

bench-large-pool: setup ## 100 storage pods with 20,000 partitions, by simulation: 10 minutes and 10 GB
	PYTHONPATH=tests:benchmarks $(BIN)/python -m simulation.measure

bench-peers: setup peers ## one process compared with Dynoxide and dynalite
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

bench-bulk-put: setup ## a bulk put compared with BatchWriteItem, and under a rate
	PYTHONPATH=benchmarks $(BIN)/python -m features.bulk_put

bench-large-restore: setup ## 5 GB from the archive and from a bucket, and a tenth of it: an hour and 30 GB of disk (OPTIONS="--megabytes 300")
	PYTHONPATH=benchmarks $(BIN)/python -m features.large_restore $(OPTIONS)

bench-recovery: setup ## 2 GB from one survivor, compared with a restore: half an hour and 25 GB of disk (OPTIONS="--megabytes 50")
	PYTHONPATH=benchmarks $(BIN)/python -m features.quorum_recovery $(OPTIONS)

bench-moves: setup ## a lost volume is rebuilt, at 500 MB and 5 GB: half an hour and 25 GB of disk (OPTIONS="--megabytes 300")
	$(BIN)/python benchmarks/moves.py $(OPTIONS)

bench-triggers: setup ## from a write to a handler: latency, rate and cost
	PYTHONPATH=benchmarks $(BIN)/python -m features.triggers

bench-search: setup $(OPENSEARCH_PY) ## a search index: latency, what writes lose, and existing items compared with opensearch-py
	PYTHONPATH=benchmarks:tests:tests/kubernetes:$(OPENSEARCH_PY) $(BIN)/python -m features.search

bench-vectors: setup ## searches compared with FAISS alone, and what other requests notice of them
	PYTHONPATH=benchmarks $(BIN)/python -m features.vectors

bench-cache: setup $(VALKEY) ## hits compared with eventual reads and Valkey, freshness, and what writes lose
	PYTHONPATH=benchmarks $(BIN)/python -m features.cache

bench-console: setup ## pages of a million items and of 2,500 tables; needs Chromium
	PYTHONPATH=benchmarks $(BIN)/python -m features.console

bench-fixture: setup ## what a test waits for the pytest fixture
	$(BIN)/python benchmarks/fixture.py

bench-start: setup ## the CPU time of a start, over that in COMMIT=...
	$(BIN)/python benchmarks/fixture.py --starts $(or $(COMMIT),$(error say what to compare with: COMMIT=...))

bench-migrate: setup ## the copy compared with BatchWriteItem alone, and its memory at two sizes
	PYTHONPATH=benchmarks $(BIN)/python -m features.migrate

bench-regions: setup ## a global table: lag and catching up
	PYTHONPATH=benchmarks $(BIN)/python -m features.regions

bench-capacity: setup ## throttling, and a neighbour beside a flood
	PYTHONPATH=benchmarks $(BIN)/python -m features.capacity

bench-metrics: setup ## metrics on compared with off
	PYTHONPATH=benchmarks $(BIN)/python -m features.metrics

bench-encryption: setup ## encryption at rest compared with none
	$(BIN)/python benchmarks/headline.py --case encryption-1 --case encryption-3

bench-access: setup ## a user with a policy compared with an administrator
	PYTHONPATH=benchmarks $(BIN)/python -m features.access

bench-kubernetes: setup kubernetes-packages ## the operator and a pool in a real cluster
	PYTHONPATH=tests:tests/kubernetes:tests/operator:benchmarks $(BIN)/python tests/kubernetes/measure.py $(QUICK)

etcd: # etcd and the program that drives it, where both can be had; else they are left out
	@command -v etcd >/dev/null || apt-get install -y -qq etcd-server >/dev/null 2>&1 || \
		echo "etcd cannot be installed here (apt-get install etcd-server): it is left out"
	@$(MAKE) --silent $(ETCD_LOAD) || \
		echo "etcd's load generator cannot be built here (it needs Go): etcd is left out"

# Its other dependencies are among those of the tests.
$(OPENSEARCH_PY): | .venv/bin/pip
	$(BIN)/pip install --quiet --disable-pip-version-check --no-deps --target $@ opensearch-py==3.0.0 Events==0.5

$(VALKEY):
	micromamba create --yes --quiet --override-channels --channel=conda-forge --prefix=$(STATOR_CACHE)/valkey valkey-server

peers: $(DYNOXIDE) $(DYNALITE) # build the peers that benchmarks compare with

$(DYNOXIDE):
	cargo install dynoxide-rs --version 3.2.0 --locked --root $(STATOR_CACHE)/dynoxide-3.2.0

$(ETCD_LOAD): benchmarks/etcd_load/main.go benchmarks/etcd_load/go.mod
	mkdir -p $(dir $@)
	cd benchmarks/etcd_load && $(GO) build -buildvcs=false -trimpath -o $@ .

# It is built from a copy, so that the generated messages stay out of the tree.
$(GO_LOAD): $(wildcard benchmarks/interfaces/go_load/* proto/stator/v1/*.proto) | .venv/bin/pip
	rm -rf $(@D)/source && mkdir -p $(@D) && cp -r benchmarks/interfaces/go_load $(@D)/source
	$(GO) build -C $(@D)/source -buildvcs=false -trimpath -o $(@D)/ tool
	$(BIN)/python -m grpc_tools.protoc --proto_path=proto --plugin=$(@D)/protoc-gen-go --go_out=$(@D)/source \
		stator/v1/data.proto stator/v1/stream.proto
	$(GO) build -C $(@D)/source -buildvcs=false -trimpath -o $@ .

$(DYNALITE):
	mkdir -p $(STATOR_CACHE)/dynalite-4.0.0
	npm install --prefix $(STATOR_CACHE)/dynalite-4.0.0 --no-audit --no-fund dynalite@4.0.0
