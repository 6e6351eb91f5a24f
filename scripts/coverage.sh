#!/usr/bin/env bash
# Runs the tests of `make test` in build/coverage, prints the line coverage per directory, and writes
# an HTML report. Test code is excluded. A process that crashes or is killed by a test writes no profile,
# so the figures are lower bounds.
#
#   scripts/coverage.sh JOBS
set -euo pipefail
cd "$(dirname "$0")/.."
jobs=${1:?usage: coverage.sh JOBS}
build=$PWD/build/coverage
out=$build/report
rm -rf "$out"
mkdir -p "$out"

# %m merges the profiles of all runs of one program into one file.
status=0
LLVM_PROFILE_FILE="$out/%m.profraw" ctest --test-dir "$build" -j "$jobs" --timeout 900 \
  --label-exclude '^long$' --output-on-failure --no-tests=error >"$out/ctest.log" || status=$?
[ "$status" -eq 0 ] || echo "Some tests failed; see $out/ctest.log" >&2
llvm-profdata-22 merge --sparse --failure-mode=all -o "$out/all.profdata" "$out"/*.profraw

arguments=("$build/bin/vordb" --instr-profile "$out/all.profdata"
  --ignore-filename-regex '_test\.(cc|h)$|/testing/|/process_tests/')
for program in vordb-cli vordb-bench vordb-sim {core,io,sim,server,properties}_test; do
  arguments+=(--object "$build/bin/$program")
done
arguments+=(core io sim server)

llvm-cov-22 show --format=html --output-dir="$out/html" "${arguments[@]}"
llvm-cov-22 export --format=lcov --summary-only "${arguments[@]}" | awk -F: -v root="$PWD/" '
  $1 == "SF" { count = split(substr($2, length(root) + 1), part, "/") }
  $1 == "LF" || $1 == "LH" {
    lines[$1, part[1]] += $2
    names[part[1]]
    if (count > 2) { lines[$1, part[1] "/" part[2]] += $2; names[part[1] "/" part[2]] }
  }
  END {
    for (name in names) {
      if (lines["LF", name] == 0) continue
      printf "%-24s %6d lines %6.1f%%\n", name, lines["LF", name],
        100 * lines["LH", name] / lines["LF", name]
    }
  }' | LC_ALL=C sort
echo "HTML report: $out/html/index.html"
exit "$status"
