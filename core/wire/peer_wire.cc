#include "core/wire/peer_wire.h"

#include <array>

#include "proto/peer.pb.h"

namespace vordb {

namespace {

// Only this many replica IDs can be referenced, which keeps the linear search cheap. Further IDs
// are always written in full.
constexpr size_t kPlacesMax = 64;

// ---- traversal: visits every replica ID in a message. The order is part of the wire format.

template <typename F>
void walk(pb::Dot* dot, F& each) {
  if (dot->has_replica()) each(dot->mutable_replica());
}

template <typename F>
void walk(pb::ReplicaClock* clock, F& each) {
  if (clock->has_replica()) each(clock->mutable_replica());
}

template <typename F>
void walk(pb::ReplicaId* replica, F& each) {
  each(replica);
}

template <typename F, typename M>
void walk(google::protobuf::RepeatedPtrField<M>* all, F& each);

template <typename F>
void walk(pb::KeyEntry* entry, F& each) {
  if (!entry->has_entry()) return;
  pb::Entry* inner = entry->mutable_entry();
  for (pb::LiveDot& live : *inner->mutable_live()) {
    if (live.has_dot()) walk(live.mutable_dot(), each);
  }
  walk(inner->mutable_context(), each);
}

template <typename F>
void walk(pb::LoggedDot* logged, F& each) {
  if (logged->has_dot()) walk(logged->mutable_dot(), each);
}

template <typename F>
void walk(pb::TokenAnswer* answer, F& each) {
  if (answer->has_answer() && answer->answer().has_dot())
    walk(answer->mutable_answer()->mutable_dot(), each);
}

template <typename F>
void walk(pb::KeyUpdate* update, F& each) {
  walk(update->mutable_entries(), each);
  walk(update->mutable_dots(), each);
  walk(update->mutable_answers(), each);
}

template <typename F, typename M>
void walk(google::protobuf::RepeatedPtrField<M>* all, F& each) {
  for (M& one : *all) walk(&one, each);
}

template <typename F>
void walk(pb::Updates* updates, F& each) {
  walk(updates->mutable_base(), each);
  walk(updates->mutable_keys(), each);
  walk(updates->mutable_voids(), each);
}

template <typename F>
void walk(pb::Announcement* announcement, F& each) {
  walk(announcement->mutable_clock(), each);
  walk(announcement->mutable_fence(), each);
  walk(announcement->mutable_contexts(), each);
  walk(announcement->mutable_sealed(), each);
}

template <typename F>
void walk(pb::SnapshotPart* part, F& each) {
  walk(part->mutable_clock(), each);
  if (part->has_updates()) walk(part->mutable_updates(), each);
  walk(part->mutable_answers(), each);
  walk(part->mutable_log(), each);
  walk(part->mutable_voids(), each);
}

template <typename F>
void walk(pb::ReadReply* reply, F& each) {
  walk(reply->mutable_entries(), each);
  walk(reply->mutable_base(), each);
}

template <typename F>
void walk(pb::PeerMessage* message, F& each) {
  if (message->has_from_replica()) each(message->mutable_from_replica());
  switch (message->body_case()) {
    case pb::PeerMessage::kDelta:
      return walk(message->mutable_delta(), each);
    case pb::PeerMessage::kGossip:
      return walk(message->mutable_gossip(), each);
    case pb::PeerMessage::kPush:
      return walk(message->mutable_push(), each);
    case pb::PeerMessage::kAnnouncement:
      return walk(message->mutable_announcement(), each);
    case pb::PeerMessage::kSnapshotPart:
      return walk(message->mutable_snapshot_part(), each);
    case pb::PeerMessage::kReadReply:
      return walk(message->mutable_read_reply(), each);
    default:
      return;  // not compressed: too few replica IDs
  }
}

// ---- visitors

// The replica IDs that have been written in full so far.
struct Named {
  std::array<pb::ReplicaId*, kPlacesMax> replicas;
  size_t count = 0;

  void add(pb::ReplicaId* replica) {
    if (count < kPlacesMax) replicas[count++] = replica;
  }
};

struct Shorten {
  Named named;
  bool any = false;

  void operator()(pb::ReplicaId* replica) {
    for (size_t i = 0; i < named.count; ++i) {
      const pb::ReplicaId& before = *named.replicas[i];
      if (before.life() != replica->life() || before.node() != replica->node() ||
          before.incarnation() != replica->incarnation())
        continue;
      replica->Clear();
      replica->set_place(uint32_t(i + 1));
      any = true;
      return;
    }
    named.add(replica);
  }
};

struct Lengthen {
  Named named;
  bool sound = true;

  void operator()(pb::ReplicaId* replica) {
    const uint32_t place = replica->place();
    if (place == 0) return named.add(replica);
    const bool alone = replica->node() == 0 && replica->incarnation() == 0 && replica->life() == 0;
    if (place > named.count || !alone) {
      sound = false;
    } else {
      *replica = *named.replicas[place - 1];
    }
  }
};

bool lengthen(pb::PeerMessage* message) {
  message->clear_has_places();
  Lengthen each;
  walk(message, each);
  return each.sound;
}

}  // namespace

WireForm wire_form(const Configuration& configuration, NodeNumber to) {
  return configuration.member(to) ? WireForm::kShort : WireForm::kFull;
}

void put_in_form(WireForm form, pb::PeerMessage* message) {
  const bool wanted = form == WireForm::kShort;
  if (message->has_places() == wanted) return;
  if (!wanted) {
    lengthen(message);
    return;
  }
  Shorten each;
  walk(message, each);
  if (each.any) message->set_has_places(true);
}

absl::Status read_peer_message(std::string_view bytes, pb::PeerMessage* message) {
  if (!message->ParseFromArray(bytes.data(), int(bytes.size()))) {
    return absl::InvalidArgumentError("cannot parse the peer message");
  }
  if (!message->has_places()) return absl::OkStatus();
  if (!lengthen(message)) {
    return absl::InvalidArgumentError("the peer message has an invalid replica back-reference");
  }
  return absl::OkStatus();
}

}  // namespace vordb
