// Parses JSON text as a stream of events.
#pragma once

#include <nlohmann/json.hpp>

#include <string_view>

namespace vordb {

// Equals nlohmann::json::sax_parse(), which would also compile the parsers of five binary formats.
template <typename Handler>
bool parse_json_events(std::string_view text, Handler* handler) {
  using Input = nlohmann::detail::iterator_input_adapter<const char*>;
  return nlohmann::detail::parser<nlohmann::json, Input>(Input(text.begin(), text.end()))
      .sax_parse(handler);
}

}  // namespace vordb
