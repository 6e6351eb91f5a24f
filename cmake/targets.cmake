# A file's path determines its target:
#
#   proto/*.proto            vordb_proto; included as "proto/x.pb.h"
#   core/, io/, sim/         vordb_core, vordb_io, vordb_sim
#   core/**/testing/         vordb_core_testing: in-memory nodes and disks for tests and the simulator
#   server/common/           vordb_server_common: used by every program; depends only on core
#   server/sim/              vordb_server_sim: the commands of vordb-sim; never depends on io
#   the rest of server/      vordb_server: the node, the CLI and the benchmark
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

# vordb_library(<target> <directory> [INCLUDE|EXCLUDE <regex>] [PRECOMPILE <headers>...]
#               PUBLIC <targets>...)
function(vordb_library target directory)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "INCLUDE;EXCLUDE" "PRECOMPILE;PUBLIC")
  vordb_sources(sources ${directory})
  foreach(mode INCLUDE EXCLUDE)
    if(arg_${mode})
      list(FILTER sources ${mode} REGEX "${arg_${mode}}")
    endif()
  endforeach()
  add_library(${target} STATIC ${sources})
  target_include_directories(${target} PUBLIC "${CMAKE_SOURCE_DIR}")
  target_link_libraries(${target} PUBLIC ${arg_PUBLIC} PRIVATE vordb_flags)
  target_precompile_headers(${target} PRIVATE ${arg_PRECOMPILE})
  vordb_group_sources(${target})
endfunction()

# vordb_program(<name> <main source> <libraries>...)
function(vordb_program name source)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE ${ARGN} vordb_flags)
endfunction()

# Compiles the field constraints of the protobuf schemas to C++ (core/schema/compiled_rules.h).
function(vordb_compile_rules)
  set(schema "${CMAKE_SOURCE_DIR}/core/schema")
  add_executable(rule-compiler "${schema}/rule_compiler_main.cc" "${schema}/constraint_rules.cc"
                 "${CMAKE_SOURCE_DIR}/core/base/assert.cc")
  target_include_directories(rule-compiler PRIVATE "${CMAKE_SOURCE_DIR}")
  target_link_libraries(rule-compiler PRIVATE vordb_proto absl::flat_hash_map absl::strings
                        vordb_flags)
  set(compiled "${CMAKE_BINARY_DIR}/gen/compiled_rules.cc")
  add_custom_command(OUTPUT "${compiled}" COMMAND rule-compiler > "${compiled}"
                     DEPENDS rule-compiler COMMENT "Compiling the schema constraints" VERBATIM)
  target_sources(vordb_core PRIVATE "${compiled}")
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
  set_target_properties(vordb_proto PROPERTIES UNITY_BUILD OFF)
  target_compile_options(vordb_proto PRIVATE -w)
  target_include_directories(vordb_proto SYSTEM PUBLIC "${gen}")
  target_link_libraries(vordb_proto PUBLIC protobuf::libprotobuf)
endfunction()
