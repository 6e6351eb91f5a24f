# A file's path determines its target:
#
#   proto/*.proto            vordb_proto; included as "proto/x.pb.h"
#   core/, io/, sim/         vordb_core, vordb_io, vordb_sim
#   core/node/, core/tool/   vordb_node: connections, peer links, administration, dumps and loads
#   core/**/testing/         vordb_core_testing: in-memory nodes and disks for tests and the simulator
#   server/common/           vordb_server_common: used by every program; depends only on core
#   sim/cli/                 vordb_sim_cli: the commands of vordb-sim; never depends on io
#   server/bench/            vordb_bench: the benchmark
#   the rest of server/      vordb_server: the node's configuration and the CLI
#   properties/proofs/       vordb-proofs (cmake/proofs.cmake)
#   the rest of properties/  vordb_properties_support
#   *_main.cc                a program, listed in CMakeLists.txt
#   *_test.cc                the test program of its top-level directory (cmake/tests.cmake)

# Sets `out` to the library sources below `directory`. All paths are relative to the checkout.
function(vordb_sources out directory)
  file(GLOB_RECURSE sources RELATIVE "${CMAKE_SOURCE_DIR}" CONFIGURE_DEPENDS
       "${CMAKE_SOURCE_DIR}/${directory}/*.cc")
  list(FILTER sources EXCLUDE REGEX "_(test|main)\\.cc$")
  set(${out} ${sources} PARENT_SCOPE)
endfunction()

# The optimizer takes most of the compile time, so a release build skips it for code whose speed does not
# matter. Link-time optimization would merge the inline functions that the launcher keeps apart.
set(VORDB_HAS_UNOPTIMIZED_CODE OFF)
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT VORDB_LTO)
  set(VORDB_HAS_UNOPTIMIZED_CODE ON)
endif()

function(vordb_skip_optimization target)
  if(VORDB_HAS_UNOPTIMIZED_CODE)
    target_compile_options(${target} PRIVATE -O0)
    set_property(TARGET ${target} PROPERTY CXX_COMPILER_LAUNCHER
      "${CMAKE_SOURCE_DIR}/cmake/isolate_unoptimized.sh" ${CMAKE_CXX_COMPILER_LAUNCHER})
  endif()
endfunction()

# vordb_library(<target> <directory> [INCLUDE|EXCLUDE <regex>] [UNOPTIMIZED <regexes>...]
#               PUBLIC <targets>...)
#
# UNOPTIMIZED selects sources by the start of their path below <directory>.
function(vordb_library target directory)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "INCLUDE;EXCLUDE" "UNOPTIMIZED;PUBLIC")
  vordb_sources(sources ${directory})
  foreach(mode INCLUDE EXCLUDE)
    if(arg_${mode})
      list(FILTER sources ${mode} REGEX "${arg_${mode}}")
    endif()
  endforeach()
  set(unoptimized)
  if(arg_UNOPTIMIZED AND VORDB_HAS_UNOPTIMIZED_CODE)
    list(JOIN arg_UNOPTIMIZED "|" pattern)
    set(unoptimized ${sources})
    list(FILTER unoptimized INCLUDE REGEX "^${directory}/(${pattern})")
    list(REMOVE_ITEM sources ${unoptimized})
  endif()

  add_library(${target} STATIC ${sources})
  target_include_directories(${target} PUBLIC "${CMAKE_SOURCE_DIR}")
  target_link_libraries(${target} PUBLIC ${arg_PUBLIC} PRIVATE vordb_flags)
  if(sources)
    vordb_combine_sources(${target})
  endif()
  if(unoptimized)
    set(part ${target}_unoptimized)
    add_library(${part} OBJECT ${unoptimized})
    target_include_directories(${part} PRIVATE "${CMAKE_SOURCE_DIR}")
    target_link_libraries(${part} PRIVATE ${arg_PUBLIC} vordb_flags)
    vordb_combine_sources(${part})
    vordb_skip_optimization(${part})
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:${part}>)
  endif()
endfunction()

# vordb_program(<name> <main source> [OPTIMIZED] <libraries>...)
function(vordb_program name source)
  cmake_parse_arguments(PARSE_ARGV 2 arg OPTIMIZED "" "")
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE ${arg_UNPARSED_ARGUMENTS} vordb_flags)
  if(NOT arg_OPTIMIZED)
    vordb_skip_optimization(${name})
  endif()
endfunction()

# Compiles the field constraints of the protobuf schemas to C++ (core/schema/compiled_rules.h).
function(vordb_compile_rules)
  set(schema "${CMAKE_SOURCE_DIR}/core/schema")
  add_executable(rule-compiler "${schema}/rule_compiler_main.cc" "${schema}/constraint_rules.cc"
                 "${CMAKE_SOURCE_DIR}/core/base/assert.cc")
  target_include_directories(rule-compiler PRIVATE "${CMAKE_SOURCE_DIR}")
  target_link_libraries(rule-compiler PRIVATE vordb_proto absl::flat_hash_map absl::strings
                        vordb_flags)
  vordb_skip_optimization(rule-compiler)
  set(compiled "${CMAKE_BINARY_DIR}/gen/compiled_rules.cc")
  add_custom_command(OUTPUT "${compiled}" COMMAND rule-compiler > "${compiled}"
                     DEPENDS rule-compiler COMMENT "Compiling the schema constraints" VERBATIM)
  target_sources(vordb_core PRIVATE "${compiled}")
  get_source_file_property(group core/wire/peer_check.cc UNITY_GROUP)
  set_source_files_properties("${compiled}" PROPERTIES UNITY_GROUP "${group}")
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
    # The schemas import each other, so each output depends on all of them. Unchanged outputs are not
    # copied, so that editing a comment does not rebuild core.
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
  add_custom_target(schema_sources DEPENDS ${generated})  # for editors and clang-tidy
  add_library(vordb_proto STATIC ${generated})
  # Each generated source has static arrays of the same names, which one unit must keep apart.
  string(JOIN "\n" rename_arrays "#define VORDB_PASTE(a, b) a##b" "#define VORDB_UNIQUE(a, b) VORDB_PASTE(a, b)"
    "#include <google/protobuf/generated_message_reflection.h>"
    "#define schemas VORDB_UNIQUE(schemas_, VORDB_SOURCE_ID)"
    "#define file_default_instances VORDB_UNIQUE(file_default_instances_, VORDB_SOURCE_ID)")
  set_target_properties(vordb_proto PROPERTIES UNITY_BUILD_BATCH_SIZE 0 UNITY_BUILD_UNIQUE_ID VORDB_SOURCE_ID
    UNITY_BUILD_CODE_BEFORE_INCLUDE "${rename_arrays}")
  target_compile_options(vordb_proto PRIVATE -w)
  target_include_directories(vordb_proto SYSTEM PUBLIC "${gen}")
  target_link_libraries(vordb_proto PUBLIC protobuf::libprotobuf)
endfunction()
