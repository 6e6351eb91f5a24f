// Helpers that build HTTP responses with a JSON body.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "core/node/http/http_message.h"

namespace vordb {

// Preserves the insertion order of fields.
using OrderedJson = nlohmann::ordered_json;

// Serializes `json`, replacing invalid UTF-8 with U+FFFD.
inline std::string to_text(const OrderedJson& json) {
  return json.dump(-1, ' ', false, OrderedJson::error_handler_t::replace);
}

// One IEEE 754 division has the same result with every compiler.
inline OrderedJson json_fraction(uint64_t numerator, uint32_t denominator) {
  return double(numerator) / denominator;
}

// Writes a JSON object field by field. Used for responses to data requests, where building a tree
// would take half of the processing time. Field names must not need escaping.
class JsonObjectWriter {
 public:
  void add(std::string_view name, std::string_view text) {
    text_.reserve(text_.size() + name.size() + text.size() + 16);
    begin_field(name);
    if (needs_escaping(text)) {
      text_ += to_text(text);
      return;
    }
    text_ += '"';
    text_ += text;
    text_ += '"';
  }
  void add(std::string_view name, uint64_t number) {
    begin_field(name);
    text_ += std::to_string(number);
  }
  void add_true(std::string_view name) {
    begin_field(name);
    text_ += "true";
  }
  std::string finish() && { return std::move(text_) + '}'; }

 private:
  // Also true for non-ASCII bytes. The loop has no early exit so that compilers can vectorize it.
  static bool needs_escaping(std::string_view text) {
    bool found = false;
    for (const char byte : text) {
      found |= uint8_t(byte) < 0x20 || uint8_t(byte) >= 0x80 || byte == '"' || byte == '\\';
    }
    return found;
  }

  void begin_field(std::string_view name) {
    text_ += text_.empty() ? "{\"" : ",\"";
    text_ += name;
    text_ += "\":";
  }

  std::string text_;
};

inline HttpResponse json_response(int status, const OrderedJson& json) {
  HttpResponse response;
  response.status = status;
  response.body = to_text(json);
  return response;
}
inline HttpResponse json_response(int status, JsonObjectWriter&& json) {
  HttpResponse response;
  response.status = status;
  response.body = std::move(json).finish();
  return response;
}

}  // namespace vordb
