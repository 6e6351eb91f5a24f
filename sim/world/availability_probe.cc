#include "sim/world/availability_probe.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/load/admission.h"
#include "core/types/redis/data/key_layout.h"
#include "sim/checkers/expected_quorums.h"
#include "sim/checkers/redis_model.h"

namespace vordb::sim {

namespace {

constexpr size_t kMaxProbesInFlight = 256;

// Returns a write for each partition of the bucket.
std::map<uint32_t, ClientRequest> probe_requests(const Bucket& bucket, uint32_t ring_size) {
  std::map<uint32_t, ClientRequest> requests;
  for (uint64_t number = 0; requests.size() < ring_size; ++number) {
    const std::string name = absl::StrCat("probe", number);
    ClientRequest request;
    request.operation = row_of(bucket.config.type).write;
    request.bucket = bucket.config.name;
    request.key = bucket.is_redis() ? redis::stored_key(name) : name;
    if (bucket.is_redis()) request.value = to_resp({"SET", name, "1"});
    if (request.operation == Operation::kSetAdd) request.elements = {name};
    const uint32_t partition =
        bucket.is_redis() ? redis::partition_of(request.key, ring_size)
                          : cluster::partition_of(cluster::ring_hash(bucket.id, name), ring_size);
    requests.try_emplace(partition, std::move(request));
  }
  return requests;
}

}  // namespace

void AvailabilityProbe::start(const std::vector<SimNode*>& nodes, uint64_t retry_us) {
  retry_us_ = retry_us;
  std::map<std::string, std::vector<size_t>> sites;
  for (size_t i = 0; i < nodes.size(); ++i) sites[nodes[i]->options().site].push_back(i);
  const Configuration& configuration = *nodes[0]->shards()[0].configuration();
  for (const auto& [id, bucket] : configuration.buckets) {
    for (const auto& [partition, request] : probe_requests(bucket, configuration.ring_size)) {
      for (const auto& [site, members] : sites) {
        if (members.size() < expected_quorums(bucket.config, members.size()).highest()) continue;
        const auto tag = uint32_t(writes_.size());
        writes_[tag] = {members[(id + partition) % members.size()], partition, request};
      }
    }
  }
}

void AvailabilityProbe::step(const std::vector<SimNode*>& nodes, uint64_t now_us) {
  size_t left = kMaxProbesInFlight;
  for (auto& [tag, write] : writes_) {
    if (left-- == 0) return;
    SimNode& node = *nodes[write.node];
    if (!node.is_up() || std::exchange(write.is_in_flight, true)) continue;
    if (write.first_sent_us == 0) write.first_sent_us = now_us;
    node.submit_direct_request(kFirstClient + tag, tag, write.request);
  }
}

void AvailabilityProbe::record_reply(uint32_t tag, const ClientReply& reply, uint64_t now_us,
                                     Findings& findings) {
  Write& write = writes_.at(tag);
  write.is_in_flight = false;
  if (reply.kind != ClientReply::Kind::kError) {
    findings.record_check(Property::kPartitionsWritable, true);
    writes_.erase(tag);
    last_success_us_ = now_us;
    return;
  }
  // The other writes of the probe can overload a node with a low `max_requests_in_flight`.
  const bool is_shed = reply.error.message == coordinator::kOverloadedMessage;
  if (now_us > std::max(write.first_sent_us, is_shed ? last_success_us_ : 0) + retry_us_) {
    findings.record_violation(
        Property::kPartitionsWritable,
        absl::StrCat("partition ", write.partition, " of bucket ", write.request.bucket,
                     " accepts no new key after the faults have ended: ", reply.error.message));
  }
}

}  // namespace vordb::sim
