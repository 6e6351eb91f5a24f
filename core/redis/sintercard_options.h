// The arguments of SINTERCARD.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/types/redis/commands/key_call.h"

namespace vordb::redis {

struct SintercardOptions {
  Arguments keys = {};
  uint64_t limit = UINT64_MAX;
  std::string_view error = {};  // empty if the arguments are valid
};

inline SintercardOptions parse_sintercard_options(Arguments args) {
  const int64_t keys = parse_integer(args[1]).value_or(0);
  if (keys < 1) return {.error = "ERR numkeys should be greater than 0"};
  if (size_t(keys) > args.size() - 2)
    return {.error = "ERR Number of keys can't be greater than number of args"};
  SintercardOptions options{args.subspan(2, size_t(keys))};
  for (size_t i = 2 + size_t(keys); i < args.size(); i += 2) {
    if (!matches_keyword(args[i], "limit") || i + 1 == args.size()) return {.error = kSyntaxError};
    const int64_t limit = parse_integer(args[i + 1]).value_or(-1);
    if (limit < 0) return {.error = "ERR LIMIT can't be negative"};
    options.limit = limit == 0 ? UINT64_MAX : uint64_t(limit);
  }
  return options;
}

}  // namespace vordb::redis
