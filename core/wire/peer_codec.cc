#include "core/wire/peer_codec.h"

#include <string>
#include <utility>

#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "core/crdt/key_state.h"
#include "core/storage/causal_token.h"
#include "core/storage/codec.h"
#include "proto/peer.pb.h"

namespace vordb {

namespace {

using Body = pb::PeerMessage::BodyCase;

absl::Status malformed(const char* reason) { return absl::InvalidArgumentError(reason); }

NodeNumber or_sender(NodeNumber node, const pb::PeerMessage& message) {
  return node == 0 ? message.from_node() : node;
}

template <typename Request>
void encode_origin(const Request& from, pb::Origin* to) {
  to->set_node(from.from);
  to->set_shard(from.shard);
  to->set_op(from.op);
}

// The origin of a request must be its sender. Otherwise the reply could reach an unrelated
// operation on another node, or on the receiver itself.
template <typename Request>
absl::Status decode_origin(const pb::Origin& from, const pb::PeerMessage& message, Request* to) {
  if (from.node() != 0 && from.node() != message.from_node()) {
    return malformed("Origin.node: must be 0 or the sender");
  }
  to->from = message.from_node();
  to->shard = uint16_t(from.shard());
  to->op = from.op();
  return absl::OkStatus();
}

void encode_context(const CausalToken* from, std::string* to) {
  if (from) *to = encode_token(*from);
}

absl::Status decode_context(const std::string& from, std::shared_ptr<const CausalToken>* to) {
  if (from.empty()) return absl::OkStatus();
  absl::StatusOr<CausalToken> context = decode_token(from);
  if (!context.ok()) return context.status();
  *to = std::make_shared<const CausalToken>(*std::move(context));
  return absl::OkStatus();
}

using ShownWritesList = google::protobuf::RepeatedPtrField<pb::ShownWrites>;

void encode_shown_writes(const std::vector<ShownWrites>& from, ShownWritesList* to) {
  for (const ShownWrites& writes : from) {
    pb::ShownWrites* item = to->Add();
    to_pb(writes.replica, item->mutable_replica());
    encode_context(writes.token.get(), item->mutable_token());
  }
}

absl::Status decode_shown_writes(const ShownWritesList& from, std::vector<ShownWrites>* to) {
  for (const pb::ShownWrites& item : from) {
    absl::StatusOr<CausalToken> token = decode_token(item.token());
    if (!token.ok()) return token.status();
    to->push_back({from_pb(item.replica()), std::make_shared<CausalToken>(*std::move(token))});
  }
  return absl::OkStatus();
}

template <typename Reply>
void encode_error(const std::optional<ClientError>& from, Reply* to) {
  if (!from) return;
  to->set_failed(true);
  pb::PeerError* error = to->mutable_error();
  error->set_code(uint32_t(from->code));
  error->set_outcome(uint32_t(from->outcome));
  error->set_message(from->message);
  error->set_hint(from->hint);
  error->set_expected(from->expected_type);
  error->set_problem(uint32_t(from->problem));
}

template <typename Reply>
std::optional<ClientError> decode_error(const Reply& from) {
  if (!from.failed()) return std::nullopt;
  const pb::PeerError& error = from.error();
  return ClientError{ErrorCode(error.code()), Outcome(error.outcome()),
                     error.message(),         error.hint(),
                     error.expected(),        ReplicaProblem(error.problem())};
}

template <typename Request>
void encode_quorums(const OwnerQuorums& from, Request* to) {
  if (from.read == 0) return;
  to->mutable_quorums()->set_read(from.read.count);
  to->mutable_quorums()->set_write(from.write.count);
  to->mutable_quorums()->set_read_share(uint32_t(from.read.share));
  to->mutable_quorums()->set_write_share(uint32_t(from.write.share));
  to->mutable_quorums()->set_wants_all(from.wants_all);
}

OwnerQuorums decode_quorums(const pb::OwnerQuorums& from) {
  return {{uint8_t(from.read()), Share(from.read_share())},
          {uint8_t(from.write()), Share(from.write_share())},
          from.wants_all()};
}

absl::Status decode_entries(const pb::ReadReply& from, std::shared_ptr<const KeyState>* to) {
  if (from.entries().empty()) return absl::OkStatus();
  auto state = std::make_shared<KeyState>();
  for (const pb::KeyEntry& e : from.entries()) {
    auto entry = std::make_shared<crdt::Entry>();
    if (absl::Status status = from_pb(e.entry(), entry.get()); !status.ok()) return status;
    if (entry->is_empty()) return malformed("KeyEntry.entry: must not be empty");
    state->entries.push_back(KeyEntry{e.subkey(), std::move(entry)});
  }
  *to = std::move(state);
  return absl::OkStatus();
}

void encode_body(const KeyMutation& from, pb::PeerMessage* out) {
  out->set_partition_version(from.partition_version);
  pb::MutateRequest* to = out->mutable_mutate();
  encode_origin(from, to->mutable_origin());
  to->set_bucket_id(from.bucket);
  to->set_operation(uint32_t(from.operation));
  to->set_key(from.key);
  to->set_value(from.value);
  for (const std::string& element : from.elements) to->add_elements(element);
  to->set_amount(from.amount);
  to->set_now_ms(from.now_ms);
  encode_context(from.causal_context.get(), to->mutable_context());
  to->set_request_token(from.request_token);
  to->set_wants_acks(from.wants_acks);
  to->set_timeout_ms(from.timeout_ms);
  to->set_expires_at_ms(from.expires_at_ms);
  to->set_resp3(from.is_resp3);
  encode_quorums(from.quorums, to);
  to->set_checks_node_context(from.checks_node_context);
  to->set_has_read_first(from.has_read_first);
  to->set_home_role(uint32_t(from.home_role));
  to->set_min_hlc(from.min_hlc.word);
  to->set_min_input_weight(uint64_t(from.min_input_weight));
  to->set_min_input_weight_high(uint64_t(from.min_input_weight >> 64));
  encode_shown_writes(from.node_context, to->mutable_node_context());
}

void encode_body(const KeyMutationReply& from, pb::PeerMessage* out) {
  pb::MutateReply* to = out->mutable_mutate_reply();
  to->set_op(from.op);
  encode_error(from.error, to);
  to->set_timestamp_ms(from.timestamp_ms);
  to->set_context(from.context);
  if (from.dot.counter != 0) to_pb(from.dot, to->mutable_dot());
  to->set_moved(from.has_version_changed);
  to->set_result(from.result);
  to->set_in_progress(from.is_in_progress);
  to->set_is_repeated(from.is_repeated);
  to->set_needs_read(from.needs_read);
  encode_shown_writes(from.required_writes, to->mutable_required_writes());
}

void encode_body(const KeyRead& from, pb::PeerMessage* out) {
  out->set_partition_version(from.partition_version);
  pb::ReadRequest* to = out->mutable_read();
  encode_origin(from, to->mutable_origin());
  to->set_bucket_id(from.bucket);
  to->set_key(from.key);
  for (const std::string& subkey : from.subkeys) to->add_subkeys(subkey);
  if (from.after) to->set_after(*from.after);
  to->set_limit(from.limit);
  to->set_now_ms(from.now_ms);
  to->set_single_replica(from.single_replica);
  to->set_limit_bytes(from.max_bytes);
  to->set_home_role(uint32_t(from.home_role));
  to->set_program(from.program);
  to->set_resp3(from.is_resp3);
  encode_quorums(from.quorums, to);
  encode_context(from.causal_context.get(), to->mutable_context());
}

void encode_body(const KeyReadReply& from, pb::PeerMessage* out) {
  pb::ReadReply* to = out->mutable_read_reply();
  to->set_op(from.op);
  encode_error(from.error, to);
  if (from.state) {
    for (const KeyEntry& e : from.state->entries) {
      pb::KeyEntry* entry = to->add_entries();
      entry->set_subkey(e.subkey);
      to_pb(*e.entry, entry->mutable_entry());
    }
  }
  to_pb(from.base, to->mutable_base());
  to->set_stale(from.is_stale);
  to->set_unverified(from.is_unverified);
  to->set_result(from.result);
  to->set_next(from.next);
  to->mutable_missing_owners()->Add(from.missing_owners.begin(), from.missing_owners.end());
  to->set_required_bytes(from.required_bytes);
  to->set_loaded_bytes(from.loaded_bytes);
  if (from.replica.node != 0) to_pb(from.replica, to->mutable_replica());
  to->set_more(from.more);
  to->set_context(from.context);
  to->set_now_ms(from.now_ms);
  to->set_moved(from.has_version_changed);
}

void encode_body(const KeyList& from, pb::PeerMessage* out) {
  out->set_partition_version(from.partition_version);
  pb::ListRequest* to = out->mutable_list();
  to->set_home_role(uint32_t(from.home_role));
  encode_origin(from, to->mutable_origin());
  to->set_bucket_id(from.bucket);
  to->set_after(from.after);
  encode_quorums(from.quorums, to);
  to->set_limit(from.limit);
  to->set_now_ms(from.now_ms);
}

void encode_body(const KeyListReply& from, pb::PeerMessage* out) {
  pb::ListReply* to = out->mutable_list_reply();
  to->set_op(from.op);
  encode_error(from.error, to);
  for (const std::string& key : from.keys) to->add_keys(key);
  to->set_more(from.more);
  to->set_stopped_after(from.stopped_after);
  to->set_skipped_keys(from.skipped_keys);
  to->set_scanned_bytes(from.scanned_bytes);
  to->set_clock_hash(from.clock_hash);
  to->mutable_unsynced_owners()->Add(from.unsynced_owners.begin(), from.unsynced_owners.end());
}

void encode_body(const KeyPush& from, pb::PeerMessage* out) {
  out->set_partition_version(from.partition_version);
  pb::PushRequest* to = out->mutable_push_request();
  encode_origin(from, to->mutable_origin());
  to->set_bucket_id(from.bucket);
  to->set_key(from.key);
  for (const std::string& subkey : from.subkeys) to->add_subkeys(subkey);
  if (from.dot.counter != 0) to_pb(from.dot, to->mutable_dot());
  for (const NodeNumber target : from.targets) to->add_targets(target);
}

void encode_body(const KeyAck& from, pb::PeerMessage* out) {
  pb::Ack* to = out->mutable_ack();
  to->set_op(from.op);
  to->set_source(from.source);
  to->set_rejected(from.is_rejected);
  to->set_conflict(from.is_conflict);
  to->set_unverified(from.is_unverified);
}

void encode_body(const KeyWake& from, pb::PeerMessage* out) {
  out->mutable_wake()->set_waiter(from.waiter);
}

void encode_body(const HomeProbe& from, pb::PeerMessage* out) {
  pb::HomeProbe* to = out->mutable_home_probe();
  to->set_id(from.id);
  to->set_home_epoch(from.home_epoch);
  out->set_partition_version(from.partition_version);
  to->set_for_quorum(from.is_for_quorum);
  to->set_wants_clock(from.wants_clock);
  to_pb(from.clock, to->mutable_clock());
  to->set_required_ms(from.required_ms);
  to->set_bound_ms(from.bound_ms);
}

void encode_body(const HomeStatus& from, pb::PeerMessage* out) {
  pb::HomeStatus* to = out->mutable_home_status();
  to->set_id(from.id);
  to_pb(from.clock, to->mutable_clock());
  to->set_hlc(from.hlc.word);
  if (from.ready_epoch) to->set_ready_epoch(*from.ready_epoch);
  to->set_for_quorum(from.is_for_quorum);
  to->set_confirmed(from.is_confirmed);
  to->set_bound_ms(from.bound_ms);
}

void encode_body(const Broadcast& from, pb::PeerMessage* out) {
  pb::Broadcast* to = out->mutable_broadcast();
  to->set_shard(from.shard);
  to->set_query(from.query);
  to->set_stream(from.stream);
  to->set_offset(from.offset);
  to->set_previous_age_us(from.previous_age_us);
  to->set_wants_ack(from.wants_ack);
  to->set_is_last(from.is_last);
  to->set_command(from.command);
}

void encode_body(const BroadcastReply& from, pb::PeerMessage* out) {
  pb::BroadcastReply* to = out->mutable_broadcast_reply();
  to->set_query(from.query);
  to->set_stream(from.stream);
  to->set_offset(from.offset);
  to->set_result(from.result);
  to->set_is_busy(from.is_busy);
  to->set_has_ended(from.has_ended);
}

PlacementId placement_of(const pb::PeerMessage& message) {
  return PlacementId{uint8_t(message.replication_n()), uint16_t(message.partition())};
}

absl::Status decode_body(const pb::PeerMessage& message, KeyMutation* to) {
  const pb::MutateRequest& from = message.mutate();
  if (absl::Status origin = decode_origin(from.origin(), message, to); !origin.ok()) return origin;
  to->partition_version = message.partition_version();
  to->placement = placement_of(message);
  to->bucket = from.bucket_id();
  to->key_hash = cluster::ring_hash(from.bucket_id(), from.key());
  const bool known = from.operation() < uint32_t(kOperationCount);
  to->operation = known ? Operation(from.operation()) : Operation::kPing;
  if (!row_of(to->operation).is_key_op || !mutates(to->operation))
    return malformed("MutateRequest.operation: must be a mutation of a key");
  if (is_redis(to->operation) && !from.request_token().empty())
    return malformed("MutateRequest.request_token: must be empty for a Redis command");
  to->is_resp3 = from.resp3();
  to->quorums = decode_quorums(from.quorums());
  to->key = from.key();
  to->value = from.value();
  to->elements.assign(from.elements().begin(), from.elements().end());
  to->amount = from.amount();
  to->now_ms = from.now_ms();
  to->request_token = from.request_token();
  to->wants_acks = from.wants_acks();
  to->timeout_ms = from.timeout_ms();
  to->expires_at_ms = from.expires_at_ms();
  to->checks_node_context = from.checks_node_context();
  to->has_read_first = from.has_read_first();
  to->home_role = HomeRole(from.home_role());
  to->min_hlc = Hlc{from.min_hlc()};
  to->min_input_weight =
      crdt::CounterTotal{from.min_input_weight_high()} << 64 | from.min_input_weight();
  if (absl::Status status = decode_shown_writes(from.node_context(), &to->node_context);
      !status.ok())
    return status;
  return decode_context(from.context(), &to->causal_context);
}

absl::Status decode_body(const pb::PeerMessage& message, KeyMutationReply* to) {
  const pb::MutateReply& from = message.mutate_reply();
  to->op = from.op();
  to->error = decode_error(from);
  to->timestamp_ms = from.timestamp_ms();
  to->context = from.context();
  to->node = message.from_node();
  to->dot = from_pb(from.dot());
  if (to->dot.counter == 0) to->dot = {};
  to->has_version_changed = from.moved();
  to->result = from.result();
  to->is_in_progress = from.in_progress();
  to->is_repeated = from.is_repeated();
  to->needs_read = from.needs_read();
  return decode_shown_writes(from.required_writes(), &to->required_writes);
}

absl::Status decode_body(const pb::PeerMessage& message, KeyRead* to) {
  const pb::ReadRequest& from = message.read();
  if (absl::Status origin = decode_origin(from.origin(), message, to); !origin.ok()) return origin;
  to->partition_version = message.partition_version();
  to->placement = placement_of(message);
  to->bucket = from.bucket_id();
  to->key_hash = cluster::ring_hash(from.bucket_id(), from.key());
  to->key = from.key();
  if (from.has_after()) to->after = from.after();
  to->limit = from.limit();
  to->now_ms = from.now_ms();
  to->single_replica = from.single_replica();
  to->max_bytes = from.limit_bytes();
  to->home_role = HomeRole(from.home_role());
  to->program = from.program();
  if (!to->program.empty()) to->operation = Operation::kRedisRead;
  to->is_resp3 = from.resp3();
  to->quorums = decode_quorums(from.quorums());
  to->subkeys.assign(from.subkeys().begin(), from.subkeys().end());
  return decode_context(from.context(), &to->causal_context);
}

absl::Status decode_body(const pb::PeerMessage& message, KeyReadReply* to) {
  const pb::ReadReply& from = message.read_reply();
  to->op = from.op();
  to->error = decode_error(from);
  to->more = from.more();
  to->context = from.context();
  to->now_ms = from.now_ms();
  to->node = message.from_node();
  to->base = vector_from_pb(from.base());
  to->is_stale = from.stale();
  to->is_unverified = from.unverified();
  to->result = from.result();
  to->next = from.next();
  to->missing_owners.assign(from.missing_owners().begin(), from.missing_owners().end());
  to->required_bytes = from.required_bytes();
  to->loaded_bytes = from.loaded_bytes();
  to->replica = from_pb(from.replica());
  to->has_version_changed = from.moved();
  return decode_entries(from, &to->state);
}

absl::Status decode_body(const pb::PeerMessage& message, KeyList* to) {
  const pb::ListRequest& from = message.list();
  if (absl::Status origin = decode_origin(from.origin(), message, to); !origin.ok()) return origin;
  to->placement = placement_of(message);
  to->bucket = from.bucket_id();
  to->after = from.after();
  to->quorums = decode_quorums(from.quorums());
  to->limit = from.limit();
  to->now_ms = from.now_ms();
  to->home_role = HomeRole(from.home_role());
  to->partition_version = message.partition_version();
  return absl::OkStatus();
}

absl::Status decode_body(const pb::PeerMessage& message, KeyListReply* to) {
  const pb::ListReply& from = message.list_reply();
  to->op = from.op();
  to->error = decode_error(from);
  to->node = message.from_node();
  to->keys.assign(from.keys().begin(), from.keys().end());
  to->more = from.more();
  to->stopped_after = from.stopped_after();
  to->skipped_keys = from.skipped_keys();
  to->scanned_bytes = from.scanned_bytes();
  to->clock_hash = from.clock_hash();
  to->unsynced_owners.assign(from.unsynced_owners().begin(), from.unsynced_owners().end());
  return absl::OkStatus();
}

absl::Status decode_body(const pb::PeerMessage& message, KeyPush* to) {
  const pb::PushRequest& from = message.push_request();
  if (absl::Status origin = decode_origin(from.origin(), message, to); !origin.ok()) return origin;
  to->partition_version = message.partition_version();
  to->placement = placement_of(message);
  to->bucket = from.bucket_id();
  to->key = from.key();
  to->dot = from_pb(from.dot());
  if (to->dot.counter == 0) to->dot = {};
  for (const uint32_t target : from.targets()) to->targets.push_back(or_sender(target, message));
  to->subkeys.assign(from.subkeys().begin(), from.subkeys().end());
  return absl::OkStatus();
}

absl::Status decode_body(const pb::PeerMessage& message, KeyAck* to) {
  const pb::Ack& from = message.ack();
  to->op = from.op();
  to->node = message.from_node();
  to->source = or_sender(from.source(), message);
  to->is_rejected = from.rejected();
  to->is_conflict = from.conflict();
  to->is_unverified = from.unverified();
  return absl::OkStatus();
}

absl::Status decode_body(const pb::PeerMessage& message, KeyWake* to) {
  to->waiter = message.wake().waiter();
  return absl::OkStatus();
}

absl::Status decode_body(const pb::PeerMessage& message, HomeProbe* to) {
  const pb::HomeProbe& from = message.home_probe();
  *to = {message.from_node(), placement_of(message),       from.id(),
         from.home_epoch(),   from.for_quorum(),           message.partition_version(),
         from.wants_clock(),  clock_from_pb(from.clock()), from.required_ms(),
         from.bound_ms()};
  return absl::OkStatus();
}

absl::Status decode_body(const pb::PeerMessage& message, HomeStatus* to) {
  const pb::HomeStatus& from = message.home_status();
  *to = {message.from_node(), placement_of(message), from.id(), clock_from_pb(from.clock()),
         Hlc{from.hlc()}};
  if (from.has_ready_epoch()) to->ready_epoch = from.ready_epoch();
  to->is_for_quorum = from.for_quorum();
  to->is_confirmed = from.confirmed();
  to->bound_ms = from.bound_ms();
  return absl::OkStatus();
}

absl::Status decode_body(const pb::PeerMessage& message, Broadcast* to) {
  const pb::Broadcast& from = message.broadcast();
  *to = {.from = message.from_node(),
         .shard = uint16_t(from.shard()),
         .query = from.query(),
         .stream = from.stream(),
         .offset = from.offset(),
         .previous_age_us = from.previous_age_us(),
         .wants_ack = from.wants_ack(),
         .is_last = from.is_last(),
         .command = from.command()};
  return absl::OkStatus();
}

absl::Status decode_body(const pb::PeerMessage& message, BroadcastReply* to) {
  const pb::BroadcastReply& from = message.broadcast_reply();
  *to = {message.from_node(), from.query(),   from.stream(),   from.offset(),
         from.result(),       from.is_busy(), from.has_ended()};
  return absl::OkStatus();
}

template <typename M>
absl::StatusOr<Envelope> envelope_of(const pb::PeerMessage& message, ActorKind kind) {
  M body;
  if (absl::Status status = decode_body(message, &body); !status.ok()) return status;
  ActorId to{kind, uint16_t(message.shard()), {}};
  if (kind == ActorKind::kVnode) to = ActorId{kind, 0, placement_of(message)};
  return Envelope{to, std::move(body)};
}

}  // namespace

bool to_peer(const Message& message, const ActorId& to, pb::PeerMessage* out) {
  if (to.kind == ActorKind::kVnode) {
    out->set_partition(to.placement.partition);
    out->set_replication_n(to.placement.n);
  } else {
    out->set_shard(to.shard);
  }
  return std::visit(
      [&](const auto& body) {
        if constexpr (requires { encode_body(body, out); }) {
          encode_body(body, out);
          return true;
        } else {
          return false;
        }
      },
      message);
}

absl::StatusOr<Envelope> from_peer(const pb::PeerMessage& message) {
  switch (message.body_case()) {
    case Body::kMutate:
      return envelope_of<KeyMutation>(message, ActorKind::kVnode);
    case Body::kRead:
      return envelope_of<KeyRead>(message, ActorKind::kVnode);
    case Body::kList:
      return envelope_of<KeyList>(message, ActorKind::kVnode);
    case Body::kPushRequest:
      return envelope_of<KeyPush>(message, ActorKind::kVnode);
    case Body::kHomeProbe:
      return envelope_of<HomeProbe>(message, ActorKind::kVnode);
    case Body::kHomeStatus:
      return envelope_of<HomeStatus>(message, ActorKind::kVnode);
    case Body::kMutateReply:
      return envelope_of<KeyMutationReply>(message, ActorKind::kCoordinator);
    case Body::kReadReply:
      return envelope_of<KeyReadReply>(message, ActorKind::kCoordinator);
    case Body::kListReply:
      return envelope_of<KeyListReply>(message, ActorKind::kCoordinator);
    case Body::kAck:
      return envelope_of<KeyAck>(message, ActorKind::kCoordinator);
    case Body::kWake:
      return envelope_of<KeyWake>(message, ActorKind::kCoordinator);
    case Body::kBroadcast:
      return envelope_of<Broadcast>(message, ActorKind::kCoordinator);
    case Body::kBroadcastReply:
      return envelope_of<BroadcastReply>(message, ActorKind::kCoordinator);
    default:
      return malformed("PeerMessage.body: must be a message between a coordinator and a vnode");
  }
}

ActorKind peer_target(const pb::PeerMessage& message) {
  switch (message.body_case()) {
    case Body::kMutate:
    case Body::kRead:
    case Body::kList:
    case Body::kPushRequest:
    case Body::kHomeProbe:
    case Body::kHomeStatus:
      return ActorKind::kVnode;
    case Body::kClusterMessage:
      return ActorKind::kMembership;
    default:
      return is_between_vnodes(message) ? ActorKind::kVnode : ActorKind::kCoordinator;
  }
}

ShardRange destination_shards(const pb::PeerMessage& message, uint16_t shards) {
  if (message.has_digest()) return {0, shards};
  const ActorKind kind = peer_target(message);
  const uint32_t shard = kind == ActorKind::kVnode         ? message.partition() % shards
                         : kind == ActorKind::kCoordinator ? message.shard()
                                                           : 0;
  return shard < shards ? ShardRange{uint16_t(shard), uint16_t(shard + 1)} : ShardRange{};
}

bool is_between_vnodes(const pb::PeerMessage& message) {
  switch (message.body_case()) {
    case Body::kDelta:
    case Body::kGossip:
    case Body::kAnnouncement:
    case Body::kSnapshotPull:
    case Body::kSnapshotPart:
    case Body::kPush:
    case Body::kScrubRequest:
    case Body::kScrubResponse:
    case Body::kCompareRequest:
    case Body::kCompareResponse:
      return true;
    default:
      return false;
  }
}

}  // namespace vordb
