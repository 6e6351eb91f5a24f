#include "server/cli/dump_json.h"

#include <google/protobuf/util/json_util.h>

#include <limits>

#include "absl/strings/str_cat.h"
#include "server/cli/cli_json.h"

namespace vordb::server {
namespace {

template <typename Strings>
Json array_of(const Strings& strings) {
  Json array = Json::array();
  for (const std::string& text : strings) array.push_back(text);
  return array;
}

Json header_json(const pb::DumpHeader& header) {
  Json json = {{"version", header.version()},
               {"created_at", header.created_at()},
               {"buckets", Json::array()}};
  for (const pb::BucketConfig& bucket : header.buckets())
    json["buckets"].push_back(bucket_json(bucket));
  if (header.includes_users()) json["users"] = Json::array();
  for (const pb::DumpUser& user : header.users()) {
    json["users"].push_back({{"name", user.name()},
                             {"grants", array_of(user.grants())},
                             {"secrets_sha256", array_of(user.secrets_sha256())}});
  }
  return {{"header", json}};
}

Json record_json(const std::string& bucket, const pb::DumpRecord& record) {
  Json json = {{"bucket", bucket}, {"key", record.key()}};
  if (record.has_value()) set_bytes(json, "value", record.value());
  if (record.has_counter()) json["counter"] = record.counter();
  if (!record.elements().empty()) json["elements"] = array_of(record.elements());
  if (record.expires_at() != 0) json["expires_at"] = record.expires_at();
  return json;
}

bool is_int64(const Json& json) {
  return json.is_number_integer() &&
         (!json.is_number_unsigned() ||
          json.get<uint64_t>() <= uint64_t(std::numeric_limits<int64_t>::max()));
}

// Returns the problem with the field, or null.
const char* read_record_field(const std::string& name, Json& json, pb::DumpData& data) {
  pb::DumpRecord& record = *data.mutable_records(0);
  if (name == "counter") {
    if (!is_int64(json)) return "must be a 64-bit integer";
    record.set_counter(json.get<int64_t>());
  } else if (name == "expires_at") {
    if (!json.is_number_unsigned()) return "must be a number of milliseconds since the Unix epoch";
    record.set_expires_at(json.get<uint64_t>());
  } else if (name == "elements") {
    if (!json.is_array()) return "must be a list of strings";
    for (Json& element : json) {
      if (!element.is_string()) return "must be a list of strings";
      record.add_elements(std::move(element.get_ref<std::string&>()));
    }
  } else if (name != "bucket" && name != "key" && name != "value" && name != "value_base64") {
    return "is unknown; use bucket, key, value, value_base64, elements, counter or expires_at";
  } else if (!json.is_string()) {
    return "must be a string";
  } else if (name.starts_with("value") && record.has_value()) {
    return "conflicts with the other value field";
  } else if (name == "value_base64") {
    if (!absl::Base64Unescape(json.get_ref<std::string&>(), record.mutable_value()))
      return "is not valid base64";
  } else {
    *(name == "bucket" ? data.mutable_bucket()
      : name == "key"  ? record.mutable_key()
                       : record.mutable_value()) = std::move(json.get_ref<std::string&>());
  }
  return nullptr;
}

// The header and the trailer use protobuf's JSON mapping, except that bucket names are not encoded.
absl::StatusOr<pb::DumpFrame> parse_header_or_trailer(Json json) {
  if (json.contains("header") && json["header"].is_object()) {
    Json& header = json["header"];
    header["includes_users"] = header.contains("users");
    for (Json& bucket : header["buckets"]) {
      if (bucket.contains("name") && bucket["name"].is_string())
        bucket["name"] = absl::Base64Escape(bucket["name"].get<std::string>());
    }
  }
  pb::DumpFrame frame;
  const auto status = google::protobuf::util::JsonStringToMessage(json.dump(), &frame);
  if (!status.ok()) return absl::InvalidArgumentError(std::string(status.message()));
  return frame;
}

}  // namespace

std::string to_json_lines(const pb::DumpFrame& frame) {
  if (frame.has_header()) return header_json(frame.header()).dump() + '\n';
  if (frame.has_trailer()) {
    const Json trailer = {{"keys", frame.trailer().keys()},
                          {"missing_replicas", array_of(frame.trailer().missing_replicas())},
                          {"deleted_buckets", array_of(frame.trailer().deleted_buckets())}};
    return Json{{"trailer", trailer}}.dump() + '\n';
  }
  std::string lines;
  for (const pb::DumpRecord& record : frame.data().records())
    absl::StrAppend(&lines, record_json(frame.data().bucket(), record).dump(), "\n");
  return lines;
}

absl::StatusOr<pb::DumpFrame> from_json_line(const std::string& line) {
  // Copying and printing JSON values is recursive, so deep nesting would overflow the stack.
  constexpr int kMaxDepth = 8;
  bool is_too_deep = false;
  const auto check_depth = [&](int depth, Json::parse_event_t, const Json&) {
    is_too_deep = is_too_deep || depth > kMaxDepth;
    return !is_too_deep;
  };
  Json json = Json::parse(line, check_depth, /*allow_exceptions=*/false);
  if (is_too_deep || !json.is_object())
    return absl::InvalidArgumentError("the line is not a valid JSON object");
  if (json.size() == 1 && (json.contains("header") || json.contains("trailer")))
    return parse_header_or_trailer(std::move(json));
  pb::DumpFrame frame;
  frame.mutable_data()->add_records();
  for (auto field = json.begin(); field != json.end(); ++field) {
    if (const char* problem = read_record_field(field.key(), field.value(), *frame.mutable_data()))
      return absl::InvalidArgumentError(absl::StrCat("the field '", field.key(), "' ", problem));
  }
  if (!json.contains("bucket") || !json.contains("key"))
    return absl::InvalidArgumentError("a record needs the fields 'bucket' and 'key'");
  return frame;
}

}  // namespace vordb::server
