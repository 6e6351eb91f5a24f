#include "core/coordinator/redis_reader.h"

#include <algorithm>
#include <utility>

#include "core/coordinator/key_requests.h"
#include "core/coordinator/reader.h"
#include "core/storage/causal_token.h"
#include "core/types/redis/commands/program.h"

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
  return is_recount(quorum.read) ? redis::Summary::recount(merged)
                                 : summary_of(largest_response(quorum));
}

// A responder that has sealed a generation (D9) reports a bound instead of its dots. The executor
// cannot match the bound before its own seal, which waits for all sites. Returns true if it has
// those dots nevertheless.
bool executor_has_sealed_dots(const QuorumState& quorum) {
  const auto executor =
      std::ranges::find(quorum.responses, quorum.sets.bit(quorum.mutator), &OwnerResponse::owner);
  if (executor == quorum.responses.end()) return false;
  for (const OwnerResponse& response : quorum.responses) {
    for (const auto& [replica, counter] : response.base.components()) {
      const bool is_sealed = quorum.merged_token.past.contains({replica, counter}) &&
                             !quorum.merged_token.past.clock().find(replica);
      if (is_sealed && executor->base.get(replica) < counter) return false;
    }
  }
  return true;
}

}  // namespace

bool RedisReader::try_cached_redis_read(const ClientRequest& request) {
  const Bucket* bucket = turn.configuration.bucket(std::string_view(request.bucket));
  const redis::Program program(request.value);
  if (!bucket || !bucket->is_redis() || !program.is_valid() ||
      program.has(redis::Command::kWrites) || !program.reads_only_header() || request.all_replicas)
    return false;
  const std::optional<CachedKey> found = KeyRequests(*this).find_cached(request, *bucket);
  if (!found) return false;
  ClientReply reply = redis::to_client_reply(
      program.run(*found->state, /*writer=*/nullptr, {found->now_ms, request.is_resp3}));
  reply.operation = request.operation;
  shared.responder.respond(request.client, {}, std::move(reply), turn);
  return true;
}

bool RedisReader::widen_redis_read(OpId op) {
  QuorumState& quorum = quorum_of(op);
  if (quorum.responses.size() < 2 || !quorum.may_read_whole_key || is_recount(quorum.read))
    return false;
  const redis::Summary largest = summary_of(largest_response(quorum));
  if (largest.rows.empty() || largest.total_members() > kMaxRecountedMembers) return false;
  const redis::Program program(quorum.mutation ? quorum.mutation->value
                                               : quorum.redis_read->commands);
  const redis::Type type = largest.rows.front().type;
  // No recount is needed if the key has one type, the commands depend only on the members that were
  // read, and all owners have the same instances.
  if (type == largest.rows.back().type && program.reads_only_members_of(type) &&
      std::all_of(quorum.responses.begin(), quorum.responses.end(), [&](const auto& response) {
        return summary_of(response).has_same_instances(largest);
      }))
    return false;
  // An unlimited scan of all members, which is_recount() recognizes.
  Selection{{}, MemberScan::kAllTypes, std::string(redis::kMembersBegin), UINT32_MAX}.apply_to(
      quorum.read);
  Reader(*this).restart_read(renew_id(op));
  return true;
}

void RedisReader::abandon_recount(OpId op) {
  QuorumState& quorum = quorum_of(op);
  quorum.may_read_whole_key = false;
  if (quorum.mutation) {
    Selection{redis::Program(quorum.mutation->value).select(/*page_begin=*/{}, /*seed=*/0).members}
        .apply_to(quorum.read);
  } else {
    const RedisRead& read = *quorum.redis_read;
    redis::Program(read.commands).select(read.page_begin, read.seed).apply_to(quorum.read);
  }
  Reader(*this).restart_read(renew_id(op));
}

void add_redis_summary(const QuorumState& quorum, MergedResponses& merged) {
  const OwnerResponse& largest = largest_response(quorum);
  // The samples of different owners cover different members, so they cannot be merged.
  if (quorum.read.scan == MemberScan::kSample && !summary_of(largest).rows.empty()) {
    merged = {largest.state, /*more=*/false, /*last_subkey=*/{}, /*entries=*/{}};
    return;
  }
  auto state = std::make_shared<KeyState>(*merged.state);
  merged_summary(quorum, *state).store_in(*state);
  merged.state = std::move(state);
}

void attach_read_result(QuorumState& quorum, const KeyState& merged) {
  KeyMutation& mutation = *quorum.mutation;
  CausalToken required = quorum.merged_token;
  // The bounds are dropped only after a rejection, because they also spare write-backs (H7).
  if (quorum.error && executor_has_sealed_dots(quorum))
    required.past = crdt::CausalPast(required.past.clock());
  mutation.causal_context = std::make_shared<const CausalToken>(std::move(required));
  mutation.digest_covers_all_members = is_recount(quorum.read);
  mutation.member_digest =
      redis::member_digest(merged_summary(quorum, merged), merged, quorum.read.subkeys,
                           mutation.digest_covers_all_members);
}

}  // namespace vordb::coordinator
