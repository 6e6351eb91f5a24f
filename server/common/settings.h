// The settings of a node (see docs/reference/configuration.md) and the table that describes them.
//
// Each row has a setting's name, range, default and description. Parsing, validation, --help,
// --print-config and the reference page are all derived from the table, so they cannot disagree.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace vordb::server {

struct Settings {
  std::string node_id;
  std::string host = "127.0.0.1";
  std::string advertise;
  uint64_t http_port = 4001;
  uint64_t tcp_port = 5001;
  uint64_t cluster_port = 0;
  std::string redis_port = "0";  // a number or "auto"
  std::string data_dir = "data/{node_id}";
  std::string site = "default";
  std::string zone;
  std::vector<std::string> seed_nodes;
  std::vector<std::string> initial_members;

  uint64_t ring_size = 256;
  uint64_t replication_n = 3;
  std::string default_consistency = "consistent";
  uint64_t default_write_quorum = 0;
  uint64_t default_read_quorum = 0;

  std::string durability = "fsync";
  uint64_t column_families = 16;
  uint64_t cf_write_buffer_size_mb = 4;
  uint64_t block_cache_size_mb = 512;
  uint64_t cache_size_mb = 256;
  uint64_t min_free_mb = 0;
  uint64_t disk_stall_timeout_ms = 60000;
  uint64_t recorder_mb = 0;
  std::string recorder_dir;

  uint64_t shards = 0;

  uint64_t sync_interval_ms = 1000;
  uint64_t scrub_interval_ms = 86400000;
  uint64_t shutdown_delay_ms = 7000;
  uint64_t slow_request_ms = 100;
  uint64_t ring_gossip_interval_ms = 5000;
  uint64_t write_quorum_timeout_ms = 5000;
  uint64_t read_quorum_timeout_ms = 3000;
  uint64_t max_requests_in_flight = 512;
  uint64_t handoff_mb_per_s = 32;
  uint64_t max_clock_drift_ms = 5000;

  uint64_t default_ttl_seconds = 0;
  uint64_t ttl_sweep_interval_seconds = 60;

  uint64_t tcp_max_connections = 1000;
  uint64_t tcp_max_message_size_mb = 16;
  uint64_t idle_timeout_ms = 60000;

  std::string cluster_secret_file;
  std::string tls_cert_file;
  std::string tls_key_file;
  std::string admin_secret_file;
  bool insecure = false;
  bool accept_plaintext = false;

  std::vector<std::string> allowed_hosts;
  bool metrics_enabled = true;
  std::string log_level = "info";
  std::string log_format = "text";

  bool operator==(const Settings&) const = default;
};

struct Setting {
  using Member = std::variant<std::string Settings::*, uint64_t Settings::*, bool Settings::*,
                              std::vector<std::string> Settings::*>;

  const char* name;
  const char* group;
  Member member;
  uint64_t min = 0;  // inclusive range; numbers only
  uint64_t max = 0;
  bool is_number_or_auto = false;      // a string that holds "auto" or a number in that range
  const char* choices = nullptr;       // allowed strings, separated by |; null: any
  const char* default_text = nullptr;  // describes a default that is computed at startup
  const char* description = "";

  bool is_number() const { return std::holds_alternative<uint64_t Settings::*>(member); }
  bool is_flag() const { return std::holds_alternative<bool Settings::*>(member); }
  bool is_list() const {
    return std::holds_alternative<std::vector<std::string> Settings::*>(member);
  }
};

// Returns all settings in documentation order.
std::span<const Setting> settings_table();

// Returns null if the name is unknown.
const Setting* find_setting(std::string_view name);

// Returns the setting name most similar to a misspelled `name`, if any is close. If `name` is the
// last part of a few settings, returns all of them as "a or b".
std::optional<std::string> closest_setting(std::string_view name);

// Describes the allowed values, such as "an integer from 1 to 65535".
std::string range_text(const Setting& setting);

// Parses `text`, in the syntax of flags and environment variables, into the setting's member. On
// failure, leaves `settings` unchanged and returns a message that begins with "must be".
std::optional<std::string> assign(Settings& settings, const Setting& setting,
                                  std::string_view text);

// Formats the value as TOML: 4001, "info", true, ["a:7001"].
std::string toml_value(const Settings& settings, const Setting& setting);

// Formats the default value for --help and the documentation.
std::string default_text(const Setting& setting);

}  // namespace vordb::server
