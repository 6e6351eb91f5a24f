// Converts between CRDT types and the protobuf messages used on disk and between peers. Encoding is
// canonical: equal values give equal bytes. Decoding never asserts on malformed input.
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
// Adds the dots (mutation IDs) of one replica to a vnode clock.
void join_from_pb(const pb::ReplicaClock& from, crdt::VnodeClock* to);
crdt::VnodeClock clock_from_pb(const ReplicaClocks& from);
crdt::VersionVector vector_from_pb(const ReplicaClocks& from);

void to_pb(const crdt::Entry& from, pb::Entry* to);
// Returns InvalidArgument if live dots are unsorted, duplicated or have counter 0.
absl::Status from_pb(const pb::Entry& from, crdt::Entry* to);

// write_id() and write_dot() write a ReplicaId or Dot as field number `field`. write_clock() writes
// the fields of a ReplicaClock.
void write_id(uint32_t field, const crdt::ReplicaId& id, MessageWriter& out);
void write_dot(uint32_t field, const crdt::Dot& dot, MessageWriter& out);
void write_clock(const crdt::ReplicaId& id, uint64_t base,
                 absl::Span<const crdt::VnodeClock::Range> above, MessageWriter& out);

// ---- records: a message followed by an 8-byte checksum of the record's key and the message ----
//
// The checksum is end to end. It detects errors that the storage engine's block checksums cannot,
// such as a value returned for the wrong key.

std::string encode_record(std::string_view key, const google::protobuf::MessageLite& message);
// Turns an encoded message into a record.
void append_checksum(std::string_view key, std::string& message);
// Returns DataLoss on a checksum mismatch or if the message cannot be parsed.
absl::Status decode_record(std::string_view key, std::string_view value,
                           google::protobuf::MessageLite* message);

// Fast paths for the records that nearly every mutation writes. The encoders do not build a
// protobuf object. decode_entry() returns DataLoss for a corrupt record.
std::string encode_clock_row(std::string_view record_key, const crdt::VnodeClock::Replica& replica);
std::string encode_entry(std::string_view record_key, const crdt::Entry& entry);
absl::Status decode_entry(std::string_view record_key, std::string_view value, crdt::Entry* entry);

}  // namespace vordb
