# The *_test.cc files of a top-level directory form one doctest program, <directory>_test. Each test
# case becomes a CTest test named "<directory>: <case>". Every test file has its own namespace, so that
# several files can be compiled as one unit.

set(VORDB_TSAN_OPTIONS "halt_on_error=1:history_size=7:suppressions=${CMAKE_SOURCE_DIR}/cmake/tsan.supp")

add_library(vordb_tests_main OBJECT cmake/tests_main.cc)
target_include_directories(vordb_tests_main PRIVATE "${CMAKE_SOURCE_DIR}")
target_link_libraries(vordb_tests_main PUBLIC doctest::doctest)

# Defines the locations of the checkout, the programs and the libraries for test sources.
function(vordb_define_paths target)
  target_compile_definitions(${target} PRIVATE
    "VORDB_SOURCE_DIR=\"${CMAKE_SOURCE_DIR}\""
    "VORDB_BIN_DIR=\"${CMAKE_RUNTIME_OUTPUT_DIRECTORY}\""
    "VORDB_LIB_DIR=\"${CMAKE_BINARY_DIR}\"")
endfunction()

# vordb_tests(<directory> PRIVATE <libraries>... [RUNS <targets that the tests execute>...])
function(vordb_tests directory)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "PRIVATE;RUNS")
  file(GLOB_RECURSE sources RELATIVE "${CMAKE_SOURCE_DIR}" CONFIGURE_DEPENDS
       "${CMAKE_SOURCE_DIR}/${directory}/*_test.cc")
  set(program ${directory}_test)
  add_executable(${program} ${sources})
  target_link_libraries(${program} PRIVATE ${arg_PRIVATE} vordb_tests_main vordb_flags)
  vordb_combine_sources(${program})
  vordb_skip_optimization(${program})
  vordb_define_paths(${program})
  if(VORDB_LTO)
    target_compile_definitions(${program} PRIVATE VORDB_LTO)
  endif()
  # The toolchain that properties/request_cost/recorded.txt is valid for.
  if(directory STREQUAL "properties" AND CMAKE_BUILD_TYPE STREQUAL "Release" AND VORDB_STATIC_LIBS
     AND VORDB_JEMALLOC AND NOT VORDB_LTO AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64"
     AND "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" STREQUAL "GNU 16.2.0"
     AND absl_VERSION STREQUAL "20220623")
    target_compile_definitions(${program} PRIVATE VORDB_RECORDED_TOOLCHAIN)
  endif()
  if(arg_RUNS)
    add_dependencies(${program} ${arg_RUNS})
  endif()

  set(case_list "${CMAKE_BINARY_DIR}/${program}_cases.cmake")
  set_property(TARGET ${program} APPEND PROPERTY
    LINK_DEPENDS "${CMAKE_SOURCE_DIR}/cmake/list_test_cases.cmake")
  add_custom_command(TARGET ${program} POST_BUILD
    BYPRODUCTS "${case_list}"
    COMMAND "${CMAKE_COMMAND}" -D "DIRECTORY=${directory}" -D "PROGRAM=$<TARGET_FILE:${program}>"
            -D "OUTPUT=${case_list}" -D "WORKING_DIRECTORY=${CMAKE_SOURCE_DIR}"
            -D "TSAN_OPTIONS=${VORDB_TSAN_OPTIONS}"
            -P "${CMAKE_SOURCE_DIR}/cmake/list_test_cases.cmake"
    COMMENT "Listing the test cases of ${program}"
    VERBATIM)
  # CTest reads the list at startup. A program that was not built counts as a failed test.
  set(include_file "${CMAKE_BINARY_DIR}/${program}_include.cmake")
  file(WRITE "${include_file}"
    "if(EXISTS \"${case_list}\")\n  include(\"${case_list}\")\n"
    "else()\n  add_test(\"${directory}: not built\" ${program}_not_built)\nendif()\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES "${include_file}")
endfunction()

# Registers a test of server/system_tests. Debian installs Python modules for /usr/bin/python3 only.
function(vordb_system_test name)
  find_program(VORDB_PYTHON python3 HINTS /usr/bin)
  add_test(NAME "server: ${name}"
    COMMAND "${VORDB_PYTHON}" -B "${CMAKE_SOURCE_DIR}/server/system_tests/${name}.py")
  set(environment "BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" "SANITIZE=${VORDB_SANITIZE}"
    "TSAN_OPTIONS=${VORDB_TSAN_OPTIONS}")
  # unittest also exits with 0 if it has skipped every case.
  set_tests_properties("server: ${name}" PROPERTIES LABELS server ENVIRONMENT "${environment}"
    SKIP_REGULAR_EXPRESSION "^s+\n-+\nRan [^\n]*\n\nOK")
endfunction()

# Checks that each mutant matches the sources, and that its tests, laws and models exist, so that a
# refactoring or a rename is noticed before the nightly run.
function(vordb_mutants_test)
  find_program(VORDB_PYTHON python3 HINTS /usr/bin)
  add_test(NAME "properties: mutants: each matches the sources and names existing checks"
    COMMAND "${VORDB_PYTHON}" -B "${CMAKE_SOURCE_DIR}/scripts/mutants.py"
            --check --bin-dir "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endfunction()

# It links only with the preset `fuzz`. The other presets define it for editors and lint.
function(vordb_fuzzer)
  add_executable(vordb-fuzz EXCLUDE_FROM_ALL io/testing/fuzz_main.cc)
  target_link_libraries(vordb-fuzz PRIVATE vordb_io doctest::doctest vordb_flags)
  target_compile_definitions(vordb-fuzz PRIVATE DOCTEST_CONFIG_DISABLE)
  target_link_options(vordb-fuzz PRIVATE -fsanitize=fuzzer)
endfunction()

# Tests preload this library into nodes. It is not instrumented, because it is loaded before the
# sanitizer runtime.
function(vordb_disk_fault_library)
  add_library(vordb_disk_faults MODULE io/testing/disk_fault_preload.cc)
  target_include_directories(vordb_disk_faults PRIVATE "${CMAKE_SOURCE_DIR}")
  target_link_libraries(vordb_disk_faults PRIVATE vordb_flags ${CMAKE_DL_LIBS})
  target_compile_options(vordb_disk_faults PRIVATE -fno-sanitize=all)
  target_link_options(vordb_disk_faults PRIVATE -fno-sanitize=all)
endfunction()
