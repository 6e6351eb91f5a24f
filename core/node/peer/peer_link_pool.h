// This node's outbound connections, keyed by peer address. A link is created on first use and kept
// until shutdown.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "core/node/peer/peer_link.h"

namespace vordb {

// The statistics of the links to one address. All are zero if no link exists yet.
struct LinkStats {
  bool is_connected = false;
  bool is_encrypted = false;
  uint64_t queued_bytes = 0;
  uint64_t queue_full_drops = 0;  // messages dropped since startup
};

class PeerLinkPool {
 public:
  explicit PeerLinkPool(std::shared_ptr<SharedPeerState> shared) : shared_(std::move(shared)) {}
  // The event loops must have stopped.
  ~PeerLinkPool() { stop(); }
  PeerLinkPool(const PeerLinkPool&) = delete;
  PeerLinkPool& operator=(const PeerLinkPool&) = delete;

  // Sets the event loops across which links are distributed. Call it before sending anything.
  void attach(std::vector<EventLoop*> loops) { loops_ = std::move(loops); }

  // Returns the link to `address`, creating it if needed, or null before attach() and after stop().
  // The pointer is valid until stop(). Thread-safe.
  PeerLink* link(const std::string& address, LinkRole role = LinkRole::kPrimary);
  // Ends the backoff of the data link to `address`, if there is one. Call when the peer has
  // returned.
  void reconnect_data_link(const std::string& address);
  bool is_connected(const std::string& address) const { return stats(address).is_connected; }
  LinkStats stats(const std::string& address) const;
  // Reconnects the links that use a revoked secret. Call it after the cluster secrets change.
  void reconnect_revoked();
  void stop();

  SharedPeerState& shared() { return *shared_; }

 private:
  const std::shared_ptr<SharedPeerState> shared_;
  std::vector<EventLoop*> loops_;
  mutable std::mutex mutex_;
  std::map<std::pair<std::string, LinkRole>, std::shared_ptr<PeerLink>> links_;
};

}  // namespace vordb
