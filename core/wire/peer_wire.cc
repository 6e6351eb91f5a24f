#include "core/wire/peer_wire.h"

#include <array>

#include "proto/peer.pb.h"

namespace vordb {

namespace {

// Only this many replica IDs can be referenced, which keeps the linear search cheap. Further IDs
// are always written in full.
constexpr size_t kMaxBackRefs = 64;

// ---- traversal: visits every replica ID in a message. The order is part of the wire format.

template <typename F>
void walk(pb::Dot* dot, F& visit) {
  if (dot->has_replica()) visit(dot->mutable_replica());
}

template <typename F>
void walk(pb::ReplicaClock* clock, F& visit) {
  if (clock->has_replica()) visit(clock->mutable_replica());
}

template <typename F>
void walk(pb::ReplicaId* replica, F& visit) {
  visit(replica);
}

template <typename F, typename M>
void walk(google::protobuf::RepeatedPtrField<M>* items, F& visit);

template <typename F>
void walk(pb::KeyEntry* entry, F& visit) {
  if (!entry->has_entry()) return;
  pb::Entry* inner = entry->mutable_entry();
  for (pb::LiveDot& live : *inner->mutable_live()) {
    if (live.has_dot()) walk(live.mutable_dot(), visit);
  }
  walk(inner->mutable_context(), visit);
}

template <typename F>
void walk(pb::LoggedDot* logged, F& visit) {
  if (logged->has_dot()) walk(logged->mutable_dot(), visit);
}

template <typename F>
void walk(pb::KeyedResult* result, F& visit) {
  if (result->has_result() && result->result().has_dot())
    walk(result->mutable_result()->mutable_dot(), visit);
}

template <typename F>
void walk(pb::KeyUpdate* update, F& visit) {
  walk(update->mutable_entries(), visit);
  walk(update->mutable_dots(), visit);
  walk(update->mutable_results(), visit);
}

template <typename F, typename M>
void walk(google::protobuf::RepeatedPtrField<M>* items, F& visit) {
  for (M& item : *items) walk(&item, visit);
}

template <typename F>
void walk(pb::Updates* updates, F& visit) {
  walk(updates->mutable_base(), visit);
  walk(updates->mutable_keys(), visit);
  walk(updates->mutable_voids(), visit);
}

template <typename F>
void walk(pb::Announcement* announcement, F& visit) {
  walk(announcement->mutable_clock(), visit);
  walk(announcement->mutable_fence(), visit);
  walk(announcement->mutable_contexts(), visit);
  walk(announcement->mutable_sealed(), visit);
}

template <typename F>
void walk(pb::SnapshotPart* part, F& visit) {
  walk(part->mutable_clock(), visit);
  if (part->has_updates()) walk(part->mutable_updates(), visit);
  walk(part->mutable_results(), visit);
  walk(part->mutable_log(), visit);
  walk(part->mutable_voids(), visit);
}

template <typename F>
void walk(pb::ReadReply* reply, F& visit) {
  walk(reply->mutable_entries(), visit);
  walk(reply->mutable_base(), visit);
}

template <typename F>
void walk(pb::PeerMessage* message, F& visit) {
  if (message->has_from_replica()) visit(message->mutable_from_replica());
  switch (message->body_case()) {
    case pb::PeerMessage::kDelta:
      return walk(message->mutable_delta(), visit);
    case pb::PeerMessage::kGossip:
      return walk(message->mutable_gossip(), visit);
    case pb::PeerMessage::kPush:
      return walk(message->mutable_push(), visit);
    case pb::PeerMessage::kAnnouncement:
      return walk(message->mutable_announcement(), visit);
    case pb::PeerMessage::kSnapshotPart:
      return walk(message->mutable_snapshot_part(), visit);
    case pb::PeerMessage::kReadReply:
      return walk(message->mutable_read_reply(), visit);
    default:
      return;  // not compressed: too few replica IDs
  }
}

// ---- visitors

// The replica IDs that have been written in full so far.
struct ReplicaTable {
  std::array<pb::ReplicaId*, kMaxBackRefs> replicas;
  size_t count = 0;

  void add(pb::ReplicaId* replica) {
    if (count < kMaxBackRefs) replicas[count++] = replica;
  }
};

struct Compressor {
  ReplicaTable table;
  bool changed = false;

  void operator()(pb::ReplicaId* replica) {
    for (size_t i = 0; i < table.count; ++i) {
      const pb::ReplicaId& earlier = *table.replicas[i];
      if (earlier.generation() != replica->generation() || earlier.node() != replica->node() ||
          earlier.incarnation() != replica->incarnation())
        continue;
      replica->Clear();
      replica->set_back_ref(uint32_t(i + 1));
      changed = true;
      return;
    }
    table.add(replica);
  }
};

struct Expander {
  ReplicaTable table;
  bool valid = true;

  void operator()(pb::ReplicaId* replica) {
    const uint32_t back_ref = replica->back_ref();
    if (back_ref == 0) return table.add(replica);
    const bool only_ref =
        replica->node() == 0 && replica->incarnation() == 0 && replica->generation() == 0;
    if (back_ref > table.count || !only_ref) {
      valid = false;
    } else {
      *replica = *table.replicas[back_ref - 1];
    }
  }
};

bool expand_back_refs(pb::PeerMessage* message) {
  message->clear_has_back_refs();
  Expander visit;
  walk(message, visit);
  return visit.valid;
}

}  // namespace

WireForm wire_form(const Configuration& configuration, NodeNumber to) {
  return configuration.member(to) ? WireForm::kShort : WireForm::kFull;
}

void convert_to_form(WireForm form, pb::PeerMessage* message) {
  const bool want_short = form == WireForm::kShort;
  if (message->has_back_refs() == want_short) return;
  if (!want_short) {
    expand_back_refs(message);
    return;
  }
  Compressor visit;
  walk(message, visit);
  if (visit.changed) message->set_has_back_refs(true);
}

absl::Status read_peer_message(std::string_view bytes, pb::PeerMessage* message) {
  if (!message->ParseFromArray(bytes.data(), int(bytes.size()))) {
    return absl::InvalidArgumentError("cannot parse the peer message");
  }
  if (!message->has_back_refs()) return absl::OkStatus();
  if (!expand_back_refs(message)) {
    return absl::InvalidArgumentError("the peer message has an invalid replica back-reference");
  }
  return absl::OkStatus();
}

}  // namespace vordb
