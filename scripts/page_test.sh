#!/usr/bin/env bash
# Opens the pages of `vordb-sim report` and `vordb-sim blame` in headless Chromium and fails unless their
# self-test (sim/report/selftest.js) passes. Installs Chromium if it is missing.
#
#   scripts/page_test.sh BIN_DIRECTORY OUTPUT_DIRECTORY
set -euo pipefail
bin=$1 out=$2/page
scenarios=$(dirname "$0")/../scenarios
mkdir -p "$out"

"$(dirname "$0")/install_deps.sh" browser

# check NAME COMMAND ARGUMENTS...: tests the page that the command writes.
check() {
  local page=$out/$1.html title
  shift
  "$bin/vordb-sim" "$@" -o "$page" >"$page.txt"
  title=$(timeout --kill-after=10 300 chromium --headless --no-sandbox --disable-gpu \
    --window-size=1600,1000 --virtual-time-budget=5000 --dump-dom \
    "file://$(realpath "$page")#selftest" 2>"$out/chromium.txt" |
    sed -n 's/.*<title>\(.*\)<\/title>.*/\1/p')
  echo "page: $page: ${title:-no output from the browser; see $out/chromium.txt}"
  [[ $title == "PASS "* ]]
}

# record FILE ARGUMENTS...: records a run, which may pass or fail.
record() {
  local file=$1 status=0
  shift
  "$bin/vordb-sim" run "$@" --record "$file" >"$file.txt" || status=$?
  [ "$status" -ne 2 ]
}

record "$out/cut.rec" "$scenarios/partitions.json" --seed 2 --set clients.response_deadline_ms=1000
"$bin/vordb-sim" shrink "$out/cut.rec" -o "$out/small.rec" --seconds 120
record "$out/one.rec" "$scenarios/everything.json" --seed 7 --set duration_ms=1500
record "$out/two.rec" "$scenarios/everything.json" --seed 7 --set duration_ms=1500 \
  --set clients.count=3

check small report "$out/small.rec"
check blame blame "$out/small.rec"
check long report "$out/one.rec" --until 10000
check part report "$out/one.rec" --from-event 15000 --until 19000
check both report "$out/one.rec" --with "$out/two.rec" --until 9000
