// What a node needs from its store and its process, apart from the interfaces of core/env/. The
// defaults describe a platform without key counts, compactions, recordings or a certificate.
// Thread-safe, unless stated otherwise.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/env/event_loop.h"
#include "core/node/admin/node_admin.h"
#include "core/node/metrics/metrics.h"

namespace vordb {

class NodePlatform {
 public:
  virtual ~NodePlatform() = default;

  virtual StoreStats store_stats() { return {}; }
  // With `start`, these two first begin the job, unless it is running.
  virtual CompactionStatus compaction(bool /*start*/) { return {}; }
  virtual LargestKeys largest_keys(bool /*start*/) { return {}; }

  // The latest estimate of the keys and bytes of each bucket, if there is one.
  virtual std::optional<pb::UsageReport> usage() { return std::nullopt; }
  virtual bool is_usage_fresh() { return true; }
  // Posts `done` to `loop` once the estimate is fresh, or after a short time if that takes longer.
  virtual void await_usage(EventLoop& loop, EventLoop::Task done) { loop.post(std::move(done)); }

  // ---- These are called on the thread of shard 0.

  // NOLINTNEXTLINE(performance-unnecessary-value-param): an override keeps it
  virtual void on_configuration(std::shared_ptr<const Configuration> /*configuration*/,
                                NodeNumber /*node*/) {}
  virtual std::optional<int64_t> certificate_seconds_left() { return std::nullopt; }
  // Returns the body of /metrics. The platform fills in the state of its flight recorder.
  virtual std::string render_metrics(
      const std::vector<ShardSample>& /*samples*/,
      // NOLINTNEXTLINE(performance-unnecessary-value-param): an override keeps it
      NodeStats /*node*/) {
    return {};
  }
  // Saves the flight recording in a new directory. Returns false, and never calls `done`, if there
  // is no recorder.
  virtual bool save_recording(const AdminCallback<AdminOutcome>& /*done*/) { return false; }
  // Stops accepting connections, except on the HTTP port if `keeps_http` is set.
  virtual void stop_listening(bool /*keeps_http*/) {}
};

}  // namespace vordb
