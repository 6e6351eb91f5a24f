#!/usr/bin/env bash
# Runs redis-benchmark against VorDB, Redis and optionally Kvrocks, in interleaved rounds, and prints the
# median throughput as Markdown. No server syncs before it acknowledges a write. Needs two cores.
#
#   scripts/redis_benchmark.sh BIN_DIRECTORY [KVROCKS_PROGRAM]
set -euo pipefail
bin=${1:?usage: redis_benchmark.sh BIN_DIRECTORY [KVROCKS_PROGRAM]} kvrocks=${2:-}
data=$(mktemp -d "${TMPDIR:-/tmp}/vordb-redis.XXXXXX")
ports=() names=()
trap 'kill $(jobs -p); wait; rm -rf "$data"' EXIT

# start NAME PORT COMMAND...
start() {
  names+=("$1") ports+=("$2")
  taskset -c 0 "${@:3}" </dev/null >"$data/$1.log" 2>&1 &
  for _ in $(seq 100); do
    if [ "$(redis-cli -p "$2" SET ready 1 2>/dev/null)" = OK ]; then return; fi
    sleep 0.1
  done
  cat "$data/$1.log" >&2
  exit 1
}

start VorDB 6481 "$bin/vordb" --data-dir "$data/vordb" --durability buffered --redis-port 6481 \
  --http-port 4101 --tcp-port 5101
# The server binary of redis-tools selects its role by its name.
ln -s "$(command -v redis-check-rdb)" "$data/redis-server"
start Redis 6482 "$data/redis-server" --port 6482 --dir "$data" --save '' --appendonly yes
[ -z "$kvrocks" ] || start Kvrocks 6483 "$kvrocks" --bind 127.0.0.1 --port 6483 --dir "$data/kvrocks" --workers 1

echo "| Command | Pipeline |$(printf ' %s |' "${names[@]}")"
echo "|---|---:|$(printf -- '---:|%.0s' "${names[@]}")"
for case in SET:1 SET:16 GET:1 GET:16 INCR:1 SADD:1 HSET:1 LPUSH:1 RPOP:1 ZADD:1; do
  test=${case%:*} depth=${case#*:}
  for _ in 1 2 3; do
    for port in "${ports[@]}"; do
      taskset -c 1 redis-benchmark -p "$port" -t "$test" -P "$depth" -n $((depth > 1 ? 150000 : 40000)) \
        -r 100000 -d 100 --csv 2>/dev/null | tail -1 | cut -d'"' -f4 | cut -d. -f1 >>"$data/$port.$case"
    done
  done
  row="| $test | $depth |"
  for port in "${ports[@]}"; do row+=" $(sort -n "$data/$port.$case" | sed -n 2p) |"; done
  echo "$row"
done
