#include "server/common/settings.h"

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <charconv>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/closest_name.h"

namespace vordb::server {
namespace {

constexpr uint64_t kDayMs = 24ull * 3600 * 1000;
constexpr uint64_t kHundredYearsSeconds = 3153600000;
constexpr uint64_t kTebibyteMb = 1ull << 20;

using S = Settings;

const Setting kTable[] = {
    {.name = "node_id",
     .group = "Identity",
     .member = &S::node_id,
     .default_text = "the name stored in data_dir, or else the host name",
     .description = "Name of this node in the cluster: 1 to 64 letters, digits, `.`, `_` or `-`."},
    {.name = "host",
     .group = "Identity",
     .member = &S::host,
     .description = "Host name or IP address that all ports listen on; `0.0.0.0` or `::` means "
                    "all interfaces."},
    {.name = "advertise",
     .group = "Identity",
     .member = &S::advertise,
     .default_text = "host",
     .description =
         "Host name or IP address, without a port, that other nodes use to reach this node. "
         "Required if `host` is `0.0.0.0` or `::`."},
    {.name = "http_port",
     .group = "Identity",
     .member = &S::http_port,
     .min = 1,
     .max = 65535,
     .description = "Port for the HTTP API, metrics and admin endpoints."},
    {.name = "tcp_port",
     .group = "Identity",
     .member = &S::tcp_port,
     .min = 1,
     .max = 65535,
     .description = "Port for the binary client protocol."},
    {.name = "cluster_port",
     .group = "Identity",
     .member = &S::cluster_port,
     .min = 1,
     .max = 65535,
     .default_text = "tcp_port + 2000",
     .description = "Port for connections from other nodes."},
    {.name = "redis_port",
     .group = "Identity",
     .member = &S::redis_port,
     .min = 0,
     .max = 65535,
     .is_number_or_auto = true,
     .description = "Port for the Redis protocol; 0 disables it. `auto` takes the first free port "
                    "from 6379 to 6399, if there is one."},
    {.name = "data_dir",
     .group = "Identity",
     .member = &S::data_dir,
     .description =
         "Path to the data directory, which is created if missing. `{node_id}` expands to "
         "the node name."},
    {.name = "site",
     .group = "Identity",
     .member = &S::site,
     .description =
         "Region of this node. Each site stores all data and has its own replicas and quorums, "
         "so requests never wait for another site. It cannot be changed later."},
    {.name = "zone",
     .group = "Identity",
     .member = &S::zone,
     .description =
         "Rack or data center within the site. Replicas of a key are placed in different zones "
         "if there are enough zones."},
    {.name = "seed_nodes",
     .group = "Identity",
     .member = &S::seed_nodes,
     .description = "Nodes to contact for joining a cluster at first startup, each `host:port` or "
                    "`name@host[:port]` with the cluster port. Enclose IPv6 addresses in brackets: "
                    "`[::1]:7001`."},
    {.name = "initial_members",
     .group = "Identity",
     .member = &S::initial_members,
     .description =
         "The 1 to 16 nodes that bootstrap a new cluster, including this one, each "
         "`node_id=host:port` with the cluster port. Must be the same on all of them and "
         "cannot be combined with `seed_nodes`. Ignored once the node has data."},

    {.name = "ring_size",
     .group = "Bucket defaults",
     .member = &S::ring_size,
     .min = 1,
     .max = 4096,
     .description =
         "Number of partitions in the ring. Cannot be changed after the cluster is created."},
    {.name = "replication_n",
     .group = "Bucket defaults",
     .member = &S::replication_n,
     .min = 1,
     .max = 9,
     .description = "Default number of replicas per key (N)."},
    {.name = "default_consistency",
     .group = "Bucket defaults",
     .member = &S::default_consistency,
     .choices = "eventual|session|consistent|paranoid",
     .description = "Consistency level of new buckets and Redis databases, and of the default "
                    "buckets of a new cluster. With `eventual`, every node accepts writes, but "
                    "reads can be stale and a lost disk loses writes."},
    {.name = "default_write_quorum",
     .group = "Bucket defaults",
     .member = &S::default_write_quorum,
     .max = 9,
     .description = "Fixed number of replicas that must persist a write (W), instead of that of "
                    "`default_consistency`. 0: the level applies."},
    {.name = "default_read_quorum",
     .group = "Bucket defaults",
     .member = &S::default_read_quorum,
     .max = 9,
     .description = "Fixed number of replicas that must respond to a read (R), instead of that of "
                    "`default_consistency`. 0: the level applies."},

    {.name = "durability",
     .group = "Storage",
     .member = &S::durability,
     .choices = "fsync|buffered",
     .description = "`fsync`: acknowledged writes survive power loss. `buffered`: acknowledged "
                    "writes survive kill -9. With `buffered`, a power loss can lose the last "
                    "second of writes, or more if a sync takes 0.5 s or longer."},
    {.name = "column_families",
     .group = "Storage",
     .member = &S::column_families,
     .min = 1,
     .max = 1024,
     .description =
         "Number of RocksDB column families that hold the partitions; at most `ring_size`. "
         "Cannot be changed after the data directory is created."},
    {.name = "cf_write_buffer_size_mb",
     .group = "Storage",
     .member = &S::cf_write_buffer_size_mb,
     .min = 1,
     .max = 4096,
     .default_text =
         "64 / column_families, from 4 to 16, but at most memory / (16 x column_families)",
     .description =
         "Average size of the write buffer (memtable) of a column family, in MiB. A busy family "
         "may use up to four times as much, within the same total."},
    {.name = "block_cache_size_mb",
     .group = "Storage",
     .member = &S::block_cache_size_mb,
     .min = 1,
     .max = kTebibyteMb,
     .default_text = "memory / 8, at most 512",
     .description = "Size of the RocksDB block cache, in MiB."},
    {.name = "cache_size_mb",
     .group = "Storage",
     .member = &S::cache_size_mb,
     .min = 0,
     .max = kTebibyteMb,
     .default_text = "memory / 16, at most 256",
     .description = "Total size of the key caches of all shards, in MiB; 0 disables them."},
    {.name = "min_free_mb",
     .group = "Storage",
     .member = &S::min_free_mb,
     .min = 0,
     .max = kTebibyteMb,
     .default_text = "2 x column_families x cf_write_buffer_size_mb + 64",
     .description =
         "Disk space to keep free on the `data_dir` volume, in MiB. Below this, writes that add "
         "data are rejected with `disk_full`; below half of it, removals are also rejected."},
    {.name = "disk_stall_timeout_ms",
     .group = "Storage",
     .member = &S::disk_stall_timeout_ms,
     .min = 0,
     .max = kDayMs,
     .description =
         "Exit with status 74 if a disk operation makes no progress for this long, in ms; 0 "
         "disables the exit."},

    {.name = "recorder_mb",
     .group = "Flight recorder",
     .member = &S::recorder_mb,
     .min = 0,
     .max = kTebibyteMb / 2,
     .description =
         "Disk space for a recording of the node's most recent inputs, in MiB; 0 disables the "
         "recorder. A nonzero value must be at least 4 x max(`cache_size_mb`, `shards`). Up to two "
         "crash recordings are also kept, so allow for three times this space."},
    {.name = "recorder_dir",
     .group = "Flight recorder",
     .member = &S::recorder_dir,
     .default_text = "<data_dir>/recorder",
     .description =
         "Directory for flight recordings, which contain keys and values. `{node_id}` expands to "
         "the node name."},

    {.name = "shards",
     .group = "Threads",
     .member = &S::shards,
     .min = 1,
     .max = 256,
     .default_text = "cores - 1, at least 1",
     .description =
         "Number of shards. Each is a thread that serves a subset of the connections and "
         "partitions."},

    {.name = "sync_interval_ms",
     .group = "Cluster",
     .member = &S::sync_interval_ms,
     .min = 10,
     .max = kDayMs,
     .description =
         "Interval between anti-entropy rounds, in which replicas detect missed writes, in ms."},
    {.name = "scrub_interval_ms",
     .group = "Cluster",
     .member = &S::scrub_interval_ms,
     .min = 0,
     .max = 30 * kDayMs,
     .description = "Interval between scrubs, which compare all entries of a partition across its "
                    "replicas, in ms; 0 = only on demand (`vordb-cli scrub start`), which also "
                    "leaves new replicas unverified."},
    {.name = "shutdown_delay_ms",
     .group = "Cluster",
     .member = &S::shutdown_delay_ms,
     .min = 0,
     .max = 600'000,
     .description =
         "Time for which a stopping node keeps serving while it reports that it is not ready, in "
         "ms. Applies only to a member of a cluster whose readiness is probed regularly."},
    {.name = "ring_gossip_interval_ms",
     .group = "Cluster",
     .member = &S::ring_gossip_interval_ms,
     .min = 10,
     .max = kDayMs,
     .description =
         "Interval at which members exchange the cluster configuration, in ms. Heartbeats "
         "are sent five times per interval."},
    {.name = "write_quorum_timeout_ms",
     .group = "Cluster",
     .member = &S::write_quorum_timeout_ms,
     .min = 10,
     .max = 600000,
     .description = "Time that a write waits for W replicas before it fails with the outcome "
                    "`unknown`, in ms."},
    {.name = "read_quorum_timeout_ms",
     .group = "Cluster",
     .member = &S::read_quorum_timeout_ms,
     .min = 10,
     .max = 600000,
     .description = "Time that a read waits for R replicas, in ms."},
    {.name = "max_requests_in_flight",
     .group = "Cluster",
     .member = &S::max_requests_in_flight,
     .min = 1,
     .max = 1000000,
     .description =
         "Maximum number of concurrent requests per shard. Further requests are queued for "
         "up to 1 s and then rejected."},
    {.name = "handoff_mb_per_s",
     .group = "Cluster",
     .member = &S::handoff_mb_per_s,
     .min = 0,
     .max = 100000,
     .description =
         "Maximum rate at which each shard fetches moved partitions and missed writes, in "
         "MiB/s; 0 = unlimited."},
    {.name = "max_clock_drift_ms",
     .group = "Cluster",
     .member = &S::max_clock_drift_ms,
     .min = 100,
     .max = kDayMs,
     .description = "Largest tolerated difference between a node's clock and the cluster time, in "
                    "ms. The cluster time is the median clock of the node and its reachable peers. "
                    "A node that exceeds this limit uses the cluster time, and also rejects writes "
                    "if its clock is ahead."},

    {.name = "default_ttl_seconds",
     .group = "Expiry",
     .member = &S::default_ttl_seconds,
     .min = 0,
     .max = kHundredYearsSeconds,
     .description = "Default time to live (TTL) for new buckets other than Redis databases, in "
                    "seconds; 0 = keys never expire."},
    {.name = "ttl_sweep_interval_seconds",
     .group = "Expiry",
     .member = &S::ttl_sweep_interval_seconds,
     .min = 1,
     .max = 86400,
     .description = "Interval at which expired keys are deleted from disk, in seconds. Reads never "
                    "return expired keys."},

    {.name = "tcp_max_connections",
     .group = "Limits",
     .member = &S::tcp_max_connections,
     .min = 1,
     .max = 1000000,
     .description = "Maximum number of binary protocol connections, and also of Redis connections; "
                    "further ones are rejected with an "
                    "error. The HTTP limit is this value or 4096, whichever is larger."},
    {.name = "tcp_max_message_size_mb",
     .group = "Limits",
     .member = &S::tcp_max_message_size_mb,
     .min = 1,
     .max = 64,
     .description =
         "Maximum size of a binary protocol frame, and of the data in an HTTP response before JSON "
         "encoding, in MiB. A Redis command may have 4 times as much, up to 64 MiB."},
    {.name = "slow_request_ms",
     .group = "Limits",
     .member = &S::slow_request_ms,
     .min = 0,
     .max = kDayMs,
     .description =
         "Latency from which a request is added to the slow log, in ms; 0 = every request."},
    {.name = "idle_timeout_ms",
     .group = "Limits",
     .member = &S::idle_timeout_ms,
     .min = 100,
     .max = kDayMs,
     .description =
         "Time after which an idle client connection is closed, in ms. Applies to a Redis "
         "connection only before a required login, or with a large unfinished command or "
         "transaction."},

    {.name = "cluster_secret_file",
     .group = "Security",
     .member = &S::cluster_secret_file,
     .description =
         "Path to the shared cluster secret, created with `vordb-cli secret` and identical "
         "on all nodes. Enables encryption and authentication between nodes."},
    {.name = "tls_cert_file",
     .group = "Security",
     .member = &S::tls_cert_file,
     .description = "Path to the node's PEM certificate chain, issued by any CA or by `vordb-cli "
                    "cert create`. Makes all client ports require TLS."},
    {.name = "tls_key_file",
     .group = "Security",
     .member = &S::tls_key_file,
     .description = "Path to the PEM private key for `tls_cert_file`."},
    {.name = "admin_secret_file",
     .group = "Security",
     .member = &S::admin_secret_file,
     .description =
         "Path to the secret of the built-in user `admin`, created with `vordb-cli secret`. "
         "Enables client authentication."},
    {.name = "insecure",
     .group = "Security",
     .member = &S::insecure,
     .description = "Allow listening on an address other than loopback without a cluster secret, "
                    "TLS or client "
                    "authentication. Security settings that are configured stay in effect."},
    {.name = "accept_plaintext",
     .group = "Security",
     .member = &S::accept_plaintext,
     .description = "Also accept unencrypted connections from nodes and clients. Use this while "
                    "enabling or disabling encryption in a running cluster."},

    {.name = "allowed_hosts",
     .group = "Operations",
     .member = &S::allowed_hosts,
     .description =
         "Additional host names that web browsers use to reach this node, such as that of a "
         "reverse proxy. Include the port if it is not the default: `name:8443`."},
    {.name = "metrics_enabled",
     .group = "Operations",
     .member = &S::metrics_enabled,
     .description = "Serve Prometheus metrics at GET /metrics."},
    {.name = "log_level",
     .group = "Operations",
     .member = &S::log_level,
     .choices = "debug|info|warn|error",
     .description = "Minimum severity of log messages."},
    {.name = "log_format",
     .group = "Operations",
     .member = &S::log_format,
     .choices = "text|json",
     .description = "Log format: plain text, or one JSON object per line."},
};

std::optional<uint64_t> parse_number(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::optional<bool> parse_flag(std::string_view text) {
  if (text == "true" || text == "1") return true;
  if (text == "false" || text == "0") return false;
  return std::nullopt;
}

// Splits `text` at `separator`, trims the parts and drops empty ones.
std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const size_t end = std::min(text.find(separator), text.size());
    std::string part = boost::algorithm::trim_copy(std::string(text.substr(0, end)));
    if (!part.empty()) parts.push_back(std::move(part));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

bool is_choice(const Setting& setting, std::string_view text) {
  if (!setting.choices) return true;
  const std::vector<std::string> choices = split(setting.choices, '|');
  return std::ranges::contains(choices, text);
}

std::string toml_quoted(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      static constexpr char kHex[] = "0123456789abcdef";
      out += "\\u00";
      out += kHex[(c >> 4) & 15];
      out += kHex[c & 15];
    } else {
      out += c;
    }
  }
  return out + '"';
}

}  // namespace

std::span<const Setting> settings_table() { return kTable; }

const Setting* find_setting(std::string_view name) {
  for (const Setting& setting : kTable) {
    if (name == setting.name) return &setting;
  }
  return nullptr;
}

std::optional<std::string> closest_setting(std::string_view name) {
  if (const Setting* file = find_setting(std::string(name) + "_file")) return file->name;
  std::vector<std::string_view> names;
  for (const Setting& setting : kTable) names.emplace_back(setting.name);
  // A partial name is a better match than a similar one: `port` does not mean `host`.
  constexpr size_t kMaxSuggestions = 5;
  std::vector<std::string_view> completions = names;
  std::erase_if(completions, [suffix = "_" + std::string(name)](std::string_view other) {
    return !other.ends_with(suffix);
  });
  if (!completions.empty() && completions.size() <= kMaxSuggestions)
    return absl::StrJoin(completions, " or ", absl::StreamFormatter());
  const std::string_view closest = closest_name(name, names);
  if (closest.empty()) return std::nullopt;
  return std::string(closest);
}

std::string range_text(const Setting& setting) {
  if (setting.is_number())
    return absl::StrCat("an integer from ", setting.min, " to ", setting.max);
  if (setting.is_number_or_auto)
    return absl::StrCat("auto or an integer from ", setting.min, " to ", setting.max);
  if (setting.is_flag()) return "true or false";
  if (setting.is_list()) return "an array of strings";
  if (setting.choices)
    return absl::StrCat(
        "one of ", boost::algorithm::replace_all_copy(std::string(setting.choices), "|", ", "));
  return "a string";
}

std::optional<std::string> assign(Settings& settings, const Setting& setting,
                                  std::string_view text) {
  std::string must_be = "must be " + range_text(setting);
  if (const auto* member = std::get_if<uint64_t Settings::*>(&setting.member)) {
    const std::optional<uint64_t> number = parse_number(text);
    if (!number || *number < setting.min || *number > setting.max) return must_be;
    settings.*(*member) = *number;
  } else if (const auto* member = std::get_if<bool Settings::*>(&setting.member)) {
    const std::optional<bool> flag = parse_flag(text);
    if (!flag) return must_be;
    settings.*(*member) = *flag;
  } else if (const auto* member =
                 std::get_if<std::vector<std::string> Settings::*>(&setting.member)) {
    settings.*(*member) = split(text, ',');
  } else if (setting.is_number_or_auto && text != "auto") {
    const std::optional<uint64_t> number = parse_number(text);
    if (!number || *number < setting.min || *number > setting.max) return must_be;
    settings.*std::get<std::string Settings::*>(setting.member) = std::to_string(*number);
  } else {
    if (!is_choice(setting, text)) return must_be;
    settings.*std::get<std::string Settings::*>(setting.member) = std::string(text);
  }
  return std::nullopt;
}

std::string toml_value(const Settings& settings, const Setting& setting) {
  if (const auto* member = std::get_if<uint64_t Settings::*>(&setting.member)) {
    return std::to_string(settings.*(*member));
  }
  if (const auto* member = std::get_if<bool Settings::*>(&setting.member)) {
    return settings.*(*member) ? "true" : "false";
  }
  if (const auto* member = std::get_if<std::vector<std::string> Settings::*>(&setting.member)) {
    std::vector<std::string> items;
    for (const std::string& item : settings.*(*member)) items.push_back(toml_quoted(item));
    return absl::StrCat("[", absl::StrJoin(items, ", "), "]");
  }
  return toml_quoted(settings.*std::get<std::string Settings::*>(setting.member));
}

std::string default_text(const Setting& setting) {
  if (setting.default_text) return setting.default_text;
  return toml_value(Settings{}, setting);
}

}  // namespace vordb::server
