# Compiler, linker and cache settings. Only VorDB's own targets link `vordb_flags`, so warnings do not
# apply to generated or third-party code.

if(NOT (CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16)
   AND NOT (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
  message(FATAL_ERROR "VorDB needs GCC 16 or Clang 22, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_ID} "
    "${CMAKE_CXX_COMPILER_VERSION}. Delete ${CMAKE_BINARY_DIR}, and put a newer g++ on the PATH or set "
    "CMAKE_CXX_COMPILER.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

# NDEBUG disables only the assertions in third-party headers; VorDB's own are active in every build.
# There is no -march flag, so a binary runs on any CPU of its architecture. A release build has no frame
# pointers, so profile it with `perf record --call-graph dwarf`.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
set(CMAKE_CXX_FLAGS_DEV "-O1 -g1 -fno-omit-frame-pointer")

add_library(vordb_flags INTERFACE)
# -Wmissing-field-initializers would reject designated initializers such as {.a = 1}.
target_compile_options(vordb_flags INTERFACE -Wall -Wextra -Wno-missing-field-initializers)
if(VORDB_WERROR)
  target_compile_options(vordb_flags INTERFACE -Werror)
endif()
# Debian's Abseil and doctest include <ciso646>, which has a #warning.
add_compile_options(-Wno-cpp)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC reports false positives for moves of an absl::InlinedVector, and for lookups with a temporary key.
  # In unity builds, it also warns about the linkage of the local variables of coroutines.
  target_compile_options(vordb_flags INTERFACE -Wno-maybe-uninitialized -Wno-dangling-reference
    -Wno-subobject-linkage)
  # These passes take a fifth of the optimizer's time, and save only about 2% of the instructions in code
  # that mostly calls functions and follows pointers.
  string(APPEND CMAKE_CXX_FLAGS_RELEASE " -fno-gcse -fno-ipa-icf -fno-late-combine-instructions"
    " -fno-rerun-cse-after-loop -fno-schedule-insns2 -fno-thread-jumps -fno-tree-dominator-opts"
    " -fno-tree-pta -fno-tree-vrp")
  # The compiler first collects its garbage at 1 GiB instead of 256 MiB.
  string(APPEND CMAKE_CXX_FLAGS_RELEASE " --param=ggc-min-heapsize=524288")
else()
  # By default, Clang takes the standard library of the GCC in /usr, which may be older.
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_directory)
  string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_directory}")
  # That library requests the unrolling of loops, which Clang cannot always do in instrumented code.
  target_compile_options(vordb_flags INTERFACE -Wno-pass-failed)
endif()

if(VORDB_SANITIZE)
  # These flags are global because ASan's container annotations cause false reports if only some objects
  # have them. The vptr check needs a pipe, and fails in tests that exhaust the file descriptors.
  add_compile_options(-fsanitize=${VORDB_SANITIZE} -fno-sanitize-recover=all -fno-sanitize=vptr)
  add_link_options(-fsanitize=${VORDB_SANITIZE})
endif()

if(VORDB_LTO)
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # These flow warnings have false positives at link time.
    add_link_options(-Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds
                     -Wno-maybe-uninitialized -Wno-alloc-size-larger-than)
  endif()
endif()

# lld links several times faster than GNU ld, but does not support the LTO plugin of g++.
find_program(VORDB_LLD ld.lld)
if(VORDB_LLD AND NOT (VORDB_LTO AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU"))
  set(CMAKE_LINKER_TYPE LLD)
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
