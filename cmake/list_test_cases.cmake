# Runs after a test program is linked, and writes one add_test() per test case to OUTPUT. Cases in the
# doctest suite "long" get the label "long", which `make test` excludes.
#
# doctest_discover_tests() is not used because it passes a case that its own filter does not match
# ("0 of 0 succeeded"), and does not report duplicate names.

cmake_minimum_required(VERSION 4.4)

# Sets `out` to the names of the cases that the remaining arguments select, with brackets escaped.
function(list_cases out)
  execute_process(
    COMMAND "${PROGRAM}" --list-test-cases --no-colors=true ${ARGN}
    WORKING_DIRECTORY "${WORKING_DIRECTORY}"
    OUTPUT_VARIABLE listing
    RESULT_VARIABLE result)
  if(NOT result EQUAL 0)
    message(FATAL_ERROR "${PROGRAM} failed to list its test cases: ${result}\n${listing}")
  endif()
  # These characters are special in CMake lists.
  if(listing MATCHES ";" OR listing MATCHES "\n[^\n]*[][]=*[][]")
    message(FATAL_ERROR "${PROGRAM}: test names must not contain ; or [[ or ]]:\n${listing}")
  endif()
  string(REGEX REPLACE "\\[doctest\\][^\n]*\n" "" listing "${listing}")
  string(REGEX REPLACE "=====+\n" "" listing "${listing}")
  string(REPLACE "[" "\\[" listing "${listing}")
  string(REPLACE "]" "\\]" listing "${listing}")
  string(REPLACE "\n" ";" listing "${listing}")
  set(${out} "${listing}" PARENT_SCOPE)
endfunction()

list_cases(names)
list_cases(long_names --test-suite=long)

set(script "")
set(seen "")
foreach(name IN LISTS names)
  if(name STREQUAL "")
    continue()
  endif()
  if(name MATCHES ";")
    message(FATAL_ERROR "${PROGRAM}: a test name has an unbalanced bracket: ${name}")
  endif()
  set(labels ${DIRECTORY})
  if(name IN_LIST long_names)
    list(APPEND labels long)
  endif()
  string(REPLACE "\\[" "[" name "${name}")
  string(REPLACE "\\]" "]" name "${name}")
  string(MD5 id "${name}")
  if(id IN_LIST seen)
    message(FATAL_ERROR "${PROGRAM}: duplicate test name '${name}'")
  endif()
  list(APPEND seen ${id})
  string(REPLACE "," "\\," filter "${name}")
  string(APPEND script
    "add_test([==[${DIRECTORY}: ${name}]==] [==[${PROGRAM}]==] [==[--test-case=${filter}]==])\n"
    "set_tests_properties([==[${DIRECTORY}: ${name}]==] PROPERTIES\n"
    "  LABELS \"${labels}\" WORKING_DIRECTORY [==[${WORKING_DIRECTORY}]==]\n"
    "  ENVIRONMENT [==[TSAN_OPTIONS=${TSAN_OPTIONS}]==]\n"
    "  FAIL_REGULAR_EXPRESSION [==[test cases: +0 ]==])\n")
endforeach()
if(NOT seen)
  message(FATAL_ERROR "${PROGRAM} has no test cases")
endif()
file(WRITE "${OUTPUT}" "${script}")
