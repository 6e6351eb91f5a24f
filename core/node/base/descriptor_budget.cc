#include "core/node/base/descriptor_budget.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vordb {
namespace {

// The store gets more than kStoreFilesShare only from descriptors that no connection can use.
constexpr uint64_t kMaxStoreFiles = 65536;
constexpr uint64_t kStoreFilesShare = 512;
constexpr uint64_t kMinStoreFiles = 48;
constexpr uint64_t kMaxPeers = 256;
// The minimum number of connections for a usable node.
constexpr uint64_t kMinConnections = 32;

// Descriptors set aside for the standard streams, listeners, the lock file, logs, manifests, flush
// and compaction files, outbound peer connections, and accepted sockets not yet passed to a shard.
// The per-shard term covers the event loop and rounding.
uint64_t reserved_descriptors(uint16_t shards) { return 112 + 16 * uint64_t{shards}; }

// Adds the sockets in lingering close (core/node/connection/lingering_closer.h). HTTP uses half of
// them as its reserve for health checks.
uint64_t with_lingering(uint64_t connections) { return connections + (connections + 7) / 8; }

}  // namespace

absl::StatusOr<DescriptorBudget> allocate_descriptors(const DescriptorRequest& request) {
  const uint64_t reserved = reserved_descriptors(request.shards);
  const uint64_t min_limit = reserved + kMinStoreFiles + with_lingering(kMinConnections);
  // The binary and Redis protocols divide one share in proportion to their requests.
  const uint64_t tcp_wanted = uint64_t{request.tcp_connections} + request.redis_connections;
  const uint64_t clients = tcp_wanted + request.http_connections;
  DescriptorBudget shares;
  shares.limit = request.limit;
  shares.recommended_limit = reserved + kStoreFilesShare + with_lingering(kMaxPeers + clients);
  if (request.limit < min_limit) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the open file limit is ", request.limit, ", but a node with ", request.shards,
        " shards needs at least ", min_limit, ", and ", shares.recommended_limit,
        " for all configured connections; raise it with ulimit -n or systemd's LimitNOFILE="));
  }
  const uint64_t available = request.limit - reserved;
  const uint64_t store = std::clamp(available / 3, kMinStoreFiles, kStoreFilesShare);
  const uint64_t connections = (available - store) * 8 / 9;
  const uint64_t peers = std::min(connections / 4, kMaxPeers);
  // Each protocol gets its requested number, up to half plus whatever the other leaves unused.
  const uint64_t half = (connections - peers) / 2;
  const uint64_t tcp_guaranteed = std::min(tcp_wanted, half);
  const uint64_t http =
      std::min<uint64_t>(request.http_connections, connections - peers - tcp_guaranteed);
  const uint64_t tcp = std::min(tcp_wanted, connections - peers - http);
  const uint64_t surplus = request.limit - std::min(request.limit, shares.recommended_limit);
  shares.store_files = uint32_t(std::min(store + surplus, kMaxStoreFiles));
  shares.peer_connections = uint32_t(peers);
  shares.redis_connections =
      uint32_t(tcp * request.redis_connections / std::max<uint64_t>(tcp_wanted, 1));
  shares.tcp_connections = uint32_t(tcp) - shares.redis_connections;
  shares.http_connections = uint32_t(http);
  shares.has_reduced_connections = (tcp < tcp_wanted || http < request.http_connections);
  return shares;
}

}  // namespace vordb
