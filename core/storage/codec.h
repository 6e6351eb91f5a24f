// Conversion between core's values and the protobuf messages on disks and between peers. Encoding
// is canonical: equal values give equal bytes. Decoding refuses malformed messages and never
// asserts.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "core/base/message_writer.h"
#include "core/crdt/entry.h"
#include "core/crdt/vnode_clock.h"
#include "proto/storage.pb.h"

namespace vordb {

void to_pb(const crdt::ReplicaId& from, pb::ReplicaId* to);
crdt::ReplicaId from_pb(const pb::ReplicaId& from);
void to_pb(const crdt::Dot& from, pb::Dot* to);
crdt::Dot from_pb(const pb::Dot& from);

using ReplicaClocks = google::protobuf::RepeatedPtrField<pb::ReplicaClock>;
void to_pb(const crdt::VnodeClock& from, ReplicaClocks* to);
void to_pb(const crdt::VersionVector& from, ReplicaClocks* to);
void to_pb(const crdt::VnodeClock::Replica& from, pb::ReplicaClock* to);
// Adds the dots of one replica to a clock.
void join_from_pb(const pb::ReplicaClock& from, crdt::VnodeClock* to);
crdt::VnodeClock clock_from_pb(const ReplicaClocks& from);
crdt::VersionVector vector_from_pb(const ReplicaClocks& from);

void to_pb(const crdt::Entry& from, pb::Entry* to);
// InvalidArgument if live dots are unsorted, repeated or have counter 0.
absl::Status from_pb(const pb::Entry& from, crdt::Entry* to);

// Write a field that is a ReplicaId, and the fields of a ReplicaClock.
void write_id(uint32_t field, const crdt::ReplicaId& id, MessageWriter& out);
void write_clock(const crdt::ReplicaId& id, uint64_t base,
                 absl::Span<const crdt::VnodeClock::Range> above, MessageWriter& out);

// ---- records: a message and an 8-byte checksum over the record's key and the message ----
// The checksum is end to end: it catches errors that the block checksums of the storage engine
// cannot, such as a record that is returned for another key.

std::string seal_record(std::string_view key, const google::protobuf::MessageLite& message);
// DataLoss when the checksum is wrong or the message does not parse.
absl::Status open_record(std::string_view key, std::string_view value,
                         google::protobuf::MessageLite* message);

// For records that almost each mutation writes, without a protobuf object in between.
std::string encode_clock_row(std::string_view record_key, const crdt::VnodeClock::Replica& replica);
std::string encode_entry(std::string_view record_key, const crdt::Entry& entry);
absl::Status decode_entry(std::string_view record_key, std::string_view value, crdt::Entry* entry);

}  // namespace vordb
