#!/usr/bin/env bash
# Compares VorDB with Redis using the same client: user-space instructions per request, and throughput in
# interleaved rounds. Both servers acknowledge a write before syncing it, and sync once per second.
# Instruction counts barely depend on the machine; for throughput, only the ratio is meaningful.
#
#   scripts/compare_redis.sh BIN_DIRECTORY
set -euo pipefail
bin=${1:?usage: compare_redis.sh BIN_DIRECTORY}
clients=50
counted_requests=16000
rounds=7 # odd, so that one of them is the median
export VORDB_HTTP_PORT=4101 VORDB_TCP_PORT=5101
redis_port=6479
data=$(mktemp -d "${TMPDIR:-/tmp}/vordb-redis.XXXXXX")
# Indexed by the protocol of vordb-bench: tcp is VorDB.
declare -A pids instructions

stop() {
  local protocol
  for protocol in "${!pids[@]}"; do
    kill -TERM "${pids[$protocol]}" 2>/dev/null || true
    wait "${pids[$protocol]}" || true
    unset "pids[$protocol]"
  done
}
trap 'stop; rm -rf "$data"' EXIT

# redis-check-rdb from Debian's redis-tools is the server binary under another name. Installing
# redis-server would start a system service.
ln -s "$(command -v redis-check-rdb)" "$data/redis-server"

# Servers and client do not share a core, if there are two.
server_core=() client_core=()
if taskset -c 0 true 2>/dev/null && taskset -c 1 true 2>/dev/null; then
  server_core=(taskset -c 0) client_core=(taskset -c 1)
fi

# load PROTOCOL ARGUMENTS...: prints one JSON object.
load() {
  "${client_core[@]}" "$bin/vordb-bench" --json --protocol "$1" --redis-port "$redis_port" \
    --clients "$clients" --keys 20000 "${@:2}"
}

# Writes every key and warms up the server.
fill() { load "$@" --elements 1 --operations 20000 --seconds 300 >/dev/null; }

# Set additions use new elements, because Redis writes nothing for an existing one.
measure() { load "$@" --no-fill --elements 100000000; }

# start PROTOCOL [PROFILER...]: starts a server on an empty directory and waits until it responds.
start() {
  local protocol=$1 directory server
  directory=$(mktemp -d "$data/$protocol.XXXXXX")
  if [ "$protocol" = redis ]; then
    server=("$data/redis-server" --port "$redis_port" --dir "$directory" --save ''
      --appendonly yes --appendfsync everysec --auto-aof-rewrite-percentage 0)
  else
    server=("$bin/vordb" --data-dir "$directory" --cluster-port 7101 --durability buffered)
  fi
  "${server_core[@]}" "${@:2}" "${server[@]}" >"$directory.log" 2>&1 &
  pids[$protocol]=$!
  for _ in $(seq 600); do
    if load "$protocol" --no-fill --operations 1 >/dev/null 2>&1; then return; fi
    if ! kill -0 "${pids[$protocol]}" 2>/dev/null; then break; fi
    sleep 0.1
  done
  echo "${server[0]} does not respond; the end of its log:" >&2
  tail -5 "$directory.log" >&2
  exit 1
}

# count on|off PROTOCOL
count() {
  if callgrind_control --instr="$1" "${pids[$2]}" >"$data/control.log" 2>&1; then return; fi
  cat "$data/control.log" >&2
  exit 1
}

count_instructions() {
  local protocol=$1 total
  start "$protocol" valgrind --quiet --tool=callgrind --instr-atstart=no \
    --callgrind-out-file="$data/profile"
  fill "$@"
  count on "$protocol"
  measure "$@" --operations "$counted_requests" --seconds 300 >/dev/null
  count off "$protocol"
  stop
  total=$(sed -n 's/^totals: //p' "$data/profile")
  instructions[$protocol]=$((total / counted_requests))
}

# Writes one line per round to a file for each server.
measure_speeds() {
  local protocol
  for protocol in tcp redis; do
    start "$protocol"
    fill "$protocol" "$@"
    : >"$data/$protocol.speeds"
  done
  for _ in $(seq "$rounds"); do
    for protocol in tcp redis; do
      measure "$protocol" "$@" --seconds 1 |
        sed -E 's/.*"ops_per_s":([0-9]+).*/\1/' >>"$data/$protocol.speeds"
    done
  done
  stop
}

median() { sort -n "$@" | sed -n "$((rounds / 2 + 1))p"; }

# Prints the quotient of the two numbers on each input line.
ratios() {
  local ours theirs hundredths
  while read -r ours theirs; do
    hundredths=$(((100 * ours + theirs / 2) / theirs))
    printf '%d.%02d\n' $((hundredths / 100)) $((hundredths % 100))
  done
}

row() { printf '%-18s %7s %6s %13s %6s %6s | %7s %7s %6s\n' "$@"; }

# compare REQUEST DEPTH ARGUMENTS OF vordb-bench...: prints a row of the table.
compare() {
  local request=$1 depth=$2 protocol
  shift 2
  for protocol in tcp redis; do count_instructions "$protocol" --depth "$depth" "$@"; done
  measure_speeds --depth "$depth" "$@"
  row "$request" "$clients" "$depth" "${instructions[tcp]}" "${instructions[redis]}" \
    "$(ratios <<<"${instructions[tcp]} ${instructions[redis]}")" \
    "$(median "$data/tcp.speeds")" "$(median "$data/redis.speeds")" \
    "$(paste "$data/tcp.speeds" "$data/redis.speeds" | ratios | median)"
}

row request clients depth instructions Redis times ops/s Redis ratio
compare GET 1 --reads 100
compare GET 16 --reads 100
compare SET 1 --reads 0
compare SET 16 --reads 0
compare 'set add' 1 --reads 0 --type orswot
compare 'counter increment' 1 --reads 0 --type pn_counter
