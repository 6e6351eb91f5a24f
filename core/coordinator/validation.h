// The checks that a request must pass before it is sent to any replica. Each check_ function
// returns the error for the client, or nullopt if the request may proceed. A causal token
// (`context`) is the signed record of the writes that a client has seen, which it may send with a
// request.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/api/client_api.h"
#include "core/coordinator/state/owner_sets.h"
#include "core/coordinator/state/turn.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

ClientError bucket_not_found(std::string_view name);
// Returns an error if `bucket` is null, or is an unopened Redis database whose creation this node
// may have missed. Databases 0 to 15 have reserved IDs, and are *unopened* until their first write
// or an operator creates them (H9).
std::optional<ClientError> check_bucket(const Bucket* bucket, std::string_view name,
                                        const Turn& turn);

// Returns the name of the bucket that any kind of request names: create_bucket has it in `config`,
// and the others in `bucket`. It is empty if the request names none, or uses a default bucket.
std::string_view target_bucket_name(const ClientRequest& request);

// Whether the user's grants allow the request (C31).
bool is_granted(const ClientRequest& request, const Configuration& configuration);
// Like is_granted(), but costs only one comparison when authentication is disabled.
inline bool is_allowed(const ClientRequest& request, const Turn& turn) {
  return request.user == kAdminUser || is_granted(request, turn.configuration);
}
// Returns the error for a request that is not allowed.
ClientError permission_error(const ClientRequest& request, const Configuration& configuration);

// Checks that the node's state and clock allow the operation.
std::optional<ClientError> check_ready(Operation operation, const Turn& turn);
// Checks that the bucket's type supports the operation.
std::optional<ClientError> check_type(const ClientRequest& request, const Bucket& bucket);
// Checks the key, the bucket's type and the operation's arguments.
std::optional<ClientError> check_key_request(const ClientRequest& request, const Bucket& bucket);
// Checks that the request's `w` or `r` is at most N and passes check_replica_count(). A value of 0
// stands for the bucket's quorum.
std::optional<ClientError> check_quorum(const ClientRequest& request, const Bucket& bucket,
                                        PlacementId placement, const Turn& turn);
// Checks that this site can have `needed` replicas, because quorums are never lowered. With enough
// members but too few owners, the check passes, and the request waits for a move that adds them.
std::optional<ClientError> check_replica_count(Quorum quorum, const OwnerSets& sets,
                                               const Turn& turn);
// Checks the size of the elements, the expiration time, the causal token and the quorum of a
// mutation. `mutation.placement` and `mutation.causal_context` must already be set.
std::optional<ClientError> check_mutation(const ClientRequest& request, const Bucket& bucket,
                                          const KeyMutation& mutation, const Turn& turn);
// Verifies the request's causal token, if it has one, and stores it in `causal_context`.
std::optional<ClientError> parse_context(const ClientRequest& request, const Turn& turn,
                                         std::shared_ptr<const CausalToken>* causal_context);

}  // namespace vordb::coordinator
