// Reads of Redis keys. The owners return entries, as for the other types, and the coordinator runs
// the commands on them.
//
// Entries from several owners are merged, but summaries cannot be. If the result may depend on
// members that were not read, the read is therefore repeated for the whole key, and the summary is
// recounted. For a key above kMaxRecountedMembers or kMaxRecountedBytes, the largest of the
// summaries is used instead.
#include <algorithm>
#include <utility>

#include "core/api/redis_database.h"
#include "core/coordinator/coordinator.h"
#include "core/types/redis/commands/program.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

namespace {

constexpr uint64_t kMaxRecountedMembers = 1000;

redis::Summary summary_of(const OwnerResponse& response) {
  return response.state ? redis::Summary::stored_in(*response.state) : redis::Summary{};
}

const OwnerResponse& largest_response(const QuorumState& quorum) {
  return *std::max_element(quorum.responses.begin(), quorum.responses.end(),
                           [](const OwnerResponse& a, const OwnerResponse& b) {
                             return summary_of(a).total_members() < summary_of(b).total_members();
                           });
}

redis::Summary merged_summary(const QuorumState& quorum, const KeyState& merged) {
  return redis::is_recount(quorum.read) ? redis::Summary::recount(merged)
                                        : summary_of(largest_response(quorum));
}

ClientReply to_client_reply(std::optional<std::string> result) {
  if (!result) return ClientReply::from_error(redis::too_large_error());
  ClientReply reply;
  reply.kind = ClientReply::Kind::kValue;
  reply.value = *std::move(result);
  return reply;
}

}  // namespace

bool Coordinator::try_cached_redis_read(const ClientRequest& request, Turn& turn) {
  const Bucket* bucket = turn.configuration.bucket(std::string_view(request.bucket));
  const redis::Program program(request.value);
  if (!bucket || !bucket->is_redis() || !program.is_valid() ||
      program.has(redis::Command::kWrites) || !program.reads_only_header() || request.all_replicas)
    return false;
  const std::optional<CachedKey> found = find_cached(request, *bucket, turn);
  if (!found) return false;
  ClientReply reply =
      to_client_reply(program.run(*found->state, nullptr, {found->now_ms, request.is_resp3}));
  reply.operation = request.operation;
  respond(request.client, {}, std::move(reply), turn);
  return true;
}

// Only a write creates a numbered database, and until then it reads as empty. A node that cannot
// reach a majority may have missed the creation.
void Coordinator::handle_missing_bucket(const AdmittedRequest& request, Turn& turn) {
  const redis::Program program(request.value);
  const bool is_read = request.operation == Operation::kRedisScan ||
                       (request.operation == Operation::kRedisRead && program.is_valid() &&
                        !program.has(redis::Command::kWrites));
  if (!is_read || redis::database_number(request.bucket) < 0) {
    return reject(request, ErrorCode::kBucketNotFound, "bucket not found",
                  "create the bucket first, or check its name", turn);
  }
  if (2 * turn.peers.suspected_nodes.size() >= remaining_members(turn.configuration).size()) {
    return reject(request, ErrorCode::kUnavailable,
                  "the database is unknown to this node, which cannot reach a majority",
                  "retry on another node", turn);
  }
  ClientReply reply;
  if (request.operation == Operation::kRedisRead)
    reply = to_client_reply(program.run({}, nullptr, {0, request.is_resp3}));
  reply.operation = request.operation;
  respond(request.client, request.locks, std::move(reply), turn);
}

void Coordinator::plan_redis_read(AdmittedRequest& request, QuorumState& quorum, Turn& turn) {
  quorum.redis_read = Box<RedisRead>(
      {std::move(request.value), request.is_resp3, 0, request.after.value_or(std::string())});
  RedisRead& read = *quorum.redis_read;
  const redis::Program program(read.commands);
  read.seed = program.draw_seed(turn.env.random);
  program.select(read.page_begin, read.seed).apply_to(quorum.read);
}

bool Coordinator::widen_redis_read(OpId op, Turn& turn) {
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  if (quorum.responses.size() < 2 || !quorum.may_read_whole_key || redis::is_recount(quorum.read))
    return false;
  const redis::Summary largest = summary_of(largest_response(quorum));
  if (largest.rows.empty() || largest.total_members() > kMaxRecountedMembers) return false;
  const redis::Program program(quorum.mutation ? quorum.mutation->value
                                               : quorum.redis_read->commands);
  const redis::Type type = largest.rows.front().type;
  if (type == largest.rows.back().type && program.reads_only_members_of(type) &&
      std::all_of(quorum.responses.begin(), quorum.responses.end(), [&](const auto& response) {
        return summary_of(response).has_same_instances(largest);
      }))
    return false;
  redis::Selection{{}, MemberScan::kAllTypes, std::string(redis::kMembersBegin), UINT32_MAX}
      .apply_to(quorum.read);
  restart_read(renew_id(op), turn);
  return true;
}

void Coordinator::abandon_recount(OpId op, Turn& turn) {
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  quorum.may_read_whole_key = false;
  if (quorum.mutation) {
    redis::Selection{redis::Program(quorum.mutation->value).select({}, 0).members}.apply_to(
        quorum.read);
  } else {
    const RedisRead& read = *quorum.redis_read;
    redis::Program(read.commands).select(read.page_begin, read.seed).apply_to(quorum.read);
  }
  restart_read(renew_id(op), turn);
}

void Coordinator::add_redis_summary(const QuorumState& quorum, MergedResponses& merged) {
  const OwnerResponse& largest = largest_response(quorum);
  // The samples of different owners cover different members, so they cannot be merged.
  if (quorum.read.scan == MemberScan::kSample && !summary_of(largest).rows.empty()) {
    merged = {largest.state, false, {}, {}};
    return;
  }
  auto state = std::make_shared<KeyState>(*merged.state);
  merged_summary(quorum, *state).store_in(*state);
  merged.state = std::move(state);
}

void Coordinator::attach_read_result(QuorumState& quorum, const KeyState& merged) {
  KeyMutation& mutation = *quorum.mutation;
  mutation.causal_context = std::make_shared<const CausalToken>(quorum.merged_token);
  mutation.digest_covers_all_members = redis::is_recount(quorum.read);
  mutation.member_digest =
      redis::member_digest(merged_summary(quorum, merged), merged, quorum.read.subkeys,
                           mutation.digest_covers_all_members);
}

ClientReply Coordinator::redis_reply(const RequestState& pending, const KeyState& state, bool more,
                                     std::string_view last) {
  const RedisRead& read = *pending.quorum->redis_read;
  const redis::Program program(read.commands);
  if (more && program.is_transaction()) return to_client_reply(std::nullopt);
  // merge_responses() has already extended `last` to the end of its position.
  std::string page_end;
  if (more) page_end = last.size() < crdt::kMemberPrefixBytes ? last : redis::position_end(last);
  if (redis::position_of(page_end) == 0) page_end.clear();
  ClientReply reply = to_client_reply(program.run(
      state, nullptr, {pending.now_ms, read.is_resp3, read.seed, read.page_begin, page_end}));
  if (!page_end.empty() && redis::KeyView(state, pending.now_ms).exists())
    reply.next = std::move(page_end);
  // `vordb-cli dump` identifies the cluster by the signature of a context.
  if (pending.quorum->wants_all_replicas)
    reply.context = encode_token(CausalToken{pending.placement, {}, {}});
  return reply;
}

}  // namespace vordb::coordinator
