# Each top-level directory is one library. Dependencies point in one direction, which
# properties/architecture_test.cc enforces:
#
#     { server -> io, sim } -> core -> proto
#
# The simulator's command line, sim/cli, also shares the argument parsing in server/common.
#
# Sources are globbed, so a new file needs no entry here. cmake/targets.cmake describes how a file's
# path determines its target.

cmake_minimum_required(VERSION 4.4)
project(vordb VERSION 0.2.0 LANGUAGES CXX)

option(BUILD_TESTING "Build the tests and the proofs (implies the simulator)" ON)
option(VORDB_SIMULATOR "Build the simulator, vordb-sim" ON)
option(VORDB_WERROR "Treat compiler warnings as errors" OFF)
option(VORDB_STATIC_LIBS "Link RocksDB, protobuf and jemalloc statically" OFF)
set(VORDB_ROCKSDB_ROOT "" CACHE PATH "The installation prefix of a RocksDB to use instead of the system's")
option(VORDB_JEMALLOC "Use jemalloc as the allocator" ON)
option(VORDB_SYSTEMD "Report readiness to systemd" ON)
option(VORDB_LTO "Enable link-time optimization" OFF)
set(VORDB_SANITIZE "" CACHE STRING "Value of -fsanitize=, for example address,undefined")

if(BUILD_TESTING)
  set(VORDB_SIMULATOR ON)
endif()
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin")
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

include(cmake/flags.cmake)
include(cmake/dependencies.cmake)
include(cmake/embed.cmake)
include(cmake/precompile.cmake)
include(cmake/targets.cmake)
include(cmake/version.cmake)

vordb_proto_library()
vordb_version_library()

vordb_library(vordb_core core EXCLUDE "/testing/|^core/(node|tool)/"
  PUBLIC vordb_proto xxhash::xxhash sodium::sodium lua_bitop::lua_bitop lua::lua OpenSSL::Crypto
         nlohmann_json::nlohmann_json
         absl::btree absl::fixed_array absl::flat_hash_map absl::flat_hash_set absl::hash
         absl::inlined_vector absl::span absl::status absl::statusor absl::strings)
target_include_directories(vordb_core SYSTEM PUBLIC "${VORDB_UTFCPP_INCLUDE}")
vordb_compile_rules()
vordb_library(vordb_node core INCLUDE "^core/(node|tool)/"
  UNOPTIMIZED node/access/remaining_access node/admin/ node/http/.*_admin node/metrics/stat_metrics
              node/runtime/admin_service node/runtime/node_runtime node/runtime/shutdown
              tool/dump.cc tool/jobs tool/load
  PUBLIC vordb_core Boost::headers fmt::fmt hiredis::hiredis zstd::zstd Threads::Threads)
vordb_embed(vordb_node vordb::static_files core/node/console/console.* docs/reference/openapi.yaml)
vordb_library(vordb_io io EXCLUDE "/testing/"
  UNOPTIMIZED access/secret_file http/http_client metrics/metrics_ net/certificate node/runtime
              node/security_file_loader recorder/recorder_directory rocks/data_dir rocks/rocks_options
  PUBLIC vordb_node rocksdb::rocksdb OpenSSL::SSL OpenSSL::Crypto spdlog::spdlog prometheus-cpp::core
         absl::str_format)
vordb_library(vordb_server_common server/common UNOPTIMIZED .*
  PUBLIC vordb_core vordb_version CLI11::CLI11)
vordb_library(vordb_server server EXCLUDE "^server/(bench|common)/" UNOPTIMIZED .*
  PUBLIC vordb_server_common vordb_io vordb_systemd tomlplusplus::tomlplusplus)
vordb_library(vordb_bench server/bench
  UNOPTIMIZED bench_nodes bench_report bench_runs bench_ycsb local_cluster
  PUBLIC vordb_server)

vordb_program(vordb server/vordb_main.cc vordb_server vordb_allocator)
vordb_program(vordb-cli server/vordb_cli_main.cc vordb_server)
vordb_program(vordb-bench server/vordb_bench_main.cc vordb_bench)
include(cmake/package.cmake)

if(VORDB_SIMULATOR)
  vordb_library(vordb_core_testing core INCLUDE "/testing/"
    PUBLIC vordb_core)
  vordb_library(vordb_sim sim EXCLUDE "^sim/cli/|/testing/"
    UNOPTIMIZED explore/counterexample_replay explore/explorations explore/models export/
                flight/call_collector flight/flight_timeline flight/key_filter replay/blame
                replay/debugger replay/golden replay/shrink.cc replay/signature replay/timeline
                report/ "scenario/(random|scenario|scripted|settings|step)"
    PUBLIC vordb_core_testing vordb_node SQLite3::SQLite3 absl::time)
  vordb_embed(vordb_sim vordb::sim::page_files sim/report/*.html sim/report/*.css sim/report/*.js)
  vordb_embed(vordb_sim vordb::sim::schema_files scenarios/schema.json)
  vordb_library(vordb_sim_cli sim/cli UNOPTIMIZED .*
    PUBLIC vordb_server_common vordb_sim edit::edit Boost::headers)
  vordb_program(vordb-sim sim/cli/vordb_sim_main.cc vordb_sim_cli vordb_allocator)
endif()

if(BUILD_TESTING)
  enable_testing()
  include(cmake/tests.cmake)
  include(cmake/check_headers.cmake)
  include(cmake/proofs.cmake)

  vordb_library(vordb_properties_support properties EXCLUDE "^properties/proofs/"
    PUBLIC vordb_io vordb_sim)
  vordb_proofs()
  vordb_program(vordb-request-cost properties/request_cost/request_cost_main.cc
    OPTIMIZED vordb_core_testing vordb_allocator)
  vordb_fuzzer()
  vordb_disk_fault_library()

  vordb_tests(core PRIVATE vordb_core_testing vordb_node)
  vordb_tests(io PRIVATE vordb_io)
  vordb_tests(sim PRIVATE vordb_sim_cli vordb_allocator)
  vordb_tests(server PRIVATE vordb_bench vordb_sim_cli
    RUNS vordb vordb-cli vordb-bench vordb-sim vordb_disk_faults)
  # Contract tests run the same cases against the real and the simulated side of each interface.
  vordb_tests(properties PRIVATE vordb_properties_support vordb_prover vordb_sim_cli rapidcheck
    RUNS core_test sim_test vordb-sim vordb-proofs vordb-request-cost)

  vordb_mutants_test()
  vordb_system_test(api_test)
  vordb_system_test(defaults_test)
  vordb_system_test(operations_test)
  vordb_system_test(redis_test)
  vordb_system_test(redis_cluster_test)
  vordb_system_test(redis_limits_test)
  vordb_system_test(redis_compatibility_test)
  vordb_system_test(serve_test)
  vordb_system_test(upgrade_test)

  vordb_check_headers(core vordb_core_testing vordb_node)
  vordb_check_headers(io vordb_io)
  vordb_check_headers(sim vordb_sim_cli)
  vordb_check_headers(server vordb_bench vordb_sim_cli)
  vordb_check_headers(properties vordb_properties_support rapidcheck)
endif()
