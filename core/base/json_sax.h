// Parses JSON text as a stream of events.
#pragma once

#include <nlohmann/json.hpp>

#include <string_view>
#include <utility>

namespace vordb {

// Equals nlohmann::json::sax_parse(), which would also compile the parsers of five binary formats.
template <typename Handler>
bool parse_json_events(std::string_view text, Handler* handler) {
  auto input = nlohmann::detail::input_adapter(text.begin(), text.end());
  return nlohmann::detail::parser<nlohmann::json, decltype(input)>(std::move(input))
      .sax_parse(handler);
}

}  // namespace vordb
