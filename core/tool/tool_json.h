// The JSON forms that dumps and the output of vordb-cli share.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/escaping.h"
#include "core/base/utf8.h"
#include "proto/client.pb.h"

namespace vordb {

using Json = nlohmann::ordered_json;

// Sets json[name], or json[name + "_base64"] if `bytes` is not valid UTF-8.
inline void set_bytes(Json& json, const std::string& name, const std::string& bytes) {
  if (is_utf8(bytes)) {
    json[name] = bytes;
  } else {
    json[name + "_base64"] = absl::Base64Escape(bytes);
  }
}

inline Json bucket_json(const pb::BucketConfig& config) {
  Json json;
  set_bytes(json, "name", config.name());
  json["type"] = config.type();
  json["ttl_seconds"] = config.ttl_seconds();
  json["replication_n"] = config.replication_n();
  json["write_quorum"] = config.write_quorum();
  json["read_quorum"] = config.read_quorum();
  if (!config.consistency().empty()) {
    json["consistency"] = config.consistency();
  } else if (config.write_share() != 0 || config.read_share() != 0) {
    json["write_share"] = config.write_share();
    json["read_share"] = config.read_share();
  }
  return json;
}

}  // namespace vordb
