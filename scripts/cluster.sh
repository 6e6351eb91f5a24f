#!/usr/bin/env bash
# Runs a three-node cluster on this machine: HTTP on ports 4001-4003, the binary protocol on 5001-5003,
# peer traffic on 7001-7003, and Redis clients on the first free ports from 6379. Data and logs persist in
# ./data/cluster. Ctrl-C stops all nodes.
#
#   scripts/cluster.sh BIN_DIRECTORY
set -euo pipefail
bin=${1:?usage: cluster.sh BIN_DIRECTORY}
data=data/cluster
nodes=3
pids=()

# A node abandons its shutdown at a second signal. The nodes therefore run in their own sessions, where
# they get no signals from the terminal, and only this function stops them.
stop() {
  trap - EXIT
  trap '' HUP INT TERM
  echo "stopping" || true # the terminal may be closed
  kill -CONT "${pids[@]}" 2>/dev/null || true # the user may have paused a node
  # One at a time, so that all but the last can hand over their home replicas.
  for pid in "${pids[@]}"; do
    if kill -TERM "$pid" 2>/dev/null; then wait "$pid" || true; fi
  done
  exit "${1:-0}"
}
trap 'stop 0' HUP INT TERM
trap 'stop 1' EXIT

start() {
  local n=$1 seeds=$2
  VORDB_SEED_NODES=$seeds VORDB_SHARDS=1 VORDB_BLOCK_CACHE_SIZE_MB=64 VORDB_CACHE_SIZE_MB=64 \
    VORDB_REDIS_PORT=${redis_ports[n - 1]} setsid "$bin/vordb" --node-id "node$n" --data-dir "$data/n$n" \
    --http-port $((4000 + n)) --tcp-port $((5000 + n)) --cluster-port $((7000 + n)) >>"$data/n$n.log" 2>&1 &
  pids+=($!)
}

# Waits until the node's status is "running".
await() {
  local n=$1
  for _ in $(seq 300); do
    if ! kill -0 "${pids[$((n - 1))]}" 2>/dev/null; then
      echo "node$n has stopped; the end of $data/n$n.log:" >&2
      tail -5 "$data/n$n.log" >&2
      exit 1
    fi
    if "$bin/vordb-cli" --http-port $((4000 + n)) --json status 2>/dev/null \
        | grep -q '"status":"running"'; then
      return
    fi
    sleep 0.1
  done
  echo "node$n is not ready after 30 s; see $data/n$n.log. To start over without data, delete $data." >&2
  exit 1
}

peers_of() { seq -f '127.0.0.1:%g' 7001 $((7000 + nodes)) | grep -v ":$((7000 + $1))$" | paste -sd,; }

is_in_use() { (: <"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# await would mistake another node on the same port for the one that it waits for.
for port in $(seq 4001 $((4000 + nodes))); do
  if is_in_use "$port"; then
    echo "port $port is in use; stop the other process, such as an earlier 'make run' or 'make cluster'" >&2
    exit 1
  fi
done

# With `auto`, the ports would depend on the order in which the nodes start.
redis_ports=()
for ((port = 6379; ${#redis_ports[@]} < nodes; port++)); do
  is_in_use "$port" || redis_ports+=("$port")
done

mkdir -p "$data"
# The first node bootstraps the cluster and the others join it in turn. Existing members start together,
# because each would wait for the others. With seed nodes, one that has lost its data rejoins.
if [ -d "$data/n2" ] || [ -d "$data/n3" ]; then
  for n in $(seq $nodes); do start "$n" "$(peers_of "$n")"; done
else
  seeds=""
  for n in $(seq $nodes); do
    start "$n" "$seeds"
    await "$n"
    seeds=node1@127.0.0.1:7001
  done
fi
for n in $(seq $nodes); do await "$n"; done
# Until handoff ends, some partitions have fewer replicas than a quorum needs.
"$bin/vordb-cli" --http-port 4001 cluster handoff --watch >/dev/null
"$bin/vordb-cli" --http-port 4001 cluster members
echo
echo "ready: HTTP on localhost:4001, 4002 and 4003. Ctrl-C stops all nodes."
for n in $(seq $nodes); do
  echo "node$n for Redis clients: redis-cli -p ${redis_ports[n - 1]}"
done
echo "web console: http://localhost:4001/console"

# The other nodes keep running, so that a failure can be tried out.
running=("${pids[@]}")
while [ ${#running[@]} -gt 0 ]; do
  sleep 0.2 || true # `wait -n` would miss a node that exits during the report of another
  for i in "${!running[@]}"; do
    kill -0 "${running[$i]}" 2>/dev/null && continue
    n=$((i + 1))
    # Without seed nodes, a node that has lost its data would create a new cluster.
    seeds=$(peers_of "$n")
    echo "node$n has stopped; see $data/n$n.log. To restart it, run this in another terminal, and stop it there:" >&3
    echo "  cd ${PWD@Q} && $bin/vordb --node-id node$n --data-dir $data/n$n --http-port $((4000 + n))" \
      "--tcp-port $((5000 + n)) --redis-port ${redis_ports[i]} --seed-nodes $seeds" >&3
    unset "running[$i]"
  done
done 3>&2 2>/dev/null # hides the shell's own notice of a killed process
