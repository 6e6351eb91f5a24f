// The progress of a command over the rows of a list or sorted set (ordered/walk.h), and the state
// that the walks of one request share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/types/layout.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/data/key_layout.h"

namespace vordb::redis {

// The rows that a walk has yet to visit.
struct Route {
  SubkeyRange range = {"", std::string(kSortKeysEnd)};  // of sort keys
  bool is_reverse = false;
  uint64_t skip = 0;           // the walk passes this many rows,
  uint64_t take = UINT64_MAX;  // and then yields at most this many
  // The walk turns around at the last row that it skips, and yields that row first. It thus reaches
  // a range from the nearer end of the key.
  bool turns_around = false;
  // These two belong to the command, which keeps its counts in them from page to page.
  uint64_t visited = 0;
  uint64_t matched = 0;
  // Added to `take` when the first page ends. Rows that are inserted between the pages would
  // otherwise displace the last rows of a range that extends to the end of the key.
  uint64_t slack = 0;
};

// A program may begin with this internal command, which lets its only other command end early. The
// reply to that command is then followed by the encoded `resume` with which the next request must
// begin. Without arguments, it starts at the first page.
inline constexpr std::string_view kResumeCommand = "resume";
std::string encode_resume(const Route& route);
// Returns nullopt for the first page, or if the command is malformed.
std::optional<Route> parse_resume(Arguments command);

struct RangeContext {
  types::RangeLoad load = {};
  bool may_pause = false;             // the program begins with kResumeCommand
  std::optional<Route> resumed = {};  // where the previous page has ended
  // ---- results
  std::optional<Route> paused = {};        // where this page has ended, unless it is the last
  std::vector<types::Fetch> missing = {};  // if any, the run is void, and is repeated with them
  const char* exceeded_limit = nullptr;    // as in CommandSequence::run()
  uint64_t visited_rows = 0;
  uint64_t removed_rows = 0;

  // Whether the run will be discarded.
  bool has_failed() const { return !missing.empty() || exceeded_limit; }
};

}  // namespace vordb::redis
