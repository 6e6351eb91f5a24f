#include "io/rocks/rocks_version.h"

#include "rocksdb/version.h"

namespace vordb::io {

std::string rocksdb_version() { return rocksdb::GetRocksVersionAsString(); }

}  // namespace vordb::io
