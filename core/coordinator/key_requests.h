// Validates and dispatches single-key requests. A request that a local vnode can serve alone is
// sent to it directly. Any other request gets a QuorumState and involves other replicas.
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
