// The model checker's client workload and its safety checks. Clients add elements to one set
// and read it. If quorums overlap, a read must return every element that was acknowledged or
// observed before the read started. No read may return an element whose write was rejected.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/base/fingerprint.h"
#include "sim/explore/path_report.h"
#include "sim/explore/small_cluster.h"

namespace vordb::sim::explore {

// Builds a request for the workload's only key, which is the same in every model.
ClientRequest make_request(Operation operation);

class ClientWorkload {
 public:
  // If `is_strict` (W + R > N), reads must include all writes acknowledged before they started.
  // If `is_redis`, the set is a Redis key, and that holds until a node counts a fallback.
  explicit ClientWorkload(bool is_strict, bool is_redis = false)
      : is_strict_(is_strict), is_redis_(is_redis) {}

  // Adds the next element ('a', then 'b', ...) through `node`.
  void write(size_t node, SmallCluster& cluster, PathReport& report);
  void read(size_t node, SmallCluster& cluster, PathReport& report);
  // Checks that a read returns all acknowledged or observed elements, regardless of the quorums.
  // Advances time until the read completes.
  void final_read(size_t node, SmallCluster& cluster, PathReport& report);
  // Checks the responses that have arrived. `latest_epoch` is the newest configuration's epoch.
  void poll(SmallCluster& cluster, uint64_t latest_epoch, PathReport& report);

  // Stops waiting for the requests submitted through `node`, which has crashed.
  void abandon_requests(size_t node) {
    std::erase_if(pending_, [&](const PendingRequest& pending) { return pending.node == node; });
  }

  size_t pending_requests() const { return pending_.size(); }
  size_t writes() const { return writes_; }
  size_t reads() const { return reads_; }
  size_t acknowledged_writes() const { return acknowledged_writes_; }
  // Coverage counter: the number of successful reads.
  size_t completed_reads() const { return completed_reads_; }
  // The number of non-vacuous reads: successful, and required to return at least one element.
  size_t checked_reads() const { return checked_reads_; }
  // The number of successful reads whose coordinator had a stale configuration.
  size_t stale_config_reads() const { return stale_config_reads_; }

  void add_to(Fingerprint& fingerprint) const;

 private:
  using ElementMask = uint32_t;  // one bit per element

  struct PendingRequest {
    ClientId client = 0;
    size_t node = 0;
    ElementMask elements = 0;  // write: the element added; read: the required elements
    bool is_write = false;
  };

  ClientRequest make_read() const;
  std::vector<std::string> elements_of(const ClientReply& reply) const;
  void check_reply(const PendingRequest& pending, const ClientReply& reply, PathReport& report);
  void check_read(const PendingRequest& read, const std::vector<std::string>& items,
                  PathReport& report);

  bool is_strict_;
  bool is_redis_;
  size_t writes_ = 0;
  size_t reads_ = 0;
  size_t acknowledged_writes_ = 0;
  size_t completed_reads_ = 0;
  size_t checked_reads_ = 0;
  size_t stale_config_reads_ = 0;
  std::vector<PendingRequest> pending_;
  ElementMask required_elements_ = 0;  // acknowledged or observed
  ElementMask rejected_elements_ = 0;
};

}  // namespace vordb::sim::explore
