// Restores a dump into a running cluster (docs/operations/backup.md). It writes the records as new
// writes, so the target may have any size and history. A state file records its progress, so that
// an interrupted load can resume. All functions throw CommandError on failure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/tool/load_target.h"

namespace vordb {

// See the options of `vordb-cli load`.
struct LoadArguments : TransferOptions, LoadOptions {
  std::string file = "-";
  std::vector<std::string> buckets;
  std::string into;
  std::vector<int> quorums;  // W, R, N
  std::string state_file;
  bool check = false;
  bool allow_incomplete = false;
  bool users = false;
};

// The result of reading a whole dump.
struct DumpSummary {
  std::map<std::string, pb::BucketConfig> buckets;
  pb::DumpHeader header;
  pb::DumpTrailer trailer;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  std::map<std::string, RecordTotals> records;  // by bucket
};

DumpSummary verify_dump(std::istream& in);

struct LoadResult {
  bool is_complete = false;
  size_t buckets = 0;
  uint64_t keys = 0;
  int users = 0;
  uint64_t expired_records = 0;
};

// Verifies the whole dump first if `in` is seekable, which `arguments.replace` requires.
LoadResult load_dump(ToolEnv& env, const LoadArguments& arguments, std::istream& in);

}  // namespace vordb
