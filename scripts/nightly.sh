#!/usr/bin/env bash
# Runs the checks that are too slow for every change: sanitizers, fuzzing, long simulations, model
# checking, mutation testing, benchmarks, the soak test, the web console, the deployment
# files, and a build on a minimal Debian system.
#
#   scripts/nightly.sh JOBS SEEDS SEEDS_CROSS SCENARIO [STEP]
#
# SCENARIO is a file, or --random.
# Without STEP, all steps run in order, also after a failure, and a summary follows. Each step builds
# what it needs, and every command has a time limit.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
jobs=$1 seeds=$2 seeds_cross=$3 scenario=$4 only=${5:-}
steps=(tests asan asan_long tsan fuzz disk headers analyze lto rocksdb proofs properties explore canary seeds histories many
  mutants page backup redis redis_applications redis_soak sites console monitoring package containers compilers bench soak fresh)
out=build/nightly

limited() {
  local seconds=$1
  shift
  timeout --kill-after=30 "$seconds" "$@"
}

configure() { limited 60 cmake --preset "$1" --log-level=WARNING >/dev/null; }

build() {
  local preset=$1
  shift
  # If the compiler has changed, the first run deletes the cache and loses the preset's other variables,
  # which would give a build without sanitizers.
  configure "$preset" && configure "$preset" &&
    limited 7200 cmake --build "build/$preset" -j "$jobs" ${1:+--target "$@"}
}

# tests COMMAND...: runs a ctest command with a limit of 20 minutes per test.
tests() { limited 7200 "$@" -j "$jobs" --timeout 1200 --output-on-failure --no-tests=error; }

# The tests of `make test-all`, on new seeds.
step_tests() { VORDB_TEST_SEED=$(first_seed) limited 14400 make test-all JOBS="$jobs"; }

step_asan() { scripts/install_deps.sh llvm && build asan && tests ctest --test-dir build/asan -LE '^long$'; }

# With sanitizers, several of the long simulations exceed the limit of `tests`. The comparisons with Clang
# are excluded, because this build also uses Clang.
step_asan_long() {
  scripts/install_deps.sh llvm && build asan &&
    limited 43200 ctest --test-dir build/asan -L '^long$' -E 'determinism: Clang' -j "$jobs" --timeout 7200 \
      --output-on-failure --no-tests=error
}

# The simulator is excluded, because it runs one thread at a time. Real nodes exercise the shared state
# of core/node. With the address randomization of recent kernels, ThreadSanitizer cannot map its shadow
# memory, so setarch -R disables randomization.
step_tsan() {
  local fixed=()
  local simulator='^server: (ci output|debug|explore|export|output files|sim|replay|report|run|shrink|swarm[a-z ]*): '
  setarch -R true 2>/dev/null && fixed=(setarch -R)
  scripts/install_deps.sh llvm && build tsan vordb vordb-cli vordb-bench vordb-sim io_test server_test properties_test &&
    tests "${fixed[@]}" ctest --test-dir build/tsan -L '^(io|server|properties)$' \
      -E "$simulator|chaos scenarios|mutants: "
}

# Fuzzes each listener for FUZZ_SECONDS (default 60). The corpus and failing inputs persist across runs.
step_fuzz() {
  scripts/install_deps.sh llvm && build fuzz vordb-fuzz || return 1
  local port seconds=${FUZZ_SECONDS:-60} failed=0
  for port in http frames redis peer; do
    mkdir -p "$out/fuzz/$port"
    limited $((seconds + 600)) build/fuzz/bin/vordb-fuzz "--$port" "$out/fuzz/$port" \
      -max_total_time="$seconds" -max_len=20000 -len_control=20 -timeout=20 \
      -artifact_prefix="$out/fuzz/$port-" 2>"$out/fuzz/$port.txt" || failed=1
    echo "$out/fuzz/$port.txt: $(tail -1 "$out/fuzz/$port.txt")"
  done
  return "$failed"
}

# Real nodes under injected disk faults: three tests that share 15 minutes, or DISK_SECONDS.
step_disk() {
  local seconds=${DISK_SECONDS:-900}
  if ! [[ $seconds =~ ^[1-9][0-9]*$ ]]; then
    echo "nightly: DISK_SECONDS must be a positive integer, not '$seconds'" >&2
    return 1
  fi
  build release server_test &&
    VORDB_TEST_SEED=$(first_seed) VORDB_DISK_FAULT_SECONDS=$((seconds / 3)) limited $((seconds + 600)) \
      ctest --test-dir build/release -R '^server: disk faults: ' --verbose --no-tests=error
}

step_headers() { build clang all check_headers; }

step_analyze() { scripts/install_deps.sh lint && limited 43200 scripts/lint.sh --analyze "$jobs"; }

step_lto() { build release-lto vordb vordb-cli vordb-bench vordb-sim; }

# The storage and server tests against the RocksDB in NIGHTLY_ROCKSDB_ROOT.
step_rocksdb() {
  if [ -z "${NIGHTLY_ROCKSDB_ROOT:-}" ]; then
    echo "skipped: set NIGHTLY_ROCKSDB_ROOT to the prefix of another RocksDB"
    return
  fi
  ROCKSDB_ROOT=$NIGHTLY_ROCKSDB_ROOT build other-rocksdb &&
    tests ctest --test-dir build/other-rocksdb -L '^(io|server|properties)$' -LE '^long$'
}

# All laws, including the slow ones.
step_proofs() { build release vordb-proofs && limited 1800 build/release/bin/vordb-proofs --all; }

# The property tests with 50 times the inputs of `make test`, and a new seed for every run.
step_properties() {
  build release properties_test &&
    VORDB_PROPERTY_CASES=${VORDB_PROPERTY_CASES:-50000} \
      VORDB_PROPERTY_SEED=${VORDB_PROPERTY_SEED:-$(($(first_seed) + $(date +%s)))} \
      limited 7200 ctest --test-dir build/release -L '^properties$' -j "$jobs" \
      --output-on-failure --no-tests=error
}

# Checks every model. The model `canary` contains a violation, which must be found. Only `move-two`,
# which needs more than 4 GB, may end at the memory limit.
step_explore() {
  build release vordb-sim || return 1
  local name status partial failed=0
  while read -r name _; do
    status=0 partial=()
    [ "$name" != move-two ] || partial=(--allow-partial)
    limited 3600 build/release/bin/vordb-sim explore "$name" "${partial[@]}" --jobs "$jobs" \
      >"$out/explore.$name.txt" || status=$?
    tail -1 "$out/explore.$name.txt" | sed "s/^/$name: /"
    [ "$status" -eq "$([ "$name" = canary ] && echo 1 || echo 0)" ] || failed=1
  done < <(build/release/bin/vordb-sim explore --list)
  return "$failed"
}

# Tests failure reporting: with canary=true, about one run in a hundred fails on purpose.
step_canary() {
  build release vordb-sim || return 1
  local status=0 failures
  limited 600 build/release/bin/vordb-sim swarm scenarios/one-node-crashes.json --seeds 1..1000 \
    --jobs "$jobs" --keep '' --set canary=true --set duration_ms=20 --set settle_ms=0 >"$out/canary.txt" || status=$?
  failures=$(sed -n 's/^FAILURE canary in \([0-9]*\) of 1000 runs.*/\1/p' "$out/canary.txt")
  echo "canary: $failures of 1000 runs failed on purpose, status $status"
  [ "$status" -eq 1 ] && [ "${failures:-0}" -ge 1 ] && [ "$failures" -le 30 ]
}

# Derives the first seed from the commit, so that each commit tests new seeds.
first_seed() { echo $((16#$(git rev-parse HEAD 2>/dev/null | cut -c1-7 | grep . || echo 1389))); }

step_seeds() {
  build release vordb-sim || return 1
  local first
  first=$(first_seed)
  limited 14400 build/release/bin/vordb-sim swarm "$scenario" \
    --seeds "$first..$((first + seeds - 1))" --jobs "$jobs" --keep "$out/failures" || return 1
  # A run normally enables only some fault kinds, which makes repeated forced recoveries rare.
  limited 3600 build/release/bin/vordb-sim swarm scenarios/everything.json --set faults.swarm=false \
    --seeds "$first..$((first + (seeds - 1) / 4))" --jobs "$jobs" --keep "$out/failures"
}

# Random histories of one partition, with all profiles. Each job gets its own range of seeds.
histories=200000
step_histories() {
  build release sim_test || return 1
  local first each=$(((histories + jobs - 1) / jobs))
  first=$(first_seed)
  export -f limited
  seq "$first" "$each" $((first + each * (jobs - 1))) |
    VORDB_HISTORIES=$each xargs -P "$jobs" -I{} bash -c 'VORDB_HISTORY_SEED={} limited 14400 \
      build/release/bin/sim_test \
      --test-case="histories of three owners: long run configured by the environment"'
}

# A hundred nodes that join one cluster.
step_many() {
  build release sim_test &&
    VORDB_NODES=100 limited 3600 build/release/bin/sim_test --test-case='many nodes*'
}

# Every check of a mutant must kill it. An interrupted step resumes.
step_mutants() {
  limited 28800 scripts/mutants.py --all-checks --jobs "$jobs" -o "$out/mutants.json"
}

# Opens the HTML report in a browser.
step_page() { build release vordb-sim && limited 1800 scripts/page_test.sh build/release/bin "$out"; }

# system_test NAME PACKAGE_GROUP: runs a test of server/system_tests.
system_test() {
  scripts/install_deps.sh "$2" &&
    BIN_DIR=$PWD/build/release/bin OUT_DIR=$PWD/$out/$1 \
      limited 3600 /usr/bin/python3 -B "server/system_tests/$1_test.py" --verbose
}

step_backup() { build release vordb vordb-cli && system_test backup test; }

# The last release is the commit that added the newest test data. NIGHTLY_RELEASE names another one.
# Not among the steps until the release after 0.2.0, whose peer protocol this version rejects.
step_upgrade() {
  local release old=$PWD/$out/release
  release=${NIGHTLY_RELEASE:-$(git log -1 --format=%H -- server/system_tests/released)}
  build release vordb vordb-cli || return 1
  [ -d "$old" ] || git clone --quiet --shared --no-checkout . "$old"
  git -C "$old" checkout --quiet --detach "$(git rev-parse "$release")" &&
    (cd "$old" && build release vordb) &&
    OLD_BIN_DIR=$old/build/release/bin system_test upgrade test
}

step_redis() { build release vordb vordb-cli && system_test redis_external redis-clients; }

step_redis_applications() {
  build release vordb vordb-cli && system_test redis_applications redis-clients
}

step_redis_soak() { build release vordb vordb-cli && system_test redis_soak test; }

step_sites() { build release vordb vordb-cli vordb-bench && system_test sites test && system_test demo test; }

step_console() { build release vordb vordb-cli vordb-bench && system_test console browser; }

step_monitoring() {
  build release vordb vordb-cli vordb-bench vordb_disk_faults && system_test monitoring monitoring
}

# These two need root.
step_package() { system_test package package-test; }
step_containers() { system_test containers container-test; }

# Debug and release builds of both compilers. Argument evaluation order, uninitialized memory or floating
# point would make the same seed behave differently between them.
compilations="release debug clang clang-release"

# All builds must print the same output, except for the elapsed time.
compare_output() {
  local seed=$1 preset
  for preset in $compilations; do
    if ! limited 600 "build/$preset/bin/vordb-sim" run "$scenario" --seed "$seed" --statistics \
      >"$out/$seed.$preset.txt"; then
      echo "seed $seed of $scenario fails on $preset: $out/$seed.$preset.txt"
      return 1
    fi
    sed -i '/ ms simulated in /d' "$out/$seed.$preset.txt"
    if ! cmp "$out/$seed.release.txt" "$out/$seed.$preset.txt"; then
      echo "seed $seed of $scenario: $preset output differs from release"
      return 1
    fi
  done
  rm "$out/$seed".*.txt
}

step_compilers() {
  local preset
  for preset in $compilations; do build "$preset" vordb-sim || return 1; done
  export -f limited compare_output
  export compilations out scenario
  seq 1 "$seeds_cross" | xargs -P "$jobs" -I{} bash -c 'compare_output {}'
}

step_bench() {
  build release vordb vordb-bench vordb-cli &&
    limited 3600 build/release/bin/vordb-bench all --start-nodes 1 --seconds 1 &&
    limited 3600 make bench
}

# Three nodes under load, kills and pauses for 20 minutes, or SOAK_SECONDS.
step_soak() {
  local seconds=${SOAK_SECONDS:-1200}
  if ! [[ $seconds =~ ^[1-9][0-9]*$ ]]; then
    echo "nightly: SOAK_SECONDS must be a positive integer, not '$seconds'" >&2
    return 1
  fi
  build release vordb vordb-bench &&
    limited $((seconds + 1800)) build/release/bin/vordb-bench soak --seconds "$seconds" \
      --seed "$(first_seed)"
}

# Runs the README's quick start on a minimal system.
step_fresh() {
  limited 7200 scripts/fresh_machine.sh "$PWD/$out/fresh" '
    make run >/tmp/run.log 2>&1 &
    until grep -q "vordb started" /tmp/run.log; do
      kill -0 $! || { tail -20 /tmp/run.log; exit 1; }
      sleep 1
    done
    apt-get install -y -qq curl >/dev/null
    curl -sf -X PUT localhost:4001/kv/greeting -d "{\"value\":\"hello\"}"
    curl -sf localhost:4001/kv/greeting | grep hello
    kill $!
    wait || true
    make test'
}

if [ -n "$only" ]; then
  if ! declare -F "step_$only" >/dev/null; then
    echo "nightly: unknown step '$only'; the steps are: ${steps[*]}" >&2
    exit 2
  fi
  steps=("$only")
fi

mkdir -p "$out"
summary=() failed=0
for name in "${steps[@]}"; do
  echo "== nightly: $name"
  started=$SECONDS
  if "step_$name"; then verdict=passed; else verdict=FAILED failed=1; fi
  summary+=("$name $verdict after $((SECONDS - started)) s")
done
printf 'nightly: %s\n' "${summary[@]}"
exit "$failed"
