// This node's outbound connections, keyed by peer address. A link is created on first use and kept
// until shutdown.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "io/peer/peer_link.h"

namespace vordb::io {

// The statistics of a link. All are zero if the link does not exist yet.
struct LinkStats {
  bool connected = false;
  bool encrypted = false;
  uint64_t queued_bytes = 0;
  uint64_t shed = 0;  // messages dropped since startup
};

class PeerLinks {
 public:
  explicit PeerLinks(std::shared_ptr<PeerShared> shared) : shared_(std::move(shared)) {}
  // The event loops must have stopped.
  ~PeerLinks() { stop(); }
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;

  // Sets the event loops across which links are distributed. Call it before sending anything.
  void attach(std::vector<boost::asio::io_context*> loops) { loops_ = std::move(loops); }

  // Returns the link to `address`, creating it if needed, or null before attach() and after stop().
  // The pointer is valid until stop(). Thread-safe.
  PeerLink* link(const std::string& address);
  bool is_connected(const std::string& address) const { return stats(address).connected; }
  LinkStats stats(const std::string& address) const;
  // Reconnects the links that use a revoked secret. Call it after the cluster secrets change.
  void reconnect_revoked();
  void stop();

  PeerShared& shared() { return *shared_; }

 private:
  const std::shared_ptr<PeerShared> shared_;
  std::vector<boost::asio::io_context*> loops_;
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<PeerLink>> links_;
};

}  // namespace vordb::io
