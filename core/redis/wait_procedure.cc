// WAIT. For each partition that the connection has written, it sends a read whose reply the home
// withholds until enough owners have everything that the home has (H7).
#include <algorithm>
#include <utility>

#include "core/cluster/consensus/config_operations.h"
#include "core/redis/job.h"

namespace vordb::redis::procedure {

namespace {

// A waiting command notices the end of its connection after this time.
constexpr uint64_t kMaxReplicaWaitMs = 1000;
constexpr int64_t kForeverMs = int64_t{1} << 40;

struct ReplicaCounts {
  std::vector<std::pair<std::string, std::string>> keys;  // a database and a key per partition
  size_t certain = SIZE_MAX;   // the replicas, apart from the home, that the write quorums imply
  size_t possible = SIZE_MAX;  // the replicas that exist
};

ReplicaCounts count_replicas(const Session& session) {
  const Configuration& configuration = session.host.configuration();
  const Member* self = cluster::member_by_id(configuration, session.host.server_info().node_id);
  Session::WrittenPartitions written = session.written_partitions;
  const bool has_written = !written.empty();
  if (!has_written) written[session.client.database] = {true};
  ReplicaCounts counts;
  for (auto& [name, partitions] : written) {
    const Bucket* bucket = configuration.bucket(std::string_view(name));
    if (!bucket) bucket = configuration.unopened_database(name);
    if (!bucket || !self) continue;
    partitions.resize(configuration.ring_size);
    // The decimal numbers below 110,000 have all hash slots.
    for (auto left = std::ranges::count(partitions, true), number = ptrdiff_t{0}; left > 0;
         ++number) {
      std::string key = std::to_string(number);
      const uint16_t partition = partition_of(stored_key(key), configuration.ring_size);
      if (!partitions[partition]) continue;
      partitions[partition] = false;
      --left;
      counts.keys.emplace_back(name, std::move(key));
      const size_t owners =
          configuration
              .owners({bucket->config.replication_n, partition}, configuration.site_of(self->node))
              .size();
      counts.possible = std::min(counts.possible, std::max<size_t>(owners, 1) - 1);
      counts.certain = std::min(counts.certain, bucket->established_quorums().write.of(owners) - 1);
    }
  }
  if (counts.keys.empty()) counts.possible = 0;
  counts.certain =
      has_written && !session.has_failed_write ? std::min(counts.certain, counts.possible) : 0;
  return counts;
}

}  // namespace

Task wait(Job& job, Arguments args) {
  const std::optional<int64_t> wanted = parse_integer(args[1]), timeout = parse_integer(args[2]);
  if (!wanted) co_return job.out().error(kIntegerError);
  if (!timeout) co_return job.out().error("ERR timeout is not an integer or out of range");
  if (*timeout < 0) co_return job.out().error("ERR timeout is negative");
  Session& session = job.session;
  const auto now_ms = [&] { return session.host.monotonic_us() / 1000; };
  const uint64_t end_ms =
      now_ms() + uint64_t(*timeout == 0 ? kForeverMs : std::min(*timeout, kForeverMs));
  const ReplicaCounts counts = count_replicas(session);
  size_t count = counts.certain;
  while (std::cmp_less(count, *wanted) && count < counts.possible && now_ms() < end_ms &&
         session.may_block()) {
    const uint64_t start_ms = now_ms(), wait_ms = std::min(end_ms - start_ms, kMaxReplicaWaitMs);
    bool is_confirmed = true;
    const auto make = [&](size_t i) {
      ClientRequest request = job.request({"exists", counts.keys[i].second});
      request.bucket = counts.keys[i].first;
      request.allows_stale = false;
      request.w = uint32_t(count + 2);
      request.replica_wait_ms = uint32_t(wait_ms);
      return request;
    };
    const auto take = [&](size_t, ClientReply& reply) {
      return is_confirmed &= !is_error(reply.value);
    };
    co_await job.send_all(counts.keys.size(), make, take);
    count += size_t{is_confirmed};
    // A rejection, unlike a timeout, would be repeated at once.
    if (!is_confirmed && now_ms() - start_ms < wait_ms / 2) break;
  }
  if (count == counts.possible) {
    session.written_partitions.clear();
    session.has_failed_write = false;
  }
  job.out().integer(int64_t(count));
}

}  // namespace vordb::redis::procedure
