// Tests the invariants that are enforced by static_assert. Each one is broken in a copy of its
// header, which must then fail to compile.
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "io/testing/files.h"
#include "properties/architecture_rules.h"
#include "properties/command_output.h"
#include "properties/source_file_test.h"

namespace vordb::properties::compiled_laws_test {
namespace {

// Compiles `source` with `original` replaced by `mutated` in `header`. Returns the diagnostics.
std::string compile(const std::string& source, const std::string& header,
                    const std::string& original, const std::string& mutated) {
  std::string text = read_source_file(header);
  const size_t at = text.find(original);
  REQUIRE_MESSAGE(at != std::string::npos, header << " no longer contains " << original);
  text.replace(at, original.size(), mutated);
  io::TempDir directory;
  const std::filesystem::path copy = directory.path() + "/" + header;
  std::filesystem::create_directories(copy.parent_path());
  std::ofstream(copy) << text;
  return capture_output("cd / && echo '#include \"" + source + "\"' | g++ -I'" + directory.path() +
                        "' -I'" VORDB_SOURCE_DIR
                        "' -std=c++23 -fsyntax-only -x c++ - 2>&1 || true");
}

}  // namespace

TEST_CASE("compiled laws: the unmodified sources compile") {
  for (const std::string source :
       {"core/cluster/config/quorum.h", "core/crdt/dot.h", "core/crdt/hlc.cc"})
    CHECK(compile(source, source, "#include", "#include") == "");
}

TEST_CASE("compiled laws: a source that violates a law does not compile" *
          doctest::test_suite("long")) {
  struct Case {
    const char* source;
    const char* header;
    const char* original;
    const char* mutated;
    const char* expected_error;
  };
  const Case cases[] = {
      {"core/cluster/config/quorum.h", "core/cluster/config/quorum.h",
       "2 * subset_size > group_size", "2 * subset_size >= group_size",
       "two majorities of one group must overlap"},
      {"core/cluster/config/quorum.h", "core/cluster/config/quorum.h", "w + r > n", "w + r >= n",
       "quorums_overlap() disagrees"},
      {"core/cluster/config/quorum.h", "core/cluster/config/quorum.h", "n - quorum + 1",
       "n - quorum", "min_to_overlap() is too small"},
      {"core/cluster/config/quorum.h", "core/cluster/config/quorum.h",
       "2 * subset_size > group_size", "2 * subset_size > group_size + 1",
       "is_majority() must accept"},
      {"core/cluster/config/quorum.h", "core/cluster/config/quorum.h", "group_size / 2 + 1",
       "(group_size + 1) / 2", "smallest_majority() is too small"},
      {"core/crdt/hlc.cc", "core/crdt/hlc.h", "return extrapolated > wall ?", "return true ?",
       "a tick is behind the wall clock"},
      {"core/crdt/hlc.cc", "core/crdt/hlc.h", "(wall > last_ ? wall : last_)", "wall",
       "the clock runs backwards"},
      {"core/crdt/dot.h", "core/crdt/dot.h", "(creation & 0xffff) << 16", "(creation & 0xff) << 16",
       "are_generations_ordered()"},
      {"core/crdt/hlc.cc", "core/crdt/hlc.h", "Hlc{last_.word + 1}", "last_",
       "a tick does not exceed all issued and observed timestamps"},
  };
  for (const Case& c : cases) {
    const std::string diagnostics = compile(c.source, c.header, c.original, c.mutated);
    CHECK_MESSAGE(contains(diagnostics, "static assertion failed"), diagnostics);
    CHECK_MESSAGE(contains(diagnostics, c.expected_error), diagnostics);
  }
}

}  // namespace vordb::properties::compiled_laws_test
