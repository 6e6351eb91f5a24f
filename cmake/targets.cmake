# Where a source file goes:
#
#   proto/*.proto              -> vordb_proto, included as "proto/x.pb.h"
#   core/ io/ sim/ **/*.cc     -> vordb_core, vordb_io, vordb_sim
#   core/**/testing/*.cc       -> vordb_core_testing: what tests and the simulator share
#   server/<name>_main.cc      -> program <name> with - for _, e.g. vordb_cli_main.cc -> vordb-cli
#   server/common/**/*.cc      -> vordb_server_common: linked by every program; sees core only
#   server/sim/**/*.cc         -> vordb_server_sim: linked by vordb-sim only; sees sim, never io
#   other server/**/*.cc       -> vordb_server: linked by every program but vordb-sim; sees io
#   properties/proofs/**/*.cc  -> vordb-proofs (cmake/proofs.cmake)
#   core/schema/rule_compiler_main.cc -> a tool of the build, which makes a source of vordb_core
#   properties/request_cost/   -> vordb-request-cost, which a profiler counts
#   io/testing/fuzz_main.cc    -> vordb-fuzz, in the preset fuzz only
#   io/testing/disk_fault_preload.cc -> libvordb_disk_faults.so, which tests preload into nodes
#   other properties/**/*.cc   -> vordb_properties_support (helpers of the property suites)
#   any *_test.cc              -> the test program of its folder (cmake/tests.cmake)
#
# A folder without sources yet still gets its target, built from cmake/empty.cc.

# Sets `out` to the sources below `folder` (relative to the checkout) that are neither tests nor
# programs.
function(vordb_sources out folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${CMAKE_SOURCE_DIR}/${folder}/*.cc")
  list(FILTER sources EXCLUDE REGEX "_(test|main)\\.cc$")
  set(${out} ${sources} PARENT_SCOPE)
endfunction()

function(vordb_static_library target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;PUBLIC")
  if(NOT arg_SOURCES)
    set(arg_SOURCES "${CMAKE_SOURCE_DIR}/cmake/empty.cc")
  endif()
  add_library(${target} STATIC ${arg_SOURCES})
  target_include_directories(${target} PUBLIC "${CMAKE_SOURCE_DIR}")
  target_link_libraries(${target} PUBLIC ${arg_PUBLIC} PRIVATE vordb_flags)
  vordb_group_sources(${target})
endfunction()

# vordb_library(<folder> PUBLIC <targets>...): the library vordb_<folder>.
function(vordb_library folder)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "PUBLIC")
  vordb_sources(sources ${folder})
  list(FILTER sources EXCLUDE REGEX "/testing/")
  vordb_static_library(vordb_${folder} SOURCES ${sources} PUBLIC ${arg_PUBLIC})
endfunction()

# The rules that the schema states for its fields, as code (core/schema/compiled_rules.h).
function(vordb_compile_rules)
  set(schema "${CMAKE_SOURCE_DIR}/core/schema")
  add_executable(rule-compiler "${schema}/rule_compiler_main.cc" "${schema}/constraint_rules.cc"
                 "${CMAKE_SOURCE_DIR}/core/base/assert.cc")
  target_include_directories(rule-compiler PRIVATE "${CMAKE_SOURCE_DIR}")
  target_link_libraries(rule-compiler PRIVATE vordb_proto absl::flat_hash_map absl::strings
                        vordb_flags)
  set(compiled "${CMAKE_BINARY_DIR}/gen/compiled_rules.cc")
  add_custom_command(OUTPUT "${compiled}" COMMAND rule-compiler > "${compiled}"
                     DEPENDS rule-compiler COMMENT "Compiling the rules of the schema" VERBATIM)
  target_sources(vordb_core PRIVATE "${compiled}")
endfunction()

# Nodes and disks in memory, for tests of core and for the simulator. No program that serves data
# links them.
function(vordb_core_testing_library)
  vordb_sources(sources core)
  list(FILTER sources INCLUDE REGEX "/testing/")
  vordb_static_library(vordb_core_testing SOURCES ${sources} PUBLIC vordb_core)
endfunction()

function(vordb_proto_library)
  set(gen "${CMAKE_BINARY_DIR}/gen")
  set(fresh "${CMAKE_BINARY_DIR}/gen-fresh")
  file(MAKE_DIRECTORY "${gen}/proto" "${fresh}/proto")
  file(GLOB protos CONFIGURE_DEPENDS "${CMAKE_SOURCE_DIR}/proto/*.proto")
  set(generated)
  foreach(proto IN LISTS protos)
    get_filename_component(stem "${proto}" NAME_WE)
    set(outputs "${gen}/proto/${stem}.pb.cc" "${gen}/proto/${stem}.pb.h")
    # Each depends on all schema files: they import each other, and protoc takes milliseconds. Only
    # what came out different is copied: a comment or a bound changed does not rebuild all of core.
    add_custom_command(
      OUTPUT ${outputs}
      COMMAND protobuf::protoc "--proto_path=${CMAKE_SOURCE_DIR}" "--cpp_out=${fresh}" "${proto}"
      COMMAND ${CMAKE_COMMAND} -E copy_if_different
              "${fresh}/proto/${stem}.pb.cc" "${fresh}/proto/${stem}.pb.h" "${gen}/proto"
      DEPENDS ${protos}
      COMMENT "protoc proto/${stem}.proto"
      VERBATIM)
    list(APPEND generated ${outputs})
  endforeach()
  add_custom_target(schema_sources DEPENDS ${generated})  # enough for an editor
  if(NOT generated)
    set(generated "${CMAKE_SOURCE_DIR}/cmake/empty.cc")
  endif()
  add_library(vordb_proto STATIC ${generated})
  set_target_properties(vordb_proto PROPERTIES UNITY_BUILD OFF)
  target_compile_options(vordb_proto PRIVATE -w)
  target_include_directories(vordb_proto SYSTEM PUBLIC "${gen}")
  target_link_libraries(vordb_proto PUBLIC protobuf::libprotobuf)
endfunction()

# The programs, and the libraries that hold the rest of server/ and of properties/.
function(vordb_server_programs)
  vordb_sources(sources server)
  set(common ${sources})
  list(FILTER common INCLUDE REGEX "/server/common/")
  set(sim ${sources})
  list(FILTER sim INCLUDE REGEX "/server/sim/")
  set(server ${sources})
  list(FILTER server EXCLUDE REGEX "/server/(common|sim)/")

  vordb_static_library(vordb_server_common SOURCES ${common} PUBLIC vordb_core CLI11::CLI11)
  vordb_static_library(vordb_server SOURCES ${server}
    PUBLIC vordb_server_common vordb_io tomlplusplus::tomlplusplus)
  vordb_static_library(vordb_server_sim SOURCES ${sim}
    PUBLIC vordb_server_common vordb_sim edit::edit)

  vordb_sources(support properties)
  list(FILTER support EXCLUDE REGEX "/properties/proofs/")
  vordb_static_library(vordb_properties_support SOURCES ${support} PUBLIC vordb_io vordb_sim)

  file(GLOB mains CONFIGURE_DEPENDS "${CMAKE_SOURCE_DIR}/server/*_main.cc")
  set(programs)
  foreach(main IN LISTS mains)
    get_filename_component(name "${main}" NAME_WE)
    string(REGEX REPLACE "_main$" "" name "${name}")
    string(REPLACE "_" "-" name "${name}")
    # Mind the dash: the target vordb-sim is the program, vordb_sim the library.
    add_executable(${name} "${main}")
    if(name STREQUAL "vordb-sim")
      target_link_libraries(${name} PRIVATE vordb_server_sim vordb_flags)
    else()
      target_link_libraries(${name} PRIVATE vordb_server vordb_flags)
    endif()
    list(APPEND programs ${name})
  endforeach()
  # A node allocates for each request and frees much later on another thread; a simulated world is
  # made of small pieces. Sanitizers bring an allocator of their own.
  if(NOT VORDB_SANITIZE)
    find_library(VORDB_JEMALLOC libjemalloc_pic.a REQUIRED)
    foreach(program vordb vordb-sim)
      target_link_libraries(${program} PRIVATE "${VORDB_JEMALLOC}")
    endforeach()
  endif()
  set(VORDB_PROGRAMS ${programs} PARENT_SCOPE)
endfunction()

function(vordb_fuzzer)
  if(NOT VORDB_SANITIZE MATCHES fuzzer)
    return()
  endif()
  add_executable(vordb-fuzz io/testing/fuzz_main.cc)
  target_link_libraries(vordb-fuzz PRIVATE vordb_io doctest::doctest vordb_flags)
  target_compile_definitions(vordb-fuzz PRIVATE DOCTEST_CONFIG_DISABLE)
  target_link_options(vordb-fuzz PRIVATE -fsanitize=fuzzer)
endfunction()

# Not instrumented: it is loaded before the sanitizer's runtime.
function(vordb_disk_fault_library)
  add_library(vordb_disk_faults MODULE io/testing/disk_fault_preload.cc)
  target_include_directories(vordb_disk_faults PRIVATE "${CMAKE_SOURCE_DIR}")
  target_link_libraries(vordb_disk_faults PRIVATE vordb_flags ${CMAKE_DL_LIBS})
  target_compile_options(vordb_disk_faults PRIVATE -fno-sanitize=all)
  target_link_options(vordb_disk_faults PRIVATE -fno-sanitize=all)
  add_dependencies(server_test vordb_disk_faults)
endfunction()

function(vordb_request_cost)
  add_executable(vordb-request-cost properties/request_cost/request_cost_main.cc)
  target_link_libraries(vordb-request-cost
    PRIVATE vordb_core_testing vordb_flags ${VORDB_JEMALLOC})
  set(VORDB_PROGRAMS ${VORDB_PROGRAMS} vordb-request-cost PARENT_SCOPE)
endfunction()
