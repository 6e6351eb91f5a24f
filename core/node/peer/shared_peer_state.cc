#include "core/node/peer/shared_peer_state.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/node/peer/peer_frames.h"
#include "proto/peer.pb.h"

namespace vordb {
namespace {

constexpr size_t kMaxNameBytes = 64;

}  // namespace

void SharedPeerState::fill_hello(pb::PeerHello* hello) const {
  const PeerIdentity self = identity();
  hello->set_min_version(kMinPeerVersion);
  hello->set_max_version(kMaxPeerVersion);
  hello->set_cluster(self.cluster);
  hello->set_epoch(self.epoch);
  hello->set_node(self.node);
  hello->set_node_id(self.node_id);
  hello->set_incarnation(self.incarnation);
  hello->set_start_id(self.start_id);
  hello->set_accepts_tls(security.is_enabled());
  hello->mutable_features()->Assign(options.features.begin(), options.features.end());
}

std::string peer_name(const pb::PeerHello& hello) {
  std::string name = hello.node_id().substr(0, kMaxNameBytes);
  for (char& c : name) {
    if (uint8_t(c) < 0x20 || uint8_t(c) > 0x7e) c = '?';
  }
  return hello.node() == 0 ? name : absl::StrCat(name, " (member ", hello.node(), ")");
}

uint32_t common_version(const pb::PeerHello& hello) {
  const uint32_t highest = std::min(kMaxPeerVersion, hello.max_version());
  const uint32_t lowest = std::max(kMinPeerVersion, hello.min_version());
  return highest >= lowest ? highest : 0;
}

}  // namespace vordb
