#include "core/tool/dump_json.h"

#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "core/tool/tool_json.h"

namespace vordb {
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
  Json json = {{"bucket", bucket}};
  set_bytes(json, "key", record.key());
  if (record.has_value()) set_bytes(json, "value", record.value());
  if (record.has_counter()) json["counter"] = record.counter();
  const auto is_text_field = [](const pb::DumpField& field) {
    return is_utf8(field.name()) && is_utf8(field.value());
  };
  const bool is_text = std::ranges::all_of(record.elements(), is_utf8) &&
                       std::ranges::all_of(record.list(), is_utf8) &&
                       std::ranges::all_of(record.fields(), is_text_field) &&
                       std::ranges::all_of(record.scores(), is_text_field);
  const auto encode = [&](const std::string& bytes) {
    return is_text ? bytes : absl::Base64Escape(bytes);
  };
  for (const std::string& element : record.elements())
    json[is_text ? "elements" : "elements_base64"].push_back(encode(element));
  for (const pb::DumpField& field : record.fields())
    json[is_text ? "fields" : "fields_base64"][encode(field.name())] = encode(field.value());
  for (const pb::DumpField& member : record.scores())
    json[is_text ? "scores" : "scores_base64"][encode(member.name())] = member.value();
  for (const std::string& element : record.list())
    json[is_text ? "list" : "list_base64"].push_back(encode(element));
  if (record.expires_at() != 0) json["expires_at"] = record.expires_at();
  return json;
}

bool is_int64(const Json& json) {
  return json.is_number_integer() &&
         (!json.is_number_unsigned() ||
          json.get<uint64_t>() <= uint64_t(std::numeric_limits<int64_t>::max()));
}

// Returns the problem with the field, or null.
const char* read_record_field(std::string name, const Json& json, pb::DumpData& data) {
  pb::DumpRecord& record = *data.mutable_records(0);
  if (name == "counter") {
    if (!is_int64(json)) return "must be a 64-bit integer";
    record.set_counter(json.get<int64_t>());
    return nullptr;
  }
  if (name == "expires_at") {
    if (!json.is_number_unsigned()) return "must be a number of milliseconds since the Unix epoch";
    record.set_expires_at(json.get<uint64_t>());
    return nullptr;
  }
  const bool is_base64 = name.ends_with("_base64") && name != "bucket_base64";
  if (is_base64) name.resize(name.rfind('_'));
  const char* problem = nullptr;
  const auto decode = [&](const Json& text, std::string* bytes, const char* type_problem) {
    if (!text.is_string()) {
      problem = type_problem;
    } else if (!is_base64) {
      *bytes = text.get_ref<const std::string&>();
    } else if (!absl::Base64Unescape(text.get_ref<const std::string&>(), bytes)) {
      problem = "is not valid base64";
    }
  };
  if (name == "elements" || name == "list") {
    if (!json.is_array()) return "must be an array of strings";
    for (const Json& element : json)
      decode(element, name == "list" ? record.add_list() : record.add_elements(),
             "must be an array of strings");
  } else if (name == "fields") {
    if (!json.is_object()) return "must be an object with string values";
    for (const auto& item : json.items()) {
      pb::DumpField& field = *record.add_fields();
      decode(item.key(), field.mutable_name(), "");
      decode(item.value(), field.mutable_value(), "must be an object with string values");
    }
  } else if (name == "scores") {
    if (!json.is_object()) return "must be an object";
    for (const auto& item : json.items()) {
      pb::DumpField& member = *record.add_scores();
      decode(item.key(), member.mutable_name(), "");
      member.set_value(item.value().is_string() ? item.value().get<std::string>()
                                                : item.value().dump());
    }
  } else if (name == "value") {
    if (record.has_value()) return "conflicts with the other value field";
    decode(json, record.mutable_value(), "must be a string");
  } else if (name == "key" || name == "bucket") {
    decode(json, name == "key" ? record.mutable_key() : data.mutable_bucket(), "must be a string");
  } else {
    return "is unknown; use bucket, key, value, elements, fields, scores, list, counter or "
           "expires_at";
  }
  return problem;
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
                          {"deleted_buckets", array_of(frame.trailer().deleted_buckets())},
                          {"skipped_keys", frame.trailer().skipped_keys()}};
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
  if (!json.contains("bucket") || json.contains("key") == json.contains("key_base64"))
    return absl::InvalidArgumentError("a record needs the fields 'bucket' and 'key'");
  return frame;
}

}  // namespace vordb
