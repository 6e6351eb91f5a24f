# Entry points for common tasks; `make help` lists them. Each CMake preset (CMakePresets.json) builds in
# build/<preset>. On Debian, each target first installs the packages that it needs.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := build
JOBS ?= $(shell nproc)
# More than the number of processors, because tests of real nodes mostly wait.
TEST_JOBS ?= $(shell expr $(JOBS) + 1)
# make run: arguments of the node, for example ARGS="--config my.toml".
ARGS ?=
# make install: the installation directory. DESTDIR is also supported.
PREFIX ?= /usr/local
# make package: the Debian revision, as in 0.2.0-1. Increase it for each build that you deploy.
REVISION ?= 1
# make check: a pattern such as 'merge*' or 'server: merged*'. The default is all tests of core.
T ?=
# make lint: check only the files changed since this commit. The default is all files.
SINCE ?=
# make nightly: the step to run (default: all), the number of seeds, the number of seeds that are
# compared between compilers, and their scenario.
STEP ?=
SEEDS ?= 2000
SEEDS_CROSS ?= 100
SCENARIO ?= --random
# make verify: options of scripts/verify.py, such as --minutes 30.
VERIFY_FLAGS ?=
# make bench: a Kvrocks program to include in the comparisons with Redis.
KVROCKS ?=
# make swarm and make properties: the part of the work for this machine, as i/n.
SHARD ?= 1/1
# make swarm: the time budget, the scenarios, and further options of `vordb-sim swarm`.
SECONDS_TO_RUN ?= 1800
SCENARIOS ?= --random
SWARM_FLAGS ?=
# make properties: the number of inputs per property.
CASES ?= 20000
# Both: the first seed. The default is derived from the commit.
FIRST_SEED ?= $(shell printf %d 0x$$(git rev-parse HEAD 2>/dev/null | cut -c1-8 | grep . || echo 1389))

# build_preset(<preset>, <targets, default all>)
define build_preset
cmake --preset $(1) --log-level=WARNING -DBUILD_TESTING=ON >/dev/null
scripts/build.sh $(1) $(JOBS) $(2)
endef

# Applies a change of ROCKSDB_ROOT to build/release. The preset would also reset the other options.
define select_rocksdb
@grep -qx "VORDB_ROCKSDB_ROOT:[A-Z]*=$(ROCKSDB_ROOT)" build/release/CMakeCache.txt || \
  cmake -B build/release --log-level=WARNING -DVORDB_ROCKSDB_ROOT="$(ROCKSDB_ROOT)" >/dev/null
endef

# build_server(<targets>): a new build directory is configured without the simulator and the tests, so
# that it does not need their libraries.
define build_server
@scripts/install_deps.sh server
@test -e build/release/build.ninja || cmake --preset release --log-level=WARNING \
  -DBUILD_TESTING=OFF -DVORDB_SIMULATOR=OFF >/dev/null
$(select_rocksdb)
scripts/build.sh release $(JOBS) $(1)
endef

CTEST = ctest --test-dir build/release -j $(TEST_JOBS) --timeout 300 --output-on-failure --no-tests=error

.PHONY: run
run: ## Build and start one node, with its data in ./data
	$(call build_server,vordb vordb-cli)
	$(if $(findstring --config,$(ARGS))$(wildcard vordb.toml),,VORDB_REDIS_PORT=$${VORDB_REDIS_PORT:-auto}) \
	  exec build/release/bin/vordb $(ARGS)

.PHONY: cluster
cluster: ## Build and start three nodes, with their data in ./data/cluster
	$(call build_server,vordb vordb-cli vordb-bench)
	exec scripts/cluster.sh build/release/bin

.PHONY: sites
sites: ## Build and start three sites with network delay, with their data in ./data/sites
	@scripts/install_deps.sh sites
	$(call build_server,vordb vordb-cli vordb-bench)
	exec scripts/sites.py run build/release/bin

.PHONY: sim
sim: ## Build the simulator, and simulate the loss of a site
	@scripts/install_deps.sh server sim
	@test -e build/release/build.ninja || cmake --preset release --log-level=WARNING -DBUILD_TESTING=OFF >/dev/null
	$(select_rocksdb)
	@cmake -B build/release --log-level=WARNING -DVORDB_SIMULATOR=ON >/dev/null
	scripts/build.sh release $(JOBS) vordb-sim
	build/release/bin/vordb-sim run scenarios/examples/lost-site.json --record build/lost-site.rec
	build/release/bin/vordb-sim report build/lost-site.rec -o build/lost-site.html
	@echo "Open file://$(CURDIR)/build/lost-site.html in a browser. Next: docs/testing/applications.md"

.PHONY: install
install: ## Install vordb, vordb-cli and vordb-bench below PREFIX (default: /usr/local)
	$(call build_server,vordb vordb-cli vordb-bench)
	cmake --install build/release --prefix "$(PREFIX)" --component programs --strip

.PHONY: package
package: ## Build a Debian package in build/package
	@scripts/install_deps.sh package
	$(call build_server,vordb vordb-cli vordb-bench)
	cmake -B build/release --log-level=WARNING -DVORDB_PACKAGE_REVISION=$(REVISION) >/dev/null
	cmake --build build/release --target package_extras
	rm -rf build/package
	umask 022 && cpack --config build/release/CPackConfig.cmake -B build/package
	rm -rf build/package/_CPack_Packages

.PHONY: build
build: deps compile_commands.json ## Build all programs and tests into build/release/bin
	$(call build_preset,release)

.PHONY: check
check: deps compile_commands.json ## Run the tests of core, or those matching T='merge*'
	@cmake --preset dev --log-level=WARNING >/dev/null
	@scripts/check.sh "$(JOBS)" "$(T)"

.PHONY: test
test: build ## Run the tests, except the long ones
	$(CTEST) --label-exclude '^long$$'

.PHONY: test-all
test-all: test ## Run `make test`, then the long tests and the comparison with a second compiler
	@scripts/install_deps.sh clang
	$(call build_preset,clang-plain,vordb-sim)
	VORDB_SIM_CLANG="$(CURDIR)/build/clang-plain/bin/vordb-sim" $(CTEST) --timeout 900 --label-regex '^long$$'

.PHONY: swarm
swarm: deps ## Simulate drawn scenarios for SECONDS_TO_RUN, with results in build/results
	$(call build_preset,release,vordb-sim)
	mkdir -p build/results
	build/release/bin/vordb-sim swarm $(SCENARIOS) --seeds $(FIRST_SEED)..$$(($(FIRST_SEED) + 1000000000)) \
	  --shard $(SHARD) --seconds $(SECONDS_TO_RUN) --jobs $(JOBS) --junit build/results/swarm.xml \
	  --markdown build/results/swarm.md --keep build/results/failures $(SWARM_FLAGS)

.PHONY: properties
properties: deps ## Run the property tests with CASES inputs each, with results in build/results
	@[[ "$(CASES)" =~ ^[1-9][0-9]*$$ ]] || { echo "CASES must be a positive integer, not '$(CASES)'" >&2; exit 2; }
	@[[ "$(SHARD)" =~ ^([1-9][0-9]*)/([1-9][0-9]*)$$ ]] && ((BASH_REMATCH[1] <= BASH_REMATCH[2])) || \
	  { echo "SHARD must be i/n with i from 1 to n, such as 2/4, not '$(SHARD)'" >&2; exit 2; }
	$(call build_preset,release,properties_test)
	mkdir -p build/results
	VORDB_PROPERTY_CASES=$(CASES) VORDB_PROPERTY_SEED=$$(($(FIRST_SEED) + $(firstword $(subst /, ,$(SHARD))))) \
	  $(CTEST) --timeout 3600 --label-regex '^properties$$' --label-exclude '^long$$' \
	  --overwrite BuildName=properties --output-junit "$(CURDIR)/build/results/properties.xml"

.PHONY: verify
verify: build ## Run all verification layers and mutants, and write docs/testing/results.md; resumes
	@scripts/install_deps.sh clang
	scripts/verify.py --jobs $(JOBS) $(VERIFY_FLAGS)

.PHONY: format
format: ## Format all sources in place
	@scripts/install_deps.sh lint
	@scripts/lint.sh --format

.PHONY: lint
lint: deps ## Check formatting and run the linters; SINCE=<commit> limits the C++ files
	@scripts/install_deps.sh lint
	@scripts/lint_scripts.sh
	@scripts/lint.sh "$(JOBS)" $(SINCE)

.PHONY: coverage
# The build runs instrumented programs, which would otherwise write profiles into the checkout.
coverage: export LLVM_PROFILE_FILE = /dev/null
coverage: deps ## Print the line coverage of `make test` per directory
	@scripts/install_deps.sh clang llvm
	$(call build_preset,coverage)
	scripts/coverage.sh "$(TEST_JOBS)"

.PHONY: bench
bench: deps ## Run YCSB and overload benchmarks on one and three nodes, and compare with Redis
	@scripts/install_deps.sh bench
	$(call build_preset,release,vordb vordb-bench vordb-cli)
	build/release/bin/vordb-bench report
	scripts/compare_replicated.sh build/release/bin "$(KVROCKS)"
	scripts/redis_benchmark.sh build/release/bin "$(KVROCKS)"

.PHONY: nightly
nightly: deps ## Run sanitizers, long simulations and the soak test; STEP=tsan runs one step
	@scripts/install_deps.sh clang
	scripts/nightly.sh "$(JOBS)" "$(SEEDS)" "$(SEEDS_CROSS)" "$(SCENARIO)" "$(STEP)"

.PHONY: deps
deps: ## Install the Debian packages for the server, the simulator and the tests
	@scripts/install_deps.sh server sim test

.PHONY: clean
clean: ## Remove all build directories (./data is kept)
	rm -rf build

.PHONY: help
help: ## Show this list
	@sed -nE 's/^([a-z-]+):[^#]*## (.*)/make \1\t\2/p' Makefile | expand -t 16

# The compilation database for editors.
compile_commands.json: CMakeLists.txt CMakePresets.json $(wildcard cmake/*.cmake) | deps
	@cmake --preset editor --log-level=WARNING >/dev/null
	@cmake --build build/editor --target schema_sources >/dev/null
	@ln -sf build/editor/$@ $@
