# Unity builds, which reduce the time of a clean build to about a third. Because sources are compiled
# together, names in unnamed namespaces must be unique within a library. A precompiled header costs about
# as much as it saves in eight units, so only builds that compile many sources separately use one.
#
# Each source must still compile on its own. The presets `dev`, `editor` and `clang` compile the
# sources separately.

option(VORDB_PRECOMPILE "Precompile the headers that most sources need" OFF)
option(VORDB_UNITY "Compile groups of sources as one unit" ON)
set(VORDB_UNITY_SOURCES 72 CACHE STRING "Approximate maximum number of sources per unit")
set(VORDB_UNITY_EXCLUDE "" CACHE STRING "Sources that are always compiled separately")
if(VORDB_UNITY)
  set(CMAKE_UNITY_BUILD ON)
  set_source_files_properties(${VORDB_UNITY_EXCLUDE} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()

set(VORDB_COMMON_HEADERS <algorithm> <cstdint> <map> <memory> <optional> <set> <string> <string_view>
    <utility> <variant> <vector> <absl/container/btree_map.h> <absl/container/btree_set.h>
    <absl/container/inlined_vector.h> <absl/status/statusor.h> <absl/strings/str_cat.h>
    <proto/peer.pb.h> <proto/storage.pb.h>)

# vordb_combine_sources(<target>)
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
  if(VORDB_PRECOMPILE)
    target_precompile_headers(${target} PRIVATE ${VORDB_COMMON_HEADERS})
  endif()
endfunction()
