#!/usr/bin/env bash
# Whether each rule of the node is held by a test: takes the rules out one by one and looks whether
# the test that is named for it fails.
#
#   cmake/mutants.sh JOBS [NAME...]
#
# A mutant is a file scenarios/mutants/NAME.patch: header lines, then a unified diff.
#   Rule: what is gone
#   Red: BINARY FILTER            the doctest test cases of core_test, sim_test or properties_test that
#                                 must fail
#   Red: walks SET-UP COUNT       or so many walks through that set-up, from seed 1
#   Red: explore SET-UP           or the search through it
#   Red: proofs LAW               or that law of vordb-proofs; of several such lines each must fail
#   Histories: PROFILE            one of 20,000 random histories of that profile must fail as well,
#                                 and pass with all rules in place
#   Histories: none, WHY          or no history can show that it is gone
#   Equivalent: WHY               or nothing can fail
#   Scenario: and Property:       what `vordb-sim mutants` looks for; nothing here without Red:
# All happens in a copy below build/mutants, built again in part for each mutant. Fails if the
# unbroken tests fail, if a mutant does not apply or build, or if its test stays green.
set -euo pipefail
cd "$(dirname "$0")/.."
jobs=$1
shift
out=$PWD/build/mutants
source=$out/source
patches=$source/scenarios/mutants
build=$source/build/dev
histories_max=20000
mkdir -p "$source"

header() { sed -n "/^diff /q; s/^$1: //p" "$patches/$2.patch"; }

# Files that are as they were keep their times, so that little is built.
copy_source() {
  local file
  git ls-files -z --cached --others --exclude-standard | while IFS= read -r -d '' file; do
    [ -f "$file" ] || continue
    printf '%s\n' "$file"
    cmp -s "$file" "$source/$file" && continue
    mkdir -p "$source/$(dirname "$file")"
    cp "$file" "$source/$file"
  done | sort >"$out/files"
  (cd "$source" && find . -path ./build -prune -o -type f -printf '%P\n') | sort | comm -13 "$out/files" - |
    while IFS= read -r file; do rm -f "$source/$file"; done
}

patch_source() { patch -d "$source" -p1 --batch --silent --no-backup-if-mismatch "$@"; }

build() {
  cmake --build "$build" -j "$jobs" --target "$@" >"$out/build.log" 2>&1 && return
  grep -m 5 -E 'error|FAILED' "$out/build.log" || tail -5 "$out/build.log"
  return 1
}

target() {
  case $1 in
    core_test\ * | properties_test\ *) echo "${1%% *}" ;;
    proofs\ *) echo vordb-proofs ;;
    explore\ *) echo vordb-sim ;;
    *) echo sim_test ;;
  esac
}

# test RED: 0 green, 1 red, 2 neither.
test_it() {
  local kind=${1%% *} what=${1#* } status=0 log=$out/test.log
  if [ "$kind" = walks ]; then
    VORDB_WALKS=${what#* } VORDB_WALK=1 \
      timeout 1800 "$build/bin/sim_test" --test-case="model ${what%% *}:*" >"$log" 2>&1 || status=$?
  elif [ "$kind" = proofs ] || [ "$kind" = explore ]; then
    local command=("$build/bin/vordb-proofs" "$what")
    if [ "$kind" = explore ]; then
      command=("$build/bin/vordb-sim" explore "$what")
    fi
    timeout 300 "${command[@]}" >"$log" 2>&1 || status=$?
    if [ "$status" -gt 1 ]; then return 2; fi
  else
    timeout 300 "$build/bin/$kind" --test-case="$what" >"$log" 2>&1 || status=$?
  fi
  if grep -qE 'test cases: +0 ' "$log"; then return 2; fi
  case $status in
    0) return 0 ;;
    124 | 126 | 127) return 2 ;;
    *) return 1 ;;
  esac
}

# histories PROGRAM PROFILE FIRST COUNT: status 0 if they pass; what it says is in histories.log.
histories() {
  VORDB_HISTORY_PROFILE=$2 VORDB_HISTORY_SEED=$3 VORDB_HISTORIES=$4 \
    timeout 1800 "$1" --test-case='*long run configured by the environment' >"$out/histories.log" 2>&1
}

begun=$SECONDS red=0 equivalent=0 simulated=0 failed=()
fail() {
  echo "$1: $2"
  failed+=("$1")
}

# Whether the test and the histories that are named for it fail.
goes_red() {
  local name=$1 test tests targets=() profile seed verdict
  mapfile -t tests < <(header Red "$name")
  profile=$(header Histories "$name" | sed '/^none, /d')
  for test in "${tests[@]}"; do targets+=("$(target "$test")"); done
  build "${targets[@]}" ${profile:+sim_test} || { fail "$name" 'DOES NOT BUILD' && return 1; }
  for test in "${tests[@]}"; do
    verdict=0
    test_it "$test" || verdict=$?
    case $verdict in
      0) fail "$name" "STILL GREEN: $test" && return 1 ;;
      1) ;;
      *) fail "$name" "NEITHER red nor green: $test" && return 1 ;;
    esac
  done
  if [ -n "$profile" ]; then
    if histories "$build/bin/sim_test" "$profile" 1 "$histories_max"; then
      fail "$name" "STILL GREEN: $histories_max histories of $profile" && return 1
    fi
    seed=$(sed -n 's/^ *seed := \([0-9]*\)$/\1/p' "$out/histories.log" | head -1)
    if [ -z "$seed" ] || ! histories "$out/sound_sim_test" "$profile" "$seed" 1; then
      fail "$name" "history ${seed:-?} of $profile fails with all rules in place, too" && return 1
    fi
  fi
  echo "$name: red${seed:+, as history $seed of $profile}"
}

copy_source
names=("$@")
if [ ${#names[@]} -eq 0 ]; then
  for patch in "$patches"/*.patch; do names+=("$(basename "$patch" .patch)"); done
fi
for name in "${names[@]}"; do
  if [ ! -f "$patches/$name.patch" ]; then
    echo "mutants: there is no scenarios/mutants/$name.patch" >&2
    exit 2
  fi
  verdict=
  for line in Red Histories Equivalent Scenario; do verdict+=$(header "$line" "$name"); done
  if [ -z "$(header Rule "$name")" ] || [ -z "$verdict" ]; then
    echo "mutants: $name.patch lacks a header" >&2
    exit 2
  fi
done

# g++ warns of fewer things that are left unused when a rule is taken out.
(cd "$source" && cmake --preset dev -DCMAKE_CXX_COMPILER=g++ --log-level=WARNING >/dev/null)
for name in "${names[@]}"; do header Red "$name"; done | sort -u >"$out/tests"
mapfile -t targets < <(while IFS= read -r test; do target "$test"; done <"$out/tests" | sort -u)
build sim_test "${targets[@]}"
cp "$build/bin/sim_test" "$out/sound_sim_test"
while IFS= read -r test; do
  verdict=0
  test_it "$test" || verdict=$?
  if [ "$verdict" -ne 0 ]; then
    echo "mutants: with all rules in place '$test' is not green, or names no test"
    exit 1
  fi
done <"$out/tests"
echo "mutants: with all rules in place $(wc -l <"$out/tests") tests are green"

for name in "${names[@]}"; do
  patch=$patches/$name.patch
  why=$(header Equivalent "$name")
  if ! patch_source --dry-run <"$patch" >/dev/null; then
    fail "$name" 'DOES NOT APPLY: the source has changed under it, make the patch anew'
    continue
  fi
  if [ -n "$why" ]; then
    echo "$name: equivalent: $why"
    equivalent=$((equivalent + 1))
    continue
  fi
  if [ -z "$(header Red "$name")$(header Histories "$name")" ]; then
    echo "$name: for the simulator"
    simulated=$((simulated + 1))
    continue
  fi
  patch_source <"$patch"
  if goes_red "$name"; then red=$((red + 1)); fi
  patch_source -R <"$patch"
done
echo "mutants: $red red, $equivalent equivalent, $simulated for the simulator," \
  "${#failed[@]} failed, after $((SECONDS - begun)) s"
[ ${#failed[@]} -eq 0 ] || printf 'mutants: failed: %s\n' "${failed[@]}"
[ ${#failed[@]} -eq 0 ]
