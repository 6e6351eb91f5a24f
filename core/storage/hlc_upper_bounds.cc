#include "core/storage/hlc_upper_bounds.h"

#include <algorithm>
#include <string>

#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

void put_hlc_upper_bound(uint16_t shard, Hlc hlc_upper_bound, Batch* batch) {
  pb::HlcUpperBoundRecord record;
  record.set_hlc(hlc_upper_bound.word);
  const std::string key = hlc_upper_bound_key(shard);
  batch->put(kMetaFamily, key, encode_record(key, record));
}

ReadRequest read_hlc_upper_bounds() {
  ReadRequest request;
  request.family = kMetaFamily;
  request.begin = hlc_upper_bounds_begin();
  request.end = hlc_upper_bounds_end();
  request.limit_records = UINT32_MAX;
  return request;
}

absl::Status decode_hlc_upper_bounds(const std::vector<Record>& records, Hlc* highest) {
  for (const Record& row : records) {
    pb::HlcUpperBoundRecord record;
    absl::Status status = decode_record(row.key, row.value, &record);
    if (!status.ok()) return status;
    *highest = std::max(*highest, Hlc{record.hlc()});
  }
  return absl::OkStatus();
}

}  // namespace vordb::vnode
