// Starts background jobs on a node, and waits for them. All functions throw CommandError on
// failure.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "core/tool/tool_env.h"
#include "core/tool/tool_json.h"

namespace vordb {

// Polls `target` until `progress` returns an empty text, and shows the other texts to the user.
Json await_job(ToolEnv& env, const char* target,
               const std::function<std::string(const Json&)>& progress);

// The number of objects in the array `rows` whose `field` has this value.
size_t count_rows(const Json& rows, const char* field, const Json& value);

struct ScrubResult {
  Json status;         // the response that ended the wait, or without waiting, that of the command
  Json start_ms = {};  // on the node's clock
  size_t unverified_partitions = 0;

  // Whether a scrub that was awaited has verified all partitions of the node, and at least one.
  bool is_complete() const {
    return unverified_partitions == 0 && !status.at("partitions").empty();
  }
};

// Scrubs all partitions of the node. The copies of `trusted_node`, unless that is empty, win.
ScrubResult run_scrub(ToolEnv& env, const std::string& trusted_node, bool waits);

}  // namespace vordb
