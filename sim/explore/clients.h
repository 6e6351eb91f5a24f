// The client workload of the model checker, and its safety checks. Clients add elements to one set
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

// Returns a request for the single key that all models use.
ClientRequest request_of(Operation operation);

class Clients {
 public:
  // If `is_strict` (W + R > N), reads must include all writes acknowledged before they started.
  explicit Clients(bool strict) : strict_(strict) {}

  // Adds the next element ('a', then 'b', ...) through `node`.
  void write(size_t node, SmallCluster& cluster, PathReport& report);
  void read(size_t node, SmallCluster& cluster, PathReport& report);
  // Checks that a read returns all acknowledged or observed elements, regardless of the quorums.
  // Advances time until the read completes.
  void final_read(size_t node, SmallCluster& cluster, PathReport& report);
  // Checks the responses that have arrived. `latest_epoch` is that of the newest configuration.
  void poll(SmallCluster& cluster, uint64_t newest, PathReport& report);

  // Stops waiting for the requests submitted through `node`, which has crashed.
  void abandon_requests(size_t node) {
    std::erase_if(waiting_, [&](const PendingRequest& waiting) { return waiting.node == node; });
  }

  size_t waiting() const { return waiting_.size(); }
  size_t writes() const { return writes_; }
  size_t reads() const { return reads_; }
  size_t acknowledged() const { return acknowledged_; }
  // Coverage counters: successful reads; those that had to return at least one element; and those
  // coordinated by a node with a stale configuration.
  size_t completed_reads() const { return completed_reads_; }
  size_t checked_reads() const { return checked_reads_; }
  size_t stale_config_reads() const { return stale_config_reads_; }

  void add_to(Fingerprint& fingerprint) const;

 private:
  using Elements = uint32_t;  // one bit per element

  struct PendingRequest {
    ClientId client = 0;
    size_t node = 0;
    Elements elements = 0;  // write: the element added; read: the required elements
    bool is_write = false;
  };

  void check_reply(const PendingRequest& waiting, const ClientReply& reply, PathReport& report);
  void check_read(const PendingRequest& read, const std::vector<std::string>& items,
                  PathReport& report);

  bool strict_;
  size_t writes_ = 0;
  size_t reads_ = 0;
  size_t acknowledged_ = 0;
  size_t completed_reads_ = 0;
  size_t checked_reads_ = 0;
  size_t stale_config_reads_ = 0;
  std::vector<PendingRequest> waiting_;
  Elements known_ = 0;  // acknowledged or observed
  Elements rejected_ = 0;
};

}  // namespace vordb::sim::explore
