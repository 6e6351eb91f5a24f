# Third-party packages, all from Debian 12 (`make deps` installs them). Nothing is downloaded or
# vendored at configure time.

# Libraries that each request calls often are linked statically: a call into a shared one costs a jump
# more, and each look at a thread-local variable of it a function call. Sanitizer builds use the
# shared libraries, which keeps the uninstrumented code apart in reports.
if(NOT VORDB_SANITIZE)
  set(Protobuf_USE_STATIC_LIBS ON)
endif()

find_package(Threads REQUIRED)
find_package(Protobuf REQUIRED)
find_package(absl REQUIRED CONFIG)
find_package(OpenSSL REQUIRED)
find_package(SQLite3 REQUIRED)
find_package(Boost 1.74 REQUIRED COMPONENTS headers system CONFIG)
find_package(spdlog REQUIRED CONFIG)
find_package(fmt REQUIRED CONFIG)
find_package(prometheus-cpp REQUIRED CONFIG)
find_package(nlohmann_json REQUIRED CONFIG)
find_package(valijson REQUIRED CONFIG)
find_package(tomlplusplus REQUIRED CONFIG)
find_package(CLI11 REQUIRED CONFIG)
find_package(doctest REQUIRED CONFIG)
find_package(rapidcheck REQUIRED CONFIG)

# Debian ships no CMake package for xxHash, libsodium, zstd and Z3, and that of RocksDB does not find
# what its static library needs; each is one header folder and one library.
function(vordb_import_library target header)
  string(MAKE_C_IDENTIFIER "VORDB_${target}" variable)
  find_path(${variable}_INCLUDE ${header} REQUIRED)
  find_library(${variable}_LIBRARY NAMES ${ARGN} REQUIRED)
  add_library(${target} UNKNOWN IMPORTED GLOBAL)
  set_target_properties(${target} PROPERTIES
    IMPORTED_LOCATION "${${variable}_LIBRARY}"
    INTERFACE_INCLUDE_DIRECTORIES "${${variable}_INCLUDE}")
endfunction()

vordb_import_library(xxhash::xxhash xxhash.h xxhash)
vordb_import_library(sodium::sodium sodium.h sodium)
vordb_import_library(zstd::zstd zstd.h zstd)
vordb_import_library(edit::edit editline/readline.h edit)
if(VORDB_SANITIZE)
  vordb_import_library(rocksdb::rocksdb rocksdb/db.h rocksdb)
else()
  vordb_import_library(rocksdb::rocksdb rocksdb/db.h librocksdb.a)
  target_link_libraries(rocksdb::rocksdb INTERFACE snappy z bz2 lz4 zstd)
endif()
vordb_import_library(z3::z3 z3++.h z3)
