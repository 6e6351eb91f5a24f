// Simulates corruption that checksums cannot detect: a well-formed record with a wrong value.
#pragma once

#include <doctest/doctest.h>

#include <string>

#include "core/storage/codec.h"
#include "core/vnode/testing/memory_disk.h"

namespace vordb::sim {

// Changes the first register with value `from` to `to`, keeping its mutation ID.
inline void corrupt_register(MemoryDisk& disk, const std::string& from, const std::string& to) {
  for (auto& [key, value] : disk.records()) {
    crdt::Entry entry;
    if (!decode_entry(key.second, value, &entry).ok() || entry.live.empty()) continue;
    if (entry.live[0].payload.value != from) continue;
    entry.live[0].payload.value = to;
    value = encode_entry(key.second, entry);
    return;
  }
  FAIL("no register has this value");
}

}  // namespace vordb::sim
