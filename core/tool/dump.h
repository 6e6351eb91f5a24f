// Writes a backup of a running cluster (docs/operations/backup.md). It lists each bucket page by
// page and reads the keys of each page, both from all reachable replicas. If the listing shows that
// the replicas agree, one is read.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/tool/tool_env.h"
#include "proto/dump.pb.h"

namespace vordb {

// See the options of `vordb-cli dump`.
struct DumpArguments : TransferOptions {
  std::vector<std::string> buckets;
  std::string output;
  std::string format = "binary";
  bool users = false;
  bool resume = false;
  bool yes = false;
  uint32_t r = 0;
};

struct DumpResult {
  bool is_complete = false;
  int buckets = 0;
  uint64_t bytes = 0;
  pb::DumpTrailer totals;
};

// Writes to `out` if `arguments.output` is empty. Throws CommandError on failure.
DumpResult dump_cluster(ToolEnv& env, const DumpArguments& arguments, std::ostream& out);

}  // namespace vordb
