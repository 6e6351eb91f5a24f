# The target check_headers compiles each header on its own (twice, to test its #pragma once), so that no
# header depends on earlier includes. It is not part of the default build; the nightly step `headers` builds it.

add_custom_target(check_headers)

# vordb_check_headers(<directory> <targets that provide the include paths>...)
function(vordb_check_headers directory)
  file(GLOB_RECURSE headers RELATIVE "${CMAKE_SOURCE_DIR}" CONFIGURE_DEPENDS
       "${CMAKE_SOURCE_DIR}/${directory}/*.h")
  list(FILTER headers EXCLUDE REGEX "^properties/proofs/")  # they need vordb-proofs' include path
  if(NOT headers)
    return()
  endif()
  set(units)
  foreach(header IN LISTS headers)
    set(unit "${CMAKE_BINARY_DIR}/check_headers/${header}.cc")
    file(CONFIGURE OUTPUT "${unit}" CONTENT "#include \"${header}\"\n#include \"${header}\"\n")
    list(APPEND units "${unit}")
  endforeach()
  add_library(check_headers_${directory} OBJECT EXCLUDE_FROM_ALL ${units})
  set_target_properties(check_headers_${directory} PROPERTIES UNITY_BUILD OFF)
  vordb_define_paths(check_headers_${directory})
  target_compile_options(check_headers_${directory} PRIVATE -O0 -g0)
  target_link_libraries(check_headers_${directory} PRIVATE ${ARGN} doctest::doctest vordb_flags)
  add_dependencies(check_headers check_headers_${directory})
endfunction()
