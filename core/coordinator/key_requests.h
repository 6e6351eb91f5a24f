// Validates and dispatches single-key requests. A cached read and a mutation that the local vnode
// can serve alone take a direct path. Any other request gets a QuorumState, which tracks its
// progress among the owners, and continues in Reader or Writer.
//
// A bucket or read is strict if W + R > N. A placement is a partition at one replication factor. A
// request's `w` or `r` of 0 selects the bucket's quorum. The node context records the writes that
// this node has shown to clients, which later mutations must supersede (D19).
// Rules C1 to C38 are in docs/internals/membership.md, and the D and I rules in replication.md.
#pragma once

#include <optional>

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class KeyRequests : Component {
 public:
  explicit KeyRequests(const Component& parent) : Component(parent) {}

  // Serves a read of a whole key from the cache, if the local vnode may serve it alone. Returns
  // false if the read must take the normal path.
  bool try_cached_read(const ClientRequest& request);
  // Looks up a key if the local vnode alone may serve it. On success, `now_ms` in the result is the
  // time at which expiry must be evaluated.
  std::optional<CachedKey> find_cached(const ClientRequest& request, const Bucket& bucket);
  // Returns the locks that order a request of any kind among those of its connection.
  LockRequest locks_for(const ClientRequest& request) const;
  // Starts a read or a mutation.
  void access_key(AdmittedRequest&& request);

 private:
  RequestState make_key_state(const AdmittedRequest& request, const Bucket& bucket,
                              PlacementId placement) const;
  void mutate(AdmittedRequest&& request, const Bucket& bucket);
  void read(AdmittedRequest&& request, const Bucket& bucket);
};

}  // namespace vordb::coordinator
