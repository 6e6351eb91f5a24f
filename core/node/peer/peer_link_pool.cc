#include "core/node/peer/peer_link_pool.h"

namespace vordb {

PeerLink* PeerLinkPool::link(const std::string& address, LinkRole role) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (loops_.empty()) return nullptr;
  std::shared_ptr<PeerLink>& link = links_[{address, role}];
  if (!link) {
    EventLoop& loop = *loops_[links_.size() % loops_.size()];
    link = std::make_shared<PeerLink>(loop, address, shared_, role);
  }
  return link.get();
}

LinkStats PeerLinkPool::stats(const std::string& address) const {
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto found = links_.find({address, LinkRole::kPrimary});
  if (found == links_.end()) return {};
  const PeerLink& link = *found->second;
  LinkStats stats{link.is_connected(), link.is_encrypted(), link.queued_bytes(),
                  link.queue_full_drops()};
  if (const auto data = links_.find({address, LinkRole::kDistantData}); data != links_.end()) {
    stats.queued_bytes += data->second->queued_bytes();
    stats.queue_full_drops += data->second->queue_full_drops();
  }
  return stats;
}

void PeerLinkPool::reconnect_data_link(const std::string& address) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (const auto data = links_.find({address, LinkRole::kDistantData}); data != links_.end())
    data->second->ensure_connected([](const pb::PeerHello*, const std::string&) {});
}

void PeerLinkPool::reconnect_revoked() {
  const std::lock_guard<std::mutex> lock(mutex_);
  for (const auto& [address, link] : links_) link->reconnect_if_revoked();
}

void PeerLinkPool::stop() {
  const std::lock_guard<std::mutex> lock(mutex_);
  for (const auto& [address, link] : links_) link->stop();
  links_.clear();
  loops_.clear();
}

}  // namespace vordb
