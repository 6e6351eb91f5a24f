// Serves small, mostly ascending range reads of one disk snapshot from a few larger ones. Every
// range read waits for another thread, which costs more than dozens of additional rows.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/env/disk.h"

namespace vordb::vnode {

class ReadAhead {
 public:
  // Returns the result of a forward range read without a byte limit, if the buffer determines it.
  std::optional<ReadResult> find(const ReadRequest& request) {
    const auto first = std::ranges::lower_bound(rows_, request.begin, {}, &Record::key);
    const auto end = std::ranges::lower_bound(first, rows_.end(), request.end, {}, &Record::key);
    const bool more = end - first > request.limit_records;
    if (request.begin < begin_ || (!more && request.end > end_)) return std::nullopt;
    const auto last = more ? first + request.limit_records : end;
    used_rows_ = std::max(used_rows_, size_t(last - rows_.begin()));
    return ReadResult{absl::OkStatus(), {first, last}, more};
  }

  // Returns a read up to `end` whose result, once passed to store(), lets find() serve `request`.
  // It adds twice the used part of the previous buffer, but at most `max_rows`, so that scattered
  // requests read few unused rows.
  ReadRequest extend(ReadRequest request, const std::string& end, size_t max_rows) {
    begin_ = request.begin;
    end_ = request.end = std::max(request.end, end);
    request.limit_records += 1 + uint32_t(std::min(2 * std::exchange(used_rows_, 0), max_rows));
    return request;
  }
  void store(const ReadResult& result) {
    rows_ = result.records;
    if (result.more) end_ = rows_.back().key + '\0';
  }

 private:
  std::string begin_;
  std::string end_;
  std::vector<Record> rows_;  // all rows in [begin_, end_)
  size_t used_rows_ = 0;      // up to the last row that find() has returned
  VORDB_FIELDS(ReadAhead, begin_, end_, rows_, used_rows_)
};

}  // namespace vordb::vnode
