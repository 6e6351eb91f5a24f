# Precompiled headers and unity builds, which reduce the time of a clean build to about a third. Because
# sources are compiled together, names in unnamed namespaces must be unique within a library.
#
# Each source must still compile on its own. The presets `dev`, `editor` and `clang` compile the
# sources separately.

option(VORDB_PRECOMPILE "Precompile the headers that most sources need" ON)
option(VORDB_UNITY "Compile groups of sources as one unit" ON)
set(VORDB_UNITY_SOURCES 72 CACHE STRING "Approximate maximum number of sources per unit")
set(VORDB_UNITY_EXCLUDE "" CACHE STRING "Sources that are always compiled separately")
if(NOT VORDB_PRECOMPILE)
  set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)
endif()
if(VORDB_UNITY)
  set(CMAKE_UNITY_BUILD ON)
  set_source_files_properties(${VORDB_UNITY_EXCLUDE} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()

# vordb_combine_sources(<target> <headers to precompile>...)
#
# Packs whole components, such as core/vnode, into unity groups. The sources of a component use the same
# headers and templates, which are then compiled only once, and an edit usually rebuilds one group.
function(vordb_combine_sources target)
  get_target_property(sources ${target} SOURCES)
  list(TRANSFORM sources REPLACE "^([^/]*/[^/]*).*" "\\1" OUTPUT_VARIABLE components)
  list(REMOVE_DUPLICATES components)
  set(group 0)
  set(group_size 0)
  foreach(component IN LISTS components)
    set(members ${sources})
    list(FILTER members INCLUDE REGEX "^${component}(/|$)")
    list(LENGTH members count)
    math(EXPR size_with_component "${group_size} + ${count}")
    if(group_size GREATER 0 AND size_with_component GREATER VORDB_UNITY_SOURCES)
      math(EXPR group "${group} + 1")
      set(group_size 0)
    endif()
    math(EXPR group_size "${group_size} + ${count}")
    set_source_files_properties(${members} PROPERTIES UNITY_GROUP "${group}")
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)

  # A precompiled header saves no time if only one unit uses it.
  get_target_property(is_unity ${target} UNITY_BUILD)
  if(group GREATER 0 OR NOT is_unity OR VORDB_UNITY_EXCLUDE)
    target_precompile_headers(${target} PRIVATE ${ARGN})
  endif()
endfunction()

set(VORDB_STANDARD_HEADERS <algorithm> <cstdint> <map> <memory> <optional> <set> <string>
    <string_view> <utility> <variant> <vector>)
set(VORDB_CORE_HEADERS ${VORDB_STANDARD_HEADERS} <absl/container/btree_map.h>
    <absl/container/btree_set.h> <absl/container/inlined_vector.h> <absl/status/statusor.h>
    <absl/strings/str_cat.h> <proto/peer.pb.h> <proto/storage.pb.h>)

set(VORDB_IO_HEADERS ${VORDB_CORE_HEADERS} <functional> <boost/asio.hpp> <nlohmann/json.hpp>
    <spdlog/spdlog.h>)
set(VORDB_SERVER_HEADERS ${VORDB_STANDARD_HEADERS} <functional> <fmt/format.h>
    <nlohmann/json.hpp> <proto/client.pb.h>)
set(VORDB_TEST_HEADERS ${VORDB_CORE_HEADERS} <doctest/doctest.h> <nlohmann/json.hpp>
    <proto/client.pb.h>)
