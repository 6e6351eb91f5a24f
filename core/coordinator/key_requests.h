// Checks a request for one key against its bucket, and passes it to Reader or Writer. A read that
// this shard's cache can serve for the local vnode (this node's replica) completes here.
//
// A bucket is strict if W + R > N. A placement is a partition at one replication factor. A
// request's `r` of 0 selects the bucket's quorum. Redis commands are sent as a *program*, which
// only one owner, the placement's *home*, may normally execute. The *native* types are all others.
#pragma once

#include <optional>

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class KeyRequests : Component {
 public:
  explicit KeyRequests(const Component& parent) : Component(parent) {}

  // Responds from the cache if `request` reads a whole key and the local vnode may serve it alone.
  // Returns false for any other request, which must take the normal path (admission, then locks).
  bool try_cached_read(const ClientRequest& request);
  // Returns the locks that order a request of any kind among those of its connection.
  LockRequest locks_for(const ClientRequest& request) const;
  // Starts a read or a mutation, or rejects it if it is invalid or its bucket is unusable.
  void access_key(AdmittedRequest&& request);

 private:
  // Looks up a key if the local vnode alone may serve it. On success, `now_ms` in the result is the
  // time at which expiry must be evaluated. May advance the HLC. `needs_members`: the read needs
  // more than the key's header.
  std::optional<CachedKey> find_cached(const ClientRequest& request, const Bucket& bucket,
                                       bool needs_members);
};

}  // namespace vordb::coordinator
