// Replaces core/crdt/number.h when vordb-proofs compiles the sources of core/crdt. It defines the
// same type names as symbolic numbers.
#pragma once

#include "properties/proofs/symbolic.h"

namespace vordb {
using Number = proofs::Symbolic<64>;
}

namespace vordb::crdt {
using CounterTotal = proofs::Symbolic<128>;
}
