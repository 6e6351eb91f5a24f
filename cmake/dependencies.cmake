# Finds the third-party libraries on the system and reports all missing ones at once. Nothing is
# downloaded or vendored. On Debian, `make deps` installs them.

# Sanitizers need their own allocator, and shared libraries keep uninstrumented code apart in reports.
if(VORDB_SANITIZE)
  set(VORDB_STATIC_LIBS OFF)
  set(VORDB_JEMALLOC OFF)
endif()

set(missing "")

# vordb_find_package(<name> <Debian package> <find_package arguments>...)
macro(vordb_find_package name debian)
  find_package(${name} ${ARGN} QUIET)
  if(NOT ${name}_FOUND)
    string(APPEND missing "  ${name} (Debian: ${debian})${needed_by}\n")
  endif()
endmacro()

# vordb_find_library(<name> <Debian package> <header> <library file or name>): defines <name>::<name>
# for a library without a usable CMake package.
macro(vordb_find_library name debian header library)
  string(MAKE_C_IDENTIFIER "VORDB_${library}" variable)
  find_path(${variable}_INCLUDE ${header})
  find_library(${variable}_LIBRARY ${library})
  if(${variable}_INCLUDE AND ${variable}_LIBRARY)
    add_library(${name}::${name} UNKNOWN IMPORTED GLOBAL)
    set_target_properties(${name}::${name} PROPERTIES
      IMPORTED_LOCATION "${${variable}_LIBRARY}"
      INTERFACE_INCLUDE_DIRECTORIES "${${variable}_INCLUDE}")
  else()
    string(APPEND missing "  ${name} (Debian: ${debian})${needed_by}\n")
  endif()
endmacro()

# Static linking saves an indirect call for each library function and thread-local variable.
set(Protobuf_USE_STATIC_LIBS ${VORDB_STATIC_LIBS})
set(rocksdb_library rocksdb)
set(jemalloc_library jemalloc)
if(VORDB_STATIC_LIBS)
  set(rocksdb_library librocksdb.a)
  set(jemalloc_library libjemalloc_pic.a)
endif()

set(needed_by "")
find_package(Threads REQUIRED)
vordb_find_package(Protobuf libprotobuf-dev)
if(NOT Protobuf_PROTOC_EXECUTABLE)
  string(APPEND missing "  protoc (Debian: protobuf-compiler)\n")
endif()
vordb_find_package(absl libabsl-dev CONFIG)
vordb_find_package(OpenSSL libssl-dev 3.0)
vordb_find_package(Boost libboost-dev 1.74 CONFIG)
vordb_find_package(fmt libfmt-dev CONFIG)
vordb_find_package(spdlog libspdlog-dev CONFIG)
vordb_find_package(prometheus-cpp prometheus-cpp-dev CONFIG)
vordb_find_package(nlohmann_json nlohmann-json3-dev CONFIG)
vordb_find_package(tomlplusplus libtomlplusplus-dev CONFIG)
vordb_find_package(CLI11 libcli11-dev CONFIG)
vordb_find_library(xxhash libxxhash-dev xxhash.h xxhash)
vordb_find_library(hiredis libhiredis-dev hiredis/hiredis.h hiredis)
vordb_find_library(sodium libsodium-dev sodium.h sodium)
vordb_find_library(zstd libzstd-dev zstd.h zstd)
# The C++ build of Lua raises errors as exceptions. The shared bitop library would load the C build.
vordb_find_library(lua liblua5.1-0-dev lua5.1/lua.hpp liblua5.1-c++.a)
vordb_find_library(lua_bitop lua-bitop-dev lua5.1/lua-bitop.h liblua5.1-bitop.a)
if(VORDB_ROCKSDB_ROOT)
  # The shared library names its own dependencies, which differ between builds.
  find_library(rocksdb_in_root NAMES rocksdb PATHS "${VORDB_ROCKSDB_ROOT}" PATH_SUFFIXES lib lib64
    "lib/${CMAKE_LIBRARY_ARCHITECTURE}" NO_DEFAULT_PATH NO_CACHE)
  if(NOT rocksdb_in_root MATCHES "\\.so$" OR NOT EXISTS "${VORDB_ROCKSDB_ROOT}/include/rocksdb/db.h")
    message(FATAL_ERROR "VORDB_ROCKSDB_ROOT is ${VORDB_ROCKSDB_ROOT}, which lacks include/rocksdb/db.h or "
      "lib/librocksdb.so. Set it to the prefix of a RocksDB installation with a shared library, or to "
      "an empty string for the system's RocksDB.")
  endif()
  add_library(rocksdb::rocksdb SHARED IMPORTED GLOBAL)
  set_target_properties(rocksdb::rocksdb PROPERTIES IMPORTED_LOCATION "${rocksdb_in_root}"
    INTERFACE_INCLUDE_DIRECTORIES "${VORDB_ROCKSDB_ROOT}/include"
    # The prefix may have a newer C++ runtime than the compiler's, which the programs then load.
    INTERFACE_LINK_OPTIONS "LINKER:--allow-shlib-undefined")
  set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)
else()
  vordb_find_library(rocksdb librocksdb-dev rocksdb/db.h ${rocksdb_library})
endif()
# Header-only. The name of its CMake target differs between versions 3 and 4.
find_path(VORDB_UTFCPP_INCLUDE utf8cpp/utf8/core.h)
if(NOT VORDB_UTFCPP_INCLUDE)
  string(APPEND missing "  utfcpp (Debian: libutfcpp-dev)\n")
endif()

if(VORDB_JEMALLOC)
  set(needed_by ", or configure with -DVORDB_JEMALLOC=OFF")
  vordb_find_library(jemalloc libjemalloc-dev jemalloc/jemalloc.h ${jemalloc_library})
endif()

if(VORDB_SYSTEMD)
  set(needed_by ", or configure with -DVORDB_SYSTEMD=OFF")
  vordb_find_library(systemd libsystemd-dev systemd/sd-daemon.h systemd)
endif()

if(VORDB_SIMULATOR)
  set(needed_by ", or configure with -DBUILD_TESTING=OFF -DVORDB_SIMULATOR=OFF")
  vordb_find_package(SQLite3 libsqlite3-dev)
  vordb_find_library(edit libedit-dev editline/readline.h edit)
endif()

if(BUILD_TESTING)
  set(needed_by ", or configure with -DBUILD_TESTING=OFF")
  vordb_find_package(doctest doctest-dev CONFIG)
  vordb_find_package(rapidcheck librapidcheck-dev CONFIG)
  vordb_find_library(z3 libz3-dev z3++.h z3)
endif()

if(missing)
  message(FATAL_ERROR "Missing libraries:\n${missing}"
    "Install their development packages (on Debian: make deps), or add their location to "
    "CMAKE_PREFIX_PATH.")
endif()

target_link_libraries(lua_bitop::lua_bitop INTERFACE lua::lua)

if(BUILD_TESTING)
  # RapidCheck uses std::aligned_storage, which C++23 deprecates.
  target_compile_options(rapidcheck INTERFACE -Wno-deprecated-declarations)
endif()

if(VORDB_STATIC_LIBS AND NOT VORDB_ROCKSDB_ROOT)
  target_link_libraries(rocksdb::rocksdb INTERFACE snappy z bz2 lz4 zstd)
endif()

# Nodes free memory on other threads than the one that allocated it, and the simulator allocates many
# small objects. jemalloc is faster than glibc's allocator at both.
add_library(vordb_allocator INTERFACE)
if(VORDB_JEMALLOC)
  target_link_libraries(vordb_allocator INTERFACE jemalloc::jemalloc)
endif()

add_library(vordb_systemd INTERFACE)
if(VORDB_SYSTEMD)
  target_link_libraries(vordb_systemd INTERFACE systemd::systemd)
  target_compile_definitions(vordb_systemd INTERFACE VORDB_SYSTEMD)
endif()
