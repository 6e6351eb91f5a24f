#include "core/shard/digest_sender.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/fingerprint.h"
#include "core/env/shard_fault_points.h"
#include "core/env/shard_knobs.h"
#include "proto/peer.pb.h"

namespace vordb {

namespace {

struct Draft {
  pb::PeerMessage message;
  // Stable times by index into `contents`, ascending by index.
  std::vector<std::pair<int, Hlc>> stable;
  bool is_converged = true;
};

void add_stable(const std::vector<std::pair<int, Hlc>>& stable, pb::AnnouncementDigest* digest) {
  const auto earlier = [](const auto& a, const auto& b) { return a.second < b.second; };
  const Hlc earliest = std::min_element(stable.begin(), stable.end(), earlier)->second;
  digest->set_stable_hlc(earliest.word);
  for (const auto& [index, time] : stable) {
    if (time == earliest) continue;
    digest->mutable_stable_offsets()->Resize(index, 0);
    digest->add_stable_offsets(time.word - earliest.word);
  }
}

Hlc stable_at(const pb::AnnouncementDigest& digest, int index) {
  const uint64_t offset = index < digest.stable_offsets_size() ? digest.stable_offsets(index) : 0;
  return Hlc{std::min(Hlc::kMaxWord, digest.stable_hlc() + offset)};
}

}  // namespace

void DigestSender::send(VnodeTable& vnodes, uint16_t shard, NodeNumber self, vnode::Turn& turn) {
  const uint32_t step = turn.options.shards;
  std::map<Peer, Draft> drafts;
  vnodes.for_each([&](VnodeTable::Slot& vnode) {
    const PlacementId id = vnode->id();
    const std::optional<vnode::VnodeHeartbeat> item = vnode->make_heartbeat(turn);
    if (!item) return;
    const bool is_converged = vnode->is_converged(turn.configuration);
    for (const NodeNumber other : vnode->roles().peers) {
      Draft& draft = drafts[{other, id.n}];
      pb::AnnouncementDigest* digest = draft.message.mutable_digest();
      if (digest->step() == 0) {
        digest->set_replication_n(id.n);
        digest->set_first(shard);
        digest->set_step(step);
        digest->set_hlc(item->hlc.word);
      }
      digest->set_hlc(std::min(digest->hlc(), item->hlc.word));
      digest->set_requested_stable_hlc(
          std::max(digest->requested_stable_hlc(), item->requested_stable_time.word));
      const int index = int((id.partition - shard) / step);
      digest->mutable_contents()->Resize(index, 0);
      digest->add_contents(item->content_hash);
      draft.stable.emplace_back(index, item->stable_time);
      draft.is_converged = draft.is_converged && is_converged;
    }
    if (vnode->highest_hlc() < item->hlc)
      vnode.edit().record_announced(item->hlc, turn.env.clock.now());
  });
  std::erase_if(last_sent_, [&](const auto& last) { return !drafts.contains(last.first); });
  for (auto& [to, draft] : drafts) {
    pb::PeerMessage& message = draft.message;
    add_stable(draft.stable, message.mutable_digest());
    message.set_from_node(self);
    message.set_cluster(turn.configuration.cluster_hash());
    message.set_epoch(turn.configuration.epoch);
    if (!try_begin_send(to, message, draft.is_converged, turn)) continue;
    if (turn.configuration.site_of(to.first) != turn.configuration.site_of(self))
      message.mutable_digest()->set_sent_us(turn.env.clock.monotonic_us());
    turn.env.network.send(to.first, message);
  }
}

bool DigestSender::try_begin_send(const Peer& to, const pb::PeerMessage& message, bool is_converged,
                                  const vnode::Turn& turn) {
  Fingerprint fingerprint;
  fingerprint.add(message.SerializeAsString());
  SentDigest& last = last_sent_[to];
  const bool unchanged = last.hash == fingerprint.digest();
  if (unchanged && is_converged &&
      ++last.skipped_intervals < turn.env.knobs.shard.digest_resend_intervals &&
      !turn.env.buggify(ShardFaultPoint::kResendDigest))
    return false;
  last = {fingerprint.digest(), 0};
  return true;
}

void dispatch_digest(const pb::PeerMessage& message, VnodeTable& vnodes, uint32_t ring_size,
                     vnode::Turn& turn) {
  const pb::AnnouncementDigest& digest = message.digest();
  if (digest.step() == 0 || digest.replication_n() > kMaxReplication) return;
  vnode::VnodeHeartbeat item;
  item.hlc = Hlc{digest.hlc()};
  item.requested_stable_time = Hlc{digest.requested_stable_hlc()};
  item.delay_us = queueing_delay_us(turn.clock_offsets, message.from_node(), digest.sent_us(),
                                    turn.env.clock.monotonic_us());
  uint64_t partition = digest.first();
  for (int i = 0; i < digest.contents_size(); ++i) {
    if (partition >= ring_size) return;
    if (digest.contents(i) != 0) {
      const PlacementId id{uint8_t(digest.replication_n()), uint16_t(partition)};
      item.content_hash = digest.contents(i);
      item.stable_time = stable_at(digest, i);
      if (VnodeTable::Slot* vnode = vnodes.find(id)) {
        vnode->edit().on_vnode_heartbeat(message.from_node(), item, message.epoch(), turn);
      }
    }
    partition += digest.step();
  }
}

}  // namespace vordb
