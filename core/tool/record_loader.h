// Writes dump records to a cluster. Registers and set elements can be sent again after a
// failure. A counter update that may or may not have been applied cannot be sent again, because it
// could count twice. Such a counter is *unverified*: it is later read from all replicas and
// corrected. Idempotency keys are not used, because they expire and depend on a single replica.
//
// A list is written in order, by requests that check its length. That check cannot see a request
// that only a failed replica has applied, so after an unknown outcome the load pauses until it can
// read the length from all replicas.
#pragma once

#include <cstddef>

#include "core/api/operations.h"
#include "core/tool/bulk_client.h"

namespace vordb {

using UnverifiedCounters = google::protobuf::RepeatedPtrField<pb::DumpData>;

// Writes the records to a bucket of this type. Counters must not exist yet, and are read back
// to detect another writer. Appends unverified counters to `unverified`. Set `may_have_lists`
// if an earlier call may have written some of the list elements.
void load_records(BulkClient& client, BucketType type, pb::DumpData&& data,
                  UnverifiedCounters& unverified, bool may_have_lists = false);

// Reads each unverified counter, corrects its value, and removes it from `unverified`. A counter
// stays in `unverified` if one of its replicas is unreachable for `retry_seconds`. It is safe to
// call this again after any failure.
void verify_counters(BulkClient& client, UnverifiedCounters& unverified, int retry_seconds);

size_t counter_count(const UnverifiedCounters& unverified);
bool has_expired(const pb::DumpRecord& record, uint64_t now_ms);
// Removes the records that have expired at `now_ms`, and returns their number.
size_t erase_expired(pb::DumpData& data, uint64_t now_ms);

}  // namespace vordb
