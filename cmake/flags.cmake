# Compiler, linker and cache settings. Only VorDB's own targets link `vordb_flags`, so warnings do not
# apply to generated or third-party code.

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

# NDEBUG disables only the assertions in third-party headers; VorDB's own are active in every build.
# There is no -march flag, so a binary runs on any CPU of its architecture.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
set(CMAKE_CXX_FLAGS_DEV "-O1 -g1")

add_library(vordb_flags INTERFACE)
# -Wmissing-field-initializers would reject designated initializers such as {.a = 1}.
target_compile_options(vordb_flags INTERFACE -Wall -Wextra -Wno-missing-field-initializers
                       -fno-omit-frame-pointer)
if(VORDB_WERROR)
  target_compile_options(vordb_flags INTERFACE -Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # g++ 12 reports false positives for `"x" + std::string` (GCC bug 105651) and for copies of an
  # empty std::optional (GCC bug 80635). In unity builds, it also warns about the linkage of the local
  # variables of coroutines.
  target_compile_options(vordb_flags INTERFACE -Wno-restrict -Wno-maybe-uninitialized
    -Wno-subobject-linkage)
endif()

if(VORDB_SANITIZE)
  # These flags are global because ASan's container annotations cause false reports if only some objects
  # have them. The vptr check needs a pipe, and fails in tests that exhaust the file descriptors.
  add_compile_options(-fsanitize=${VORDB_SANITIZE} -fno-sanitize-recover=all -fno-sanitize=vptr)
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 15)
    # It cannot compile coroutines with this check: https://github.com/llvm/llvm-project/issues/49689
    add_compile_options(-fno-sanitize=function)
  endif()
  add_link_options(-fsanitize=${VORDB_SANITIZE})
endif()

# Flow warnings that g++ 12 reports falsely with link-time optimization or precompiled headers.
set(VORDB_FALSE_FLOW_WARNINGS -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread
    -Wno-array-bounds -Wno-maybe-uninitialized -Wno-alloc-size-larger-than)

if(VORDB_LTO)
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_link_options(${VORDB_FALSE_FLOW_WARNINGS})
  endif()
endif()

# lld links several times faster than GNU ld, but does not support the LTO plugin of g++.
find_program(VORDB_LLD ld.lld)
if(VORDB_LLD AND NOT (VORDB_LTO AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU"))
  add_link_options(-fuse-ld=lld)
endif()

# In depend mode, a cache miss costs no additional run of the preprocessor. The other settings let
# ccache handle precompiled headers.
find_program(VORDB_CCACHE ccache)
if(VORDB_CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER
      env CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros "${VORDB_CCACHE}")
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    add_compile_options("SHELL:-Xclang -fno-pch-timestamp")
  endif()
endif()
