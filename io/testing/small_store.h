// RocksStore options for tests, with buffers so small that even a little data is flushed to table
// files.
#pragma once

#include <doctest/doctest.h>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "io/rocks/rocks_store.h"

namespace vordb::io {

inline RocksStoreOptions small_store_options(const std::string& directory, uint16_t families = 2) {
  RocksStoreOptions options;
  options.directory = directory;
  options.column_families = families;
  options.cf_write_buffer_size_mb = 1;
  options.block_cache_size_mb = 4;
  options.min_free_mb = 1;
  options.reclaim_interval_ms = 0;
  return options;
}

inline std::unique_ptr<RocksStore> open_store(const RocksStoreOptions& options) {
  auto store = RocksStore::open(options, nullptr);
  REQUIRE_MESSAGE(store.ok(), store.status());
  return *std::move(store);
}

}  // namespace vordb::io
