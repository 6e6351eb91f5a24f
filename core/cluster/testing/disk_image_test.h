// An in-memory disk for membership tests: sorted records and a count of the batches written.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "core/env/batch.h"
#include "core/env/disk.h"

namespace vordb::cluster::harness {

struct DiskImage {
  std::map<std::pair<Family, std::string>, std::string> records;
  uint64_t batches = 0;

  void write(const Batch& batch) {
    ++batches;
    batch.for_each([&](Batch::Write w) {
      const auto key = std::pair(w.family, std::string(w.key));
      if (w.kind == Batch::Kind::kPut) records[key] = std::string(w.value);
      if (w.kind == Batch::Kind::kDelete) records.erase(key);
      if (w.kind == Batch::Kind::kDeleteRange) {
        records.erase(records.lower_bound(key),
                      records.lower_bound({w.family, std::string(w.value)}));
      }
    });
  }

  ReadResult read(const ReadRequest& request) const {
    ReadResult result;
    if (request.is_point()) {
      const auto at = records.find({request.family, request.begin});
      if (at != records.end()) result.records.push_back({at->first.second, at->second});
      return result;
    }
    for (auto at = records.lower_bound({request.family, request.begin});
         at != records.end() && at->first < std::pair(request.family, request.end); ++at) {
      result.records.push_back({at->first.second, at->second});
    }
    return result;
  }
};

}  // namespace vordb::cluster::harness
