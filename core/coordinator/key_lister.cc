#include "core/coordinator/key_lister.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <utility>

#include "core/api/key_cursor.h"
#include "core/env/vnode_knobs.h"

namespace vordb::coordinator {

namespace {

constexpr uint32_t kDefaultPage = 1000;
constexpr uint32_t kMaxPage = 10000;
// With `all_replicas`, an owner that ignores this many requests counts as unreachable.
constexpr uint8_t kMaxAttempts = 2;

// The order of the keys within a partition: shorter ones first (core/storage/record_keys.h).
bool precedes_in_storage(const std::string& a, const std::string& b) {
  return a.size() != b.size() ? a.size() < b.size() : a < b;
}

// Merges one owner's keys into the part. Each owner returns its first `limit` keys, or stops early.
// The union may have gaps after `limit` keys or after the earliest stop, so it is cut off there.
void add_keys(ListingPart& part, KeyListReply&& reply) {
  if (reply.keys != part.keys) {
    std::move(reply.keys.begin(), reply.keys.end(), std::back_inserter(part.keys));
    if (!std::is_sorted(part.keys.begin(), part.keys.end(), precedes_in_storage))
      std::stable_sort(part.keys.begin(), part.keys.end(), precedes_in_storage);
    part.keys.erase(std::unique(part.keys.begin(), part.keys.end()), part.keys.end());
  }
  if (part.keys.size() > part.limit) part.keys.resize(part.limit);
  part.skipped_keys = std::max(part.skipped_keys, reply.skipped_keys);
  part.scanned_bytes = std::max(part.scanned_bytes, reply.scanned_bytes);
  if (!reply.stopped_after.empty() &&
      (part.stopped_after.empty() || precedes_in_storage(reply.stopped_after, part.stopped_after)))
    part.stopped_after = std::move(reply.stopped_after);
  while (!part.stopped_after.empty() && !part.keys.empty() &&
         precedes_in_storage(part.stopped_after, part.keys.back()))
    part.keys.pop_back();
}

// The work of the parts beyond the end of a page is wasted. A listing therefore starts with one
// part, and has no more in flight than its byte limit allows, judging by the last one. With
// `all_replicas`, it grows more slowly, because a part may return a whole page per owner.
void adjust_parallelism(ListingState& listing, uint64_t part_bytes, const VnodeKnobs& limits) {
  const uint64_t grown = listing.wants_all_replicas ? listing.max_parts + 1 : 4 * listing.max_parts;
  const uint64_t left =
      limits.max_scanned_bytes() - std::min(limits.max_scanned_bytes(), listing.scanned_bytes);
  listing.max_parts =
      uint32_t(std::clamp<uint64_t>(left / std::max<uint64_t>(part_bytes, 1), 1, grown));
}

// A listing reads only the replicas of this site (data center). Members of other sites count as
// missing if their writes may not have arrived here.
void add_other_sites(ListingState& listing, const std::vector<NodeNumber>& unsynced_owners,
                     const Turn& turn) {
  if (turn.site.is_only_site) return;
  for (const Member& member : turn.configuration.members) {
    if (member.status != MemberStatus::kRemoved &&
        turn.configuration.site_of(member.node) != turn.site.id &&
        (contains(unsynced_owners, member.node) || turn.peers.is_suspected(member.node)) &&
        !contains(listing.missing_nodes, member.node))
      listing.missing_nodes.push_back(member.node);
  }
}

}  // namespace

void KeyLister::list_keys(AdmittedRequest&& request) {
  const Bucket* bucket = named_bucket(request, turn.configuration);
  if (std::optional<ClientError> error = check_bucket(bucket, request.bucket, turn))
    return reject(request, *std::move(error));
  if (std::optional<ClientError> error = check_type(request, *bucket))
    return reject(request, *std::move(error));
  if (request.r > bucket->config.replication_n) {
    return reject(request,
                  rejected(ErrorCode::kBadRequest, "r is too large: " + std::to_string(request.r),
                           "use a value from 1 to the bucket's replication_n"));
  }
  ListingState listing;
  std::string after;
  const std::string cursor = request.after.value_or("");  // a valid cursor is never empty
  if (!cursor.empty() && (!parse_key_cursor(cursor, &listing.next_partition, &after) ||
                          listing.next_partition >= turn.configuration.ring_size)) {
    return reject(request, rejected(ErrorCode::kBadRequest, "`after` is not a valid page cursor",
                                    "pass the `next` value of the previous page unchanged"));
  }
  if (request.limit > kMaxPage) {
    return reject(request, rejected(ErrorCode::kBadRequest, "`limit` is too large",
                                    "use a value from 1 to " + std::to_string(kMaxPage)));
  }
  listing.bucket = bucket->id;
  listing.replication_n = bucket->config.replication_n;
  listing.wants_all_replicas = request.all_replicas;
  listing.needs_home = needs_home(request);
  if (!request.all_replicas) listing.quorums = owner_quorums(*bucket, request.r);
  listing.min_responses = read_quorum(*bucket, request.r);
  listing.limit = request.limit == 0 ? kDefaultPage : request.limit;
  RequestState pending = make_pending(request);
  pending.now_ms = shared.hlc.tick(turn.env.clock.now()).ms();
  pending.listing = Box<ListingState>(std::move(listing));
  request_next_parts(shared.requests.insert(std::move(pending)), std::move(after));
}

// Queries further partitions, up to the concurrency limit. `after` applies to the first of them.
void KeyLister::request_next_parts(OpId op, std::string after) {
  const bool one_by_one = turn.configuration.members.size() == 1 ||
                          turn.env.buggify(CoordinatorFaultPoint::kListSequentially);
  const size_t parallelism = one_by_one ? 1 : turn.env.knobs.coordinator.list_parallelism;
  for (;;) {
    RequestState& pending = state_of(op);
    ListingState& listing = *pending.listing;
    if (listing.parts.size() >= std::min<size_t>(parallelism, listing.max_parts) ||
        listing.next_partition >= turn.configuration.ring_size)
      return;
    ListingPart part;
    part.listing = op;
    part.after = std::exchange(after, {});
    part.limit = listing.limit - uint32_t(listing.keys.size());
    if (listing.needs_home) part.home = HomeRoute::required();
    RequestState child;
    child.operation = Operation::kListKeys;
    child.placement = {listing.replication_n, uint16_t(listing.next_partition++)};
    child.now_ms = pending.now_ms;
    child.part = Box<ListingPart>(std::move(part));
    const OpId child_op = shared.requests.insert(std::move(child));
    state_of(op).listing->parts.push_back(child_op);
    request_part(child_op);
  }
}

void KeyLister::request_part(OpId op) {
  const RequestState& pending = state_of(op);
  ListingPart& part = *state_of(op).part;
  const ListingState& listing = *state_of(part.listing).listing;
  const OwnerSets sets = OwnerSets::of(turn.configuration, pending.placement, turn.site.id);
  part.retry_us = turn.env.clock.monotonic_us();
  if (!turn.env.buggify(CoordinatorFaultPoint::kFailOverListEarly))
    part.retry_us += turn.env.knobs.coordinator.list_failover_us;
  KeyList list;
  list.op = op;
  list.shard = shared.shard;
  list.placement = pending.placement;
  list.bucket = listing.bucket;
  list.after = part.after;
  list.limit = part.limit;
  list.now_ms = pending.now_ms;
  list.quorums = listing.quorums;
  if (listing.wants_all_replicas) return request_at_replicas(op, sets, std::move(list));
  if (listing.needs_home) return request_at_home(op, sets, std::move(list));
  const bool self_last = should_avoid_local(pending.placement);
  NodeNumber to = choose_replica(sets, sets.owners, part.tried_owners, self_last, turn);
  if (to == 0) {  // every owner has been tried: start over
    part.tried_owners = 0;
    to = choose_replica(sets, sets.owners, part.tried_owners, self_last, turn);
  }
  if (to == 0) return;  // all owners were removed: retry until the listing times out
  part.tried_owners |= sets.bit(to);
  turn.outbox.push_back(to_owner(to, std::move(list), turn));
}

void KeyLister::request_at_home(OpId op, const OwnerSets& sets, KeyList&& list) {
  ListingPart& part = *state_of(op).part;
  // The recorded rejections refer to positions in the owner list, so new owners invalidate them.
  if (std::exchange(state_of(op).partition_version, sets.partition_version) !=
      sets.partition_version)
    part.home.reset();
  // Near the deadline, give up on a silent home, so that another owner can still respond.
  if (turn.env.clock.monotonic_us() >= state_of(part.listing).fallback_us(turn))
    part.home.abandon_executor(sets, turn);
  const NodeNumber to = part.home.choose(sets, list.placement, list.bucket, turn);
  list.home_role = part.home.role();
  list.partition_version = sets.partition_version;
  if (to != 0) turn.outbox.push_back(to_owner(to, std::move(list), turn));
}

// With `all_replicas`, queries the owners that have not responded, unless the part can complete.
void KeyLister::request_at_replicas(OpId op, const OwnerSets& sets, KeyList&& list) {
  ListingPart& part = *state_of(op).part;
  // An early retry would only add work for an owner that is slow.
  part.retry_us = turn.env.clock.monotonic_us() + timeout_us(Operation::kListKeys, turn) / 4;
  if (part.attempts <= kMaxAttempts) ++part.attempts;  // saturates, to avoid an overflow
  if (try_complete_part(op)) return;
  for (const NodeNumber node : sets.nodes) {
    if ((sets.bit(node) & sets.owners & sets.members) == 0 || contains(part.responders, node))
      continue;
    turn.outbox.push_back(to_owner(node, list, turn));
  }
}

// Adds one owner's response to a part of a listing on all replicas.
void KeyLister::merge_replica_reply(KeyListReply&& reply) {
  const RequestState& pending = state_of(reply.op);
  ListingPart& part = *state_of(reply.op).part;
  const NodeNumber node = node_or_self(reply.node, turn);
  // Ignore former owners and duplicates.
  if (OwnerSets::of(turn.configuration, pending.placement, turn.site.id).bit(node) == 0 ||
      contains(part.responders, node))
    return;
  const OpId op = reply.op;
  ListingState& listing = *state_of(part.listing).listing;
  if (!reply.error) {
    if (std::exchange(part.clock_hash, reply.clock_hash) != reply.clock_hash &&
        !part.responders.empty())
      listing.replicas_agree = false;
    part.responders.push_back(node);
    add_other_sites(listing, reply.unsynced_owners, turn);
    add_keys(part, std::move(reply));
  } else if (reply.error->code == ErrorCode::kBucketNotFound) {
    // The bucket has been deleted, so no other reply can help.
    return end_listing(part.listing, ClientReply::from_error(*std::move(reply.error)));
  } else if (!contains(part.failed_nodes, node)) {
    part.failed_nodes.push_back(node);
  }
  try_complete_part(op);
}

// With `all_replicas`, completes a part once a read quorum and all reachable owners have responded.
bool KeyLister::try_complete_part(OpId op) {
  const RequestState& pending = state_of(op);
  ListingPart& part = *state_of(op).part;
  ListingState& listing = *state_of(part.listing).listing;
  const OwnerSets sets = OwnerSets::of(turn.configuration, pending.placement, turn.site.id);
  // A cluster with fewer members than R can still list the bucket.
  const size_t needed = std::clamp<size_t>(
      sets.max_quorum(), 1, listing.min_responses.of(size_t(std::popcount(sets.owners))));
  if (part.responders.size() < needed) return false;
  std::vector<NodeNumber> missing;
  for (const NodeNumber node : sets.nodes) {
    if ((sets.bit(node) & sets.owners & sets.members) == 0 || contains(part.responders, node) ||
        contains(listing.missing_nodes, node))
      continue;
    if (part.attempts <= kMaxAttempts && !turn.peers.is_suspected(node) &&
        !contains(part.failed_nodes, node))
      return false;
    missing.push_back(node);
  }
  listing.missing_nodes.insert(listing.missing_nodes.end(), missing.begin(), missing.end());
  part.is_done = true;
  collect_parts(part.listing);
  return true;
}

void KeyLister::handle_list_reply(KeyListReply reply) {
  RequestState* pending = shared.requests.find(reply.op);
  if (!pending || !pending->part || pending->part->is_done) return;  // a late or duplicate reply
  ListingPart& part = *pending->part;
  const OpId listing = part.listing;
  if (state_of(listing).listing->wants_all_replicas) return merge_replica_reply(std::move(reply));
  if (reply.error && part.home.is_required()) {
    const OwnerSets sets = OwnerSets::of(turn.configuration, pending->placement, turn.site.id);
    const bool tries_other =
        part.home.record_rejection(sets, node_or_self(reply.node, turn), *reply.error);
    if (reply.error->code == ErrorCode::kBucketNotFound || part.home.have_all_failed(sets))
      return end_listing(listing, ClientReply::from_error(*std::move(reply.error)));
    part.retry_us = 0;  // retry at the next tick, unless another owner is tried now
    if (tries_other) request_part(reply.op);
    return;
  }
  if (reply.error) {
    const OwnerSets sets = OwnerSets::of(turn.configuration, pending->placement, turn.site.id);
    const bool all_tried =
        choose_replica(sets, sets.owners, part.tried_owners, /*self_last=*/false, turn) == 0;
    if (!all_tried) return request_part(reply.op);
    // kNotReady is usually temporary, as during a snapshot: the part is retried until the deadline.
    if (reply.error->code == ErrorCode::kNotReady) return;
    return end_listing(listing, ClientReply::from_error(*std::move(reply.error)));
  }
  part.is_done = true;
  part.keys = std::move(reply.keys);
  part.stopped_after = std::move(reply.stopped_after);
  part.skipped_keys = reply.skipped_keys;
  part.scanned_bytes = reply.scanned_bytes;
  collect_parts(listing);
}

// Consumes the completed parts, in partition order. The page ends when it is full, when an owner
// has stopped early, or when the listing has reached its own work limits.
void KeyLister::collect_parts(OpId op) {
  ListingState& listing = *state_of(op).listing;
  while (!listing.parts.empty() && shared.requests.find(listing.parts.front())->part->is_done) {
    RequestState child = shared.requests.take(listing.parts.front());
    listing.parts.erase(listing.parts.begin());
    for (std::string& key : child.part->keys) {
      if (listing.keys.size() == listing.limit) break;
      listing.key_bytes += key.size();
      listing.keys.push_back(std::move(key));
    }
    listing.skipped_keys += child.part->skipped_keys;
    listing.scanned_bytes += child.part->scanned_bytes;
    const VnodeKnobs& limits = turn.env.knobs.vnode;
    adjust_parallelism(listing, child.part->scanned_bytes, limits);
    const uint32_t partition = child.placement.partition;
    ClientReply page;
    if (listing.keys.size() == listing.limit) {
      page.next = make_key_cursor(partition, listing.keys.back());
    } else if (!child.part->stopped_after.empty()) {
      page.next = make_key_cursor(partition, child.part->stopped_after);
    } else if (partition + 1 < turn.configuration.ring_size &&
               (listing.skipped_keys >= limits.max_skipped_keys() ||
                listing.key_bytes >= limits.max_listed_bytes() ||
                listing.scanned_bytes >= limits.max_scanned_bytes())) {
      page.next = make_key_cursor(partition + 1, {});
    } else {
      continue;
    }
    page.progress = uint16_t(1000U * partition / turn.configuration.ring_size);  // per mille
    return end_listing(op, std::move(page));
  }
  if (listing.parts.empty() && listing.next_partition >= turn.configuration.ring_size) {
    return end_listing(op, ClientReply{});
  }
  request_next_parts(op, {});
}

void KeyLister::end_listing(OpId op, ClientReply reply) {
  ListingState& listing = *state_of(op).listing;
  for (const OpId part : listing.parts) shared.requests.take(part);
  // A flush replaces a Redis bucket with an empty one, so a client's scan ends normally. A backup
  // (`all_replicas`) gets the error, because it would be incomplete.
  if (reply.kind == ClientReply::Kind::kError && reply.error.code == ErrorCode::kBucketNotFound &&
      is_redis(state_of(op).operation) && !listing.wants_all_replicas)
    reply = {};
  if (reply.kind != ClientReply::Kind::kError) {
    reply.kind = ClientReply::Kind::kKeys;
    reply.items = std::move(listing.keys);
    reply.bucket_id = listing.bucket;
    reply.replicas_agree =
        listing.wants_all_replicas && listing.replicas_agree && listing.missing_nodes.empty();
    for (const NodeNumber node : listing.missing_nodes) {
      if (const Member* member = turn.configuration.member(node))
        reply.missing_replicas.push_back(member->node_id);
    }
  }
  finish(op, std::move(reply));
}

}  // namespace vordb::coordinator
