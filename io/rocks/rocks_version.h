// The version of the linked RocksDB library.
#pragma once

#include <string>

namespace vordb::io {

// Returns, for example, "7.8.3".
std::string rocksdb_version();

}  // namespace vordb::io
