# Everything a newcomer or a developer does with this tree. `make` alone lists the usual targets,
# which have two number signs before their description. docs/reference/cli.md has the variables of
# `make run`, and docs/reference/tests.md all targets that test.
#
# `make run` installs what the product needs. The other targets install the versions of
# requirements.lock.

PYTHON_VERSION := $(shell cat $(dir $(firstword $(MAKEFILE_LIST))).python-version)
PYTHON ?= $(if $(shell command -v python$(PYTHON_VERSION)),python$(PYTHON_VERSION),python3)
FOLDER ?= data
PORT ?= 8000
GRPC_PORT ?= 8001
ZONES ?= 1
REGIONS ?= 1
SWITCHES := $(if $(filter-out 0,$(STRICT)),--strict) $(if $(filter-out 0,$(ENFORCE)),--enforce-capacity)
SWITCHES += $(if $(ACCESS),--access "$(ACCESS)")
SWITCHES += $(if $(ENCRYPTION_KEY),--encryption-key $(ENCRYPTION_KEY))
SWITCHES += $(if $(AUDIT),--audit "$(AUDIT)")
TEMPLATES := $(addprefix --template=,$(TEMPLATE)) $(addprefix --parameter=,$(PARAMETER)) $(addprefix --seed=,$(SEED))
TEMPLATES += $(if $(filter-out 0,$(RUN_FUNCTIONS)),--run-functions)
SWITCHES += $(if $(filter-out 1,$(REGIONS)),--region-count $(REGIONS))
SWITCHES += $(if $(filter-out 0,$(DAX)),--dax-port $$(($(PORT) + 111)) --cache-port $$(($(PORT) + 112)))
# With PORT=0 the console takes any port too.
SWITCHES += $(if $(filter 0,$(CONSOLE)),,--console-port $$(($(PORT) ? $(PORT) + 3 : 0)))
SWITCHES += $(foreach each,$(FUNCTION),--function='$(each)')
# Peers that tests and benchmarks compare with are built once, outside the tree.
export STATOR_CACHE ?= $(HOME)/.cache/stator
# Hypothesis takes seconds to make its tables of Unicode.
export HYPOTHESIS_STORAGE_DIRECTORY ?= $(STATOR_CACHE)/hypothesis

BIN := .venv/bin
# COMPILED=1 is for `run`, `search`, `fuzz` and benchmarks. Tests have SERVERS=compiled, because some call `make run`.
IF_COMPILED := $(if $(filter-out 0,$(COMPILED)),compiled)
IN_BUILD := $(if $(IF_COMPILED),env PYTHONPATH=$(CURDIR)/.compiled )
STATOR := $(IN_BUILD)$(BIN)/stator
ifeq ($(SERVERS),compiled)
export STATOR_TEST_SERVERS := $(CURDIR)/.compiled
endif
DYNOXIDE_FOR_TESTS := $(STATOR_CACHE)/dynoxide-3.2.0-tests/bin/dynoxide
INSTALL_LOCKED := $(BIN)/pip install --quiet --disable-pip-version-check --constraint requirements.lock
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
# Folders whose long tests need only the CPU. They wait for nothing real, so CI may starve them.
SEEDED := tests/simulation tests/core tests/fuzz
# Tests start hundreds of processes; without bytecode each would compile the product again.
unexport PYTHONDONTWRITEBYTECODE

.DEFAULT_GOAL := help
.PHONY: help run compiled test-compiled kind kind-down setup packages-by-uv test test-kind test-real-size test-kubernetes test-regions kubernetes-packages check conformance conformance-zones conformance-cache conformance-client guides faults \
	test-long test-long-seeds test-long-processes test-thorough kubernetes-programs search search-gitops simulate differential fuzz mutate \
	soak bench docs release lock format screenshot profile proto client client-shapes crds version clean

help: ## list the usual targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' Makefile
	@echo "CONTRIBUTING.md says which further tests to run after which change."

run: .venv/installed $(IF_COMPILED) $(if $(FUNCTION)$(RUN_FUNCTIONS),.venv/installed-boto3) ## serve on 127.0.0.1:8000, with the console on 8003 (ZONES=3 REGIONS=2 COMPILED=1)
	exec $(STATOR) local --folder $(FOLDER) --port $(PORT) --grpc-port $(GRPC_PORT) --zones $(ZONES) $(SWITCHES) $(TEMPLATES)

compiled: .venv/installed-development # the compiled build in .compiled/: needs a C compiler and Python's headers
	$(BIN)/python -m compiling .compiled

kind: ## a pool in three zones on kind (ARCHIVE=1 REGIONS=2 COMPILED=1)
	@examples/kind/kind.sh up

kind-down: ## remove the clusters of `make kind`, with their data
	@examples/kind/kind.sh down

setup: .venv/installed-development # install the product and everything its tests need into .venv

test: setup ## the quick tests: five minutes, with Python alone
	EXAMPLES=$(or $(EXAMPLES),20) $(BIN)/python -P tests/support/shards.py $(WORKERS) $(PYTEST_OPTIONS) \
		-m "not long" tests --ignore=tests/cluster --ignore=tests/differential --ignore=tests/test_tidy.py \
		--ignore=tests/test_deletions.py

test-long: test-long-seeds test-long-processes ## simulations and clusters of processes (THOROUGH=0: those that CI runs)

test-long-seeds: setup # the simulator (SEEDS=500), properties with all their examples
	$(PYTEST) -n $(WORKERS) $(LONG) --timeout 900 $(SEEDED) $(if $(SEEDS),--seeds $(SEEDS))

# These mostly wait, so they have more workers.
test-long-processes: setup .venv/installed-release $(SERVERS) # clusters of processes, kills by the dozen, Java clients, every page's commands (SERVERS=compiled)
	$(PYTEST) -n $$(($(WORKERS) + 1)) --dist loadfile --no-loadscope-reorder --timeout 400 $(LONG_PROCESSES) \
		tests $(addprefix --ignore=,tests/differential $(SEEDED))

test-compiled: setup compiled # the two builds give the same answers and histories, and work in one cluster
	$(PYTEST) -n $(WORKERS) --dist loadgroup --timeout 400 $(if $(ALL),,-m "not thorough") tests/compiled

test-kubernetes: setup kubernetes-packages ## the operator and the chart in a real cluster (THOROUGH=0)
	$(PYTEST) -n auto --dist loadgroup $(if $(ALL),,-m "not thorough") tests/kubernetes

test-thorough: setup .venv/installed-release $(if $(findstring kubernetes,$(AREA)),kubernetes-packages) # the thorough tests of an area: AREA=cluster/engine, a directory of tests/; or AREA=archive, a word of their paths or names
	$(PYTEST) $(if $(findstring kubernetes,$(AREA)),-n auto --dist loadgroup,$(PARALLEL)) --timeout 900 -m thorough \
		$(or $(wildcard tests/$(AREA)),-k "$(AREA)" tests)

test-real-size: setup $(SERVERS) # a large table through an upgrade, a split, a lost volume and a restore: hours, root, 4 times its size on disk (GIGABYTES=11.2)
	STATOR_GIGABYTES=$(or $(GIGABYTES),11.2) $(PYTEST) -s tests/cluster/real_size

test-kind: setup .venv/installed-release # `docker run`, the Compose files and `make kind` in a Docker engine
	$(PYTEST) tests/containers

test-regions: setup kubernetes-packages # a global table in three real clusters, with a cut of a minute
	STATOR_CLUSTERS=3 STATOR_CUT_SECONDS=60 $(PYTEST) -s tests/kubernetes/test_regions_in_clusters.py

kubernetes-programs: setup kubernetes-packages # fetch and build ahead what test-kubernetes runs
	PYTHONPATH=tests:tests/kubernetes $(BIN)/python -m testbed.supplies

kubernetes-packages: # what a cluster of one's own needs of the machine's packages
	@tests/kubernetes/packages.sh

check: setup ## style, types, import rules and tidiness
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy
	$(BIN)/lint-imports --no-cache
	$(PYTEST) tests/test_tidy.py tests/test_deletions.py

format: setup ## format the source as `make check` wants it
	$(BIN)/ruff check --fix-only .
	$(BIN)/ruff format .

conformance: setup $(SERVERS) ## boto3 against a server (URL=http://host:port, or one that it starts)
	$(PYTEST) tests/conformance $(if $(URL),--url $(URL),$(PARALLEL))

# These mostly wait for tables and replicas, so they have more workers.
conformance-zones: setup $(SERVERS) # the same against three zones (SERVERS=compiled)
	EXAMPLES=$(or $(EXAMPLES),20) $(PYTEST) -n $$(($(WORKERS) + 1)) --dist loadfile -m "not long" tests/conformance --zones 3

conformance-cache: setup $(SERVERS) # the same through the cache
	EXAMPLES=$(or $(EXAMPLES),20) $(PYTEST) $(PARALLEL) -m "not long" tests/conformance --cached

conformance-client: setup $(SERVERS) # boto3's calls of the same, sent by the Python client (ZONES=3)
	EXAMPLES=$(or $(EXAMPLES),20) $(PYTEST) $(PARALLEL) -m "not long" tests/conformance --through-client --zones $(ZONES)

guides: setup # the commands and snippets of DynamoDB guides, through the AWS CLI and boto3
	$(PYTEST) $(PARALLEL) tests/guides

faults: setup # kill -9 under load, damaged files, full disks
	$(PYTEST) tests/faults

search: setup $(IF_COMPILED) ## simulate the whole product, and shrink what fails (MINUTES=10 COMPILED=0)
	PYTHONPATH=tests $(BIN)/python -m simulation.product.search $(addprefix --minutes=,$(MINUTES)) \
		$(addprefix --seeds=,$(SEEDS)) $(addprefix --first=,$(FIRST)) $(if $(IF_COMPILED),--compiled=.compiled) $(OPTIONS)

search-gitops: setup # likewise, three clusters that follow Git, with their operators
	PYTHONPATH=tests:tests/operator $(BIN)/python -m simulation.operated.gitops.search $(addprefix --minutes=,$(MINUTES)) \
		$(addprefix --seeds=,$(SEEDS)) $(addprefix --first=,$(FIRST)) $(OPTIONS)

simulate: setup # seeds of the simulations of single protocols: SEEDS=20000 FIRST=0
	$(BIN)/python tests/simulation/simulate.py --seeds $(or $(SEEDS),20000) --first $(or $(FIRST),0)

differential: setup $(DYNOXIDE_FOR_TESTS) # the same requests to Stator and Dynoxide (EXAMPLES=... for more)
	DYNOXIDE=$(DYNOXIDE_FOR_TESTS) $(PYTEST) $(PARALLEL) tests/differential

fuzz: .venv/installed-fuzz $(IF_COMPILED) # coverage-guided fuzzing of the parsers, bounded (SECONDS_EACH=30 COMPILED=0)
	$(IN_BUILD)$(BIN)/python tests/fuzz/run.py --seconds $(or $(SECONDS_EACH),30)

mutate: .venv/installed-mutate # do the quick tests notice planted mistakes? (AREA="raft cache" SAMPLE=100 SEED=1 ONLY=MODULE.FUNCTION)
	PYTHONPATH=tests $(BIN)/python -m mutation.mutate $(if $(AREA),--area $(AREA)) \
		$(addprefix --sample=,$(SAMPLE)) $(addprefix --seed=,$(SEED)) $(if $(ONLY),--only $(ONLY))

soak: setup ## 30 days of use in 30 to 60 minutes; fails if a cost grows (ZONES=3 VARIANT=quiet)
	PYTHONPATH=benchmarks $(BIN)/python -m soak $(addprefix --zones=,$(ZONES)) $(addprefix --variant=,$(VARIANT)) $(OPTIONS)

bench: bench-$(or $(NAME),all) ## measure everything for the manual, or one benchmark: NAME=list names them

include benchmarks/benchmarks.mk

docs: .venv/installed-docs ## build the manual as a site in site/; any warning fails it
	.venv/docs/bin/sphinx-build --quiet --fail-on-warning --keep-going --jobs auto --conf-dir docs --doctree-dir .doctrees . site

release: .venv/installed-release ## build the files of a release in dist/ (IMAGE=registry/name COMPILED=0)
	$(BIN)/python -m releasing dist $(addprefix --image=,$(IMAGE)) $(addprefix --runbooks=,$(RUNBOOKS)) $(if $(filter 0,$(COMPILED)),--no-compiled)

LOCK := $(BIN)/uv pip compile --quiet --universal --python-version $(PYTHON_VERSION) --no-annotate --custom-compile-command "make lock"
lock: | .venv/bin/uv # write the lock files again after a change of the dependencies; UPGRADE=1 takes the newest
	$(LOCK) $(if $(UPGRADE),--upgrade) --output-file requirements.lock --all-extras pyproject.toml
	$(LOCK) $(if $(UPGRADE),--upgrade) --output-file docs/requirements.lock --group docs

.venv/bin/uv: | .venv/bin/pip
	$(BIN)/pip install --quiet --disable-pip-version-check uv

screenshot: setup # the README's picture of the console; needs Chromium
	PYTHONPATH=tests $(BIN)/python -m docs.screenshot

profile: setup # record where a running server spends its time: PID=...
	$(BIN)/py-spy record --rate 500 --duration 10 --pid $(PID) --output profile.svg

proto: setup # regenerate the gRPC code from proto/
	$(BIN)/python -m grpc_tools.protoc --proto_path=proto \
		--python_out=node/stator_node/api/generated \
		--pyi_out=node/stator_node/api/generated \
		proto/stator/v1/data.proto proto/stator/v1/stream.proto proto/stator/kms/plugin.proto

client: setup # write the Python client's types and methods again, from its shapes and proto/client/words.toml
	$(BIN)/python proto/client/write_client.py node/stator_node/client

client-shapes: setup # take the shapes of requests and answers from the installed botocore; then `make client`
	$(BIN)/python proto/client/write_shapes.py node/stator_node/client/generated/shapes.py

crds: setup # write crds/ and the chart's rules again from operator/stator_operator
	$(BIN)/python -m stator_operator.install.write_crds crds charts/stator

version: # copy the version of pyproject.toml into the chart
	version=$$(sed -n 's/^version = "\([^"]*\)".*/\1/p' pyproject.toml) && \
		sed -i.old -E "s/^(version|appVersion): .*/\1: $$version/" charts/stator/Chart.yaml
	@rm charts/stator/Chart.yaml.old

clean: ## remove what was built here, but not the data
	rm -rf .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache .mutation .bench .compiled .doctrees site dist

GIVEN_PYTHON = $(shell $(PYTHON) -c 'import sys; print(*sys.version_info[:2], sep=".")')
VENV_PYTHON := $(shell sed -nE 's/^version(_info)? = ([0-9]+\.[0-9]+).*/\2/p' .venv/pyvenv.cfg 2>/dev/null)

.PHONY: venv-fits
venv-fits:
	$(if $(filter-out $(PYTHON_VERSION),$(VENV_PYTHON)),$(error .venv has Python $(VENV_PYTHON), and Stator \
		needs $(PYTHON_VERSION). Run `rm -rf .venv`, and then this command again))

.venv/bin/pip: | venv-fits
	@test "$(GIVEN_PYTHON)" = $(PYTHON_VERSION) || \
		{ echo "Stator needs Python $(PYTHON_VERSION): make $(MAKECMDGOALS) PYTHON=/path/to/it"; exit 1; }
	$(PYTHON) -m venv .venv

.venv/installed: pyproject.toml | .venv/bin/pip
	$(BIN)/pip install --quiet --disable-pip-version-check -e .
	@touch $@

# Handlers expect boto3, which Lambda has.
.venv/installed-boto3: | .venv/installed
	$(BIN)/pip install --quiet --disable-pip-version-check boto3
	@touch $@

.venv/installed-development: pyproject.toml requirements.lock | .venv/bin/pip
	$(INSTALL_LOCKED) --no-compile -e '.[development]'
	@touch $@ .venv/installed .venv/installed-boto3

# For CI, before `setup`: uv unpacks the dependencies in a fifth of pip's time. Pip installs whatever it has left out.
packages-by-uv: | .venv/bin/pip
	-$(INSTALL_LOCKED) uv && \
		$(BIN)/uv pip install --quiet --python $(BIN)/python --constraint requirements.lock -r pyproject.toml --extra development --extra fuzz --extra release && \
		touch .venv/installed-fuzz .venv/installed-release

.venv/installed-fuzz: pyproject.toml requirements.lock | .venv/installed-development
	-$(INSTALL_LOCKED) -e '.[fuzz]' && touch $@

.venv/installed-mutate .venv/installed-release: .venv/installed-%: pyproject.toml requirements.lock | .venv/installed-development
	$(INSTALL_LOCKED) -e '.[$*]'
	@touch $@

.venv/installed-docs: docs/requirements.lock | .venv/bin/pip
	$(BIN)/python -m venv --without-pip .venv/docs
	$(BIN)/pip --python .venv/docs/bin/python install --quiet --disable-pip-version-check --no-compile --requirement $<
	@touch $@

# Tests want its answers and not its speed: unoptimized, it builds in a fraction of the time.
$(DYNOXIDE_FOR_TESTS):
	CARGO_PROFILE_DEV_DEBUG=0 cargo install dynoxide-rs --version 3.2.0 --locked --quiet --debug \
		--no-default-features --features native-sqlite,http-server,cli --root $(@:/bin/dynoxide=)
