# The build of VorDB: one target a folder, dependencies one way only
#
#     server -> { io, sim } -> core -> proto
#
# Sources are globbed (CONFIGURE_DEPENDS): a new file needs no line here. What decides where a file
# goes is its name; cmake/targets.cmake lists the rules. properties/architecture_test.cc checks that
# sources, headers and the linked objects keep to the arrows above.

cmake_minimum_required(VERSION 3.25)
project(vordb LANGUAGES CXX)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin")
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

include(cmake/flags.cmake)
include(cmake/dependencies.cmake)
include(cmake/precompile.cmake)
include(cmake/targets.cmake)
include(cmake/embed.cmake)
include(cmake/tests.cmake)
include(cmake/check_headers.cmake)
include(cmake/proofs.cmake)

enable_testing()

vordb_proto_library()
vordb_library(core PUBLIC vordb_proto xxhash::xxhash sodium::sodium
              absl::btree absl::fixed_array absl::flat_hash_map absl::flat_hash_set absl::hash
              absl::inlined_vector absl::span absl::status absl::statusor absl::strings)
vordb_compile_rules()
vordb_library(io PUBLIC vordb_core rocksdb::rocksdb Boost::headers Boost::system
              OpenSSL::SSL OpenSSL::Crypto spdlog::spdlog fmt::fmt prometheus-cpp::core
              nlohmann_json::nlohmann_json Threads::Threads)
vordb_core_testing_library()
vordb_library(sim PUBLIC vordb_core_testing nlohmann_json::nlohmann_json xxhash::xxhash zstd::zstd
              SQLite::SQLite3 valijson)
vordb_embed_page(vordb_sim sim/report)
vordb_embed_schema(vordb_sim scenarios/schema.json)
vordb_server_programs()
vordb_proofs()
vordb_request_cost()
vordb_fuzzer()
target_precompile_headers(vordb_core PRIVATE ${VORDB_CORE_HEADERS})
target_precompile_headers(vordb_core_testing PRIVATE ${VORDB_CORE_HEADERS})
target_precompile_headers(vordb_io PRIVATE ${VORDB_IO_HEADERS})
target_precompile_headers(vordb_sim PRIVATE ${VORDB_CORE_HEADERS})
target_precompile_headers(vordb_server PRIVATE ${VORDB_SERVER_HEADERS})

vordb_tests(core PRIVATE vordb_core_testing)
vordb_tests(io PRIVATE vordb_io)
vordb_tests(sim PRIVATE vordb_sim)
vordb_tests(server PRIVATE vordb_server vordb_server_sim)
vordb_disk_fault_library()
# Contract tests run the same cases against both sides of each door, so properties sees both.
vordb_tests(properties PRIVATE vordb_properties_support vordb_prover rapidcheck)

vordb_check_headers(core vordb_core_testing)
vordb_check_headers(io vordb_io)
vordb_check_headers(sim vordb_sim)
vordb_check_headers(server vordb_server vordb_server_sim)
vordb_check_headers(properties vordb_properties_support rapidcheck)
