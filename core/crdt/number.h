// The integer types that the CRDTs use for sequence numbers, timestamps and totals. vordb-proofs
// compiles the same sources with symbolic integers (properties/proofs/core/crdt/number.h) to prove
// their laws for all values.
#pragma once

#include <cstdint>

namespace vordb {

using Number = uint64_t;

}  // namespace vordb

namespace vordb::crdt {

// One replica's total of increments or decrements. A 64-bit counter can traverse its whole range
// any number of times, so the totals need more bits.
using CounterTotal = unsigned __int128;

}  // namespace vordb::crdt
