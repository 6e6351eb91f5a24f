// Lists the keys of a bucket in partition order, one page at a time (core/api/key_cursor.h).
//
// Each partition is read from one owner, with failover to the next, or with `all_replicas` from
// all reachable owners. In a multi-node cluster, several partitions are queried concurrently. The
// work per page is bounded, so a page that is not the last one may be short or even empty.
#include <algorithm>
#include <iterator>
#include <utility>

#include "core/api/key_cursor.h"
#include "core/coordinator/coordinator.h"
#include "core/env/coordinator_fault_points.h"
#include "core/env/coordinator_knobs.h"
#include "core/env/vnode_knobs.h"

namespace vordb::coordinator {

namespace {

constexpr uint32_t kDefaultPage = 1000;
constexpr uint32_t kMaxPage = 10000;
// With `all_replicas`, an owner that ignores this many requests counts as unreachable.
constexpr uint8_t kMaxAttempts = 2;

bool has_node(const std::vector<NodeNumber>& nodes, NodeNumber node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

// The order of the keys within a partition (core/storage/record_keys.h).
bool precedes_in_storage(const std::string& a, const std::string& b) {
  return a.size() != b.size() ? a.size() < b.size() : a < b;
}

// Each owner returns its first `limit` keys, or stops early. The first `limit` keys of their union
// therefore have no gaps before the earliest stop.
void add_keys(ListingPart& part, KeyListReply&& reply) {
  std::move(reply.keys.begin(), reply.keys.end(), std::back_inserter(part.keys));
  std::stable_sort(part.keys.begin(), part.keys.end(), precedes_in_storage);
  part.keys.erase(std::unique(part.keys.begin(), part.keys.end()), part.keys.end());
  if (part.keys.size() > part.limit) part.keys.resize(part.limit);
  part.skipped_keys = std::max(part.skipped_keys, reply.skipped_keys);
  if (!reply.stopped_after.empty() &&
      (part.stopped_after.empty() || precedes_in_storage(reply.stopped_after, part.stopped_after)))
    part.stopped_after = std::move(reply.stopped_after);
  while (!part.stopped_after.empty() && !part.keys.empty() &&
         precedes_in_storage(part.stopped_after, part.keys.back()))
    part.keys.pop_back();
}

}  // namespace

void Coordinator::list_keys(AdmittedRequest&& request, Turn& turn) {
  const Bucket* bucket = turn.configuration.bucket(std::string_view(request.bucket));
  if (!bucket) return handle_missing_bucket(request, turn);
  if (!check_type(request, *bucket, turn)) return;
  if (request.r > bucket->config.replication_n) {
    return reject(request, ErrorCode::kBadRequest, "r is too large: " + std::to_string(request.r),
                  "use a value from 1 to the bucket's replication_n", turn);
  }
  ListingState listing;
  std::string after;
  const std::string cursor = request.after.value_or("");  // a valid cursor is never empty
  if (!cursor.empty() && (!parse_key_cursor(cursor, &listing.next_partition, &after) ||
                          listing.next_partition >= turn.configuration.ring_size)) {
    return reject(request, ErrorCode::kBadRequest, "`after` is not a valid page cursor",
                  "pass the `next` value of the previous page unchanged", turn);
  }
  if (request.limit > kMaxPage) {
    return reject(request, ErrorCode::kBadRequest, "`limit` is too large",
                  "use a value from 1 to 10000", turn);
  }
  listing.bucket = bucket->id;
  listing.replication_n = bucket->config.replication_n;
  // SCAN has no option for this, so it follows the database's consistency level.
  listing.wants_all_replicas =
      request.all_replicas || (bucket->is_redis() && bucket->config.read_quorum > 1);
  listing.min_responses = request.r == 0 ? bucket->config.read_quorum : uint8_t(request.r);
  RequestState pending;
  pending.client = request.client;
  pending.locks = request.locks;
  pending.operation = request.operation;
  pending.deadline_us = turn.env.clock.monotonic_us() + timeout_us(Operation::kListKeys, turn);
  pending.limit = request.limit == 0 ? kDefaultPage : request.limit;
  pending.now_ms = hlc_.tick(turn.env.clock.now()).ms();
  pending.listing = Box<ListingState>(std::move(listing));
  request_next_parts(pending_ops_.insert(std::move(pending)), std::move(after), turn);
}

// Queries further partitions, up to the concurrency limit. `after` applies to the first of them.
void Coordinator::request_next_parts(OpId op, std::string after, Turn& turn) {
  const bool one_by_one = turn.configuration.members.size() == 1 ||
                          turn.env.buggify(CoordinatorFaultPoint::kListSequentially);
  const size_t parallelism = one_by_one ? 1 : turn.env.knobs.coordinator.list_parallelism;
  for (;;) {
    RequestState& pending = *pending_ops_.find(op);
    ListingState& listing = *pending.listing;
    // Each part may return a whole page from every owner, so these listings start with one part.
    if (listing.wants_all_replicas && listing.parts.size() >= listing.max_parts) return;
    if (listing.parts.size() >= parallelism ||
        listing.next_partition >= turn.configuration.ring_size)
      return;
    ListingPart part;
    part.listing = op;
    part.after = std::exchange(after, {});
    part.limit = pending.limit - uint32_t(listing.keys.size());
    RequestState child;
    child.operation = Operation::kListKeys;
    child.placement = {listing.replication_n, uint16_t(listing.next_partition++)};
    child.now_ms = pending.now_ms;
    child.part = Box<ListingPart>(std::move(part));
    const OpId child_op = pending_ops_.insert(std::move(child));
    pending_ops_.find(op)->listing->parts.push_back(child_op);
    request_part(child_op, turn);
  }
}

void Coordinator::request_part(OpId op, Turn& turn) {
  const RequestState& pending = *pending_ops_.find(op);
  ListingPart& part = *pending_ops_.find(op)->part;
  const ListingState& listing = *pending_ops_.find(part.listing)->listing;
  const OwnerSets sets = OwnerSets::of(turn.configuration, pending.placement);
  part.retry_us = turn.env.clock.monotonic_us();
  if (!turn.env.buggify(CoordinatorFaultPoint::kFailOverListEarly))
    part.retry_us += turn.env.knobs.coordinator.list_failover_us;
  KeyList list;
  list.op = op;
  list.shard = shard_;
  list.placement = pending.placement;
  list.bucket = listing.bucket;
  list.after = part.after;
  list.limit = part.limit;
  list.now_ms = pending.now_ms;
  if (listing.wants_all_replicas) {
    // An early retry would only add work for an owner that is slow.
    part.retry_us = turn.env.clock.monotonic_us() + timeout_us(Operation::kListKeys, turn) / 4;
    part.attempts += part.attempts <= kMaxAttempts;
    if (try_complete_part(op, turn)) return;
    for (const NodeNumber node : sets.nodes) {
      if ((sets.bit(node) & sets.owners & sets.members) != 0 && !has_node(part.responders, node))
        turn.outbox.push_back(to_owner(node, list, turn));
    }
    return;
  }
  const bool self_last = should_avoid_local(pending.placement, turn);
  NodeNumber to = choose_replica(sets, sets.owners, part.tried_owners, self_last, turn);
  if (to == 0) to = choose_replica(sets, sets.owners, part.tried_owners = 0, self_last, turn);
  if (to == 0) return;  // no owner is left: the listing will time out
  part.tried_owners |= sets.bit(to);
  turn.outbox.push_back(to_owner(to, std::move(list), turn));
}

void Coordinator::merge_part(KeyListReply&& reply, Turn& turn) {
  const RequestState& pending = *pending_ops_.find(reply.op);
  ListingPart& part = *pending_ops_.find(reply.op)->part;
  const NodeNumber node = reply.node == 0 ? turn.node : reply.node;
  if (OwnerSets::of(turn.configuration, pending.placement).bit(node) == 0 ||
      has_node(part.responders, node))
    return;
  const OpId op = reply.op;
  if (!reply.error) {
    part.responders.push_back(node);
    add_keys(part, std::move(reply));
  } else if (reply.error->code == ErrorCode::kBucketNotFound && node == turn.node) {
    return end_listing(part.listing, ClientReply::from_error(*std::move(reply.error)), turn);
  } else if (!has_node(part.failed_nodes, node)) {
    part.failed_nodes.push_back(node);
  }
  try_complete_part(op, turn);
}

// Completes a part of a listing on all replicas, unless it has to wait for a reachable owner.
bool Coordinator::try_complete_part(OpId op, Turn& turn) {
  const RequestState& pending = *pending_ops_.find(op);
  ListingPart& part = *pending_ops_.find(op)->part;
  ListingState& listing = *pending_ops_.find(part.listing)->listing;
  const OwnerSets sets = OwnerSets::of(turn.configuration, pending.placement);
  // A cluster with fewer members than R can still list the bucket.
  const size_t needed = std::clamp<size_t>(sets.max_quorum(), 1, listing.min_responses);
  if (part.responders.size() < needed) return false;
  std::vector<NodeNumber> missing;
  for (const NodeNumber node : sets.nodes) {
    if ((sets.bit(node) & sets.owners & sets.members) == 0 || has_node(part.responders, node) ||
        has_node(listing.missing_nodes, node))
      continue;
    if (part.attempts <= kMaxAttempts && !turn.peers.is_suspected(node) &&
        !has_node(part.failed_nodes, node))
      return false;
    missing.push_back(node);
  }
  listing.missing_nodes.insert(listing.missing_nodes.end(), missing.begin(), missing.end());
  ++listing.max_parts;
  part.is_done = true;
  collect_parts(part.listing, turn);
  return true;
}

void Coordinator::step(KeyListReply reply, Turn& turn) {
  RequestState* pending = pending_ops_.find(reply.op);
  if (!pending || !pending->part || pending->part->is_done) return;
  ListingPart& part = *pending->part;
  const OpId listing = part.listing;
  if (pending_ops_.find(listing)->listing->wants_all_replicas)
    return merge_part(std::move(reply), turn);
  if (reply.error) {
    const OwnerSets sets = OwnerSets::of(turn.configuration, pending->placement);
    const bool all_tried = choose_replica(sets, sets.owners, part.tried_owners, false, turn) == 0;
    if (!all_tried) return request_part(reply.op, turn);
    // An owner that is receiving a snapshot will be ready soon: tick() retries until the deadline.
    if (reply.error->code == ErrorCode::kNotReady) return;
    return end_listing(listing, ClientReply::from_error(*std::move(reply.error)), turn);
  }
  part.is_done = true;
  part.keys = std::move(reply.keys);
  part.stopped_after = std::move(reply.stopped_after);
  part.skipped_keys = reply.skipped_keys;
  collect_parts(listing, turn);
}

// Consumes the completed parts, in partition order.
void Coordinator::collect_parts(OpId op, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  ListingState& listing = *pending.listing;
  while (!listing.parts.empty() && pending_ops_.find(listing.parts.front())->part->is_done) {
    RequestState child = pending_ops_.take(listing.parts.front());
    listing.parts.erase(listing.parts.begin());
    for (std::string& key : child.part->keys) {
      if (listing.keys.size() == pending.limit) break;
      listing.key_bytes += key.size();
      listing.keys.push_back(std::move(key));
    }
    listing.skipped_keys += child.part->skipped_keys;
    const VnodeKnobs& limits = turn.env.knobs.vnode;
    const uint32_t partition = child.placement.partition;
    ClientReply page;
    if (listing.keys.size() == pending.limit) {
      page.next = make_key_cursor(partition, listing.keys.back());
    } else if (!child.part->stopped_after.empty()) {
      page.next = make_key_cursor(partition, child.part->stopped_after);
    } else if (partition + 1 < turn.configuration.ring_size &&
               (listing.skipped_keys >= limits.max_skipped_keys() ||
                listing.key_bytes >= limits.max_listed_bytes())) {
      page.next = make_key_cursor(partition + 1, {});
    } else {
      continue;
    }
    page.progress = uint16_t(1000U * partition / turn.configuration.ring_size);
    return end_listing(op, std::move(page), turn);
  }
  if (listing.parts.empty() && listing.next_partition >= turn.configuration.ring_size) {
    return end_listing(op, ClientReply{}, turn);
  }
  request_next_parts(op, {}, turn);
}

void Coordinator::end_listing(OpId op, ClientReply reply, Turn& turn) {
  ListingState& listing = *pending_ops_.find(op)->listing;
  for (const OpId part : listing.parts) pending_ops_.take(part);
  if (reply.kind != ClientReply::Kind::kError) {
    reply.kind = ClientReply::Kind::kKeys;
    reply.items = std::move(listing.keys);
    reply.bucket_id = listing.bucket;
    for (const NodeNumber node : listing.missing_nodes) {
      if (const Member* member = turn.configuration.member(node))
        reply.missing_replicas.push_back(member->node_id);
    }
  }
  finish(op, std::move(reply), turn);
}

}  // namespace vordb::coordinator
