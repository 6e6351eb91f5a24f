#!/usr/bin/env bash
# Compares the cost of three copies: three VorDB nodes against a primary with two replicas of Redis and,
# optionally, of Kvrocks. Prints the CPU time of all three servers per command as Markdown, as the median
# of interleaved rounds. Unlike throughput, it does not depend on each server having its own core.
# No server syncs before it acknowledges a write.
#
#   scripts/compare_replicated.sh BIN_DIRECTORY [KVROCKS_PROGRAM]
set -euo pipefail
bin=${1:?usage: compare_replicated.sh BIN_DIRECTORY [KVROCKS_PROGRAM]} kvrocks=${2:-}
requests=60000 clients=48 rounds=3
deferred_seconds=7 # VorDB erases a write from its journal within six seconds
data=$(mktemp -d "${TMPDIR:-/tmp}/vordb-replicated.XXXXXX")
trap 'kill $(jobs -p); wait; rm -rf "$data"' EXIT
names=()
declare -A pids write_ports

# await DESCRIPTION COMMAND...
await() {
  for _ in $(seq 600); do
    if "${@:2}" >/dev/null 2>&1; then return; fi
    sleep 0.1
  done
  echo "timed out waiting for $1; the end of the logs:" >&2
  tail -n 3 "$data"/*.log >&2
  exit 1
}

# responds PORT PATTERN COMMAND...
responds() { [[ $(redis-cli -p "$1" "${@:3}") == *$2* ]]; }

# start NAME PORT COMMAND...
start() {
  mkdir "$data/$2"
  "${@:3}" </dev/null >"$data/$2.log" 2>&1 &
  pids[$1]+=" $!"
}

start_vordb() {
  local i
  for i in 1 2 3; do
    start VorDB "649$i" "$bin/vordb" --node-id "n$i" --data-dir "$data/649$i" --shards 1 \
      --durability buffered --redis-port "649$i" --http-port "411$i" --tcp-port "511$i" \
      --cluster-port "711$i" --initial-members n1=127.0.0.1:7111,n2=127.0.0.1:7112,n3=127.0.0.1:7113
  done
  for i in 1 2 3; do await VorDB responds "649$i" OK SET ready 1; done
  names+=(VorDB) write_ports[VorDB]="6491 6492 6493"
}

# start_primary_and_replicas NAME FIRST_PORT COMMAND...
start_primary_and_replicas() {
  local port
  for port in $2 $(($2 + 1)) $(($2 + 2)); do
    start "$1" "$port" "${@:3}" --bind 127.0.0.1 --port "$port" --dir "$data/$port"
    await "$1" responds "$port" PONG PING
    [ "$port" -ne "$2" ] || continue
    redis-cli -p "$port" SLAVEOF 127.0.0.1 "$2" >/dev/null
    await "a replica of $1" responds "$port" master_link_status:up INFO replication
  done
  names+=("$1") write_ports[$1]=$2
}

cpu_microseconds() {
  local pid fields ticks=0
  for pid in ${pids[$1]}; do
    read -ra fields <"/proc/$pid/stat"
    ticks=$((ticks + fields[13] + fields[14]))
  done
  echo $((ticks * 1000000 / $(getconf CLK_TCK)))
}

# measure NAME WORD...: prints the microseconds per command. The clients use every server that accepts writes.
measure() {
  local ports port client before running=()
  read -ra ports <<<"${write_ports[$1]}"
  before=$(cpu_microseconds "$1")
  for port in "${ports[@]}"; do
    redis-benchmark -q -p "$port" -c $((clients / ${#ports[@]})) -n $((requests / ${#ports[@]})) \
      -r 100000 "${@:2}" >/dev/null 2>&1 &
    running+=($!)
  done
  for client in "${running[@]}"; do
    wait "$client" || { echo "redis-benchmark failed: $2 on $1" >&2 && exit 1; }
  done
  if [ "$2" != GET ] && [ "$1" = VorDB ]; then sleep "$deferred_seconds"; else sleep 1; fi
  echo $((($(cpu_microseconds "$1") - before) / requests))
}

# compare WORD...: prints a row of the table.
compare() {
  local name row="| $1 |"
  for _ in $(seq "$rounds"); do
    for name in "${names[@]}"; do measure "$name" "$@" >>"$data/$name.$1"; done
  done
  for name in "${names[@]}"; do row+=" $(sort -n "$data/$name.$1" | sed -n "$((rounds / 2 + 1))p") µs |"; done
  echo "$row"
}

start_vordb
[ -z "$kvrocks" ] || start_primary_and_replicas Kvrocks 6497 "$kvrocks" --workers 1
# The server binary of redis-tools selects its role by its name.
ln -s "$(command -v redis-check-rdb)" "$data/redis-server"
start_primary_and_replicas Redis 6494 "$data/redis-server" --save '' --appendonly yes

value=$(od -An -N50 -tx1 /dev/urandom | tr -d ' \n')
echo "| Command |$(printf ' %s |' "${names[@]}")"
echo "|---|$(printf -- '---:|%.0s' "${names[@]}")"
compare SET k:__rand_int__ "$value"
compare SETEX s:__rand_int__ 3600 "$value"
compare GET k:__rand_int__
compare INCR c:__rand_int__
compare HSET h:__rand_int__ field "$value"
compare LPUSH queue "$value"
compare RPOP queue # removes as many elements as LPUSH has added
compare ZADD ranking __rand_int__ m:__rand_int__
