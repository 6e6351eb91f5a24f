// Enforces the layering and determinism rules of docs/internals/architecture.md. Each rule is first
// tested on samples that violate it and then applied to the source tree. The built libraries and
// binaries are checked too, because their symbols reveal dependencies that indirect includes hide.

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "properties/architecture_rules.h"
#include "properties/command_output.h"
#include "properties/include_cycles.h"

namespace vordb::properties::architecture_test {
namespace {

namespace fs = std::filesystem;

const std::vector<std::string> kDirectories = {"proto", "core",   "io",
                                               "sim",   "server", "properties"};

SourceFile read_source(const fs::path& path) {
  SourceFile file{fs::relative(path, VORDB_SOURCE_DIR).generic_string(), {}};
  std::ifstream stream(path);
  for (std::string line; std::getline(stream, line);) file.lines.push_back(line);
  return file;
}

bool is_source(const fs::path& path) {
  return path.extension() == ".h" || path.extension() == ".cc" || path.extension() == ".proto";
}

// Returns all sources under `directory`. Fails if there are none, so that no rule passes vacuously.
std::vector<SourceFile> sources_under(const std::string& directory) {
  std::vector<SourceFile> files;
  for (const auto& entry :
       fs::recursive_directory_iterator(fs::path(VORDB_SOURCE_DIR) / directory)) {
    if (entry.is_regular_file() && is_source(entry.path())) {
      files.push_back(read_source(entry.path()));
    }
  }
  REQUIRE_MESSAGE(!files.empty(), "found no sources in " << directory);
  return files;
}

void check_tree(const std::function<Violations(const SourceFile&)>& rule) {
  for (const std::string& directory : kDirectories) {
    for (const SourceFile& file : sources_under(directory)) {
      for (const std::string& text : rule(file)) FAIL_CHECK(text);
    }
  }
}

// Returns the number of violations that `rule` finds in a file with this path and these lines.
size_t count_violations(Violations (*rule)(const SourceFile&), const std::string& path,
                        std::vector<std::string> lines) {
  return rule(SourceFile{path, std::move(lines)}).size();
}

}  // namespace

TEST_CASE("architecture: the include rules detect violations") {
  const auto violations = [](const std::string& path, const std::string& line) {
    return count_violations(include_violations, path, {line});
  };
  CHECK(violations("core/a.h", "#include <thread>") == 1);
  CHECK(violations("core/a.h", "#  include\t<boost/asio.hpp>") == 1);
  CHECK(violations("core/x/a.cc", "#include \"sim/world/world.h\"") == 1);
  CHECK(violations("core/a_test.cc", "#include \"io/disk.h\"") == 1);
  CHECK(violations("core/a.cc", "#include \"../io/disk.h\"") == 1);
  CHECK(violations("proto/a.proto", "import \"core/a.proto\";") == 1);
  CHECK(violations("sim/world/world.cc", "#include <fstream>") == 1);
  CHECK(violations("sim/world/world.cc", "#include \"io/disk.h\"") == 1);
  CHECK(violations("io/disk.cc", "#include \"sim/world/world.h\"") == 1);
  CHECK(violations("sim/cli/commands/run.cc", "#include \"io/disk.h\"") == 1);
  CHECK(violations("sim/cli/commands/run.cc", "#include \"server/node/config.h\"") == 1);
  CHECK(violations("sim/world/world.cc", "#include \"sim/cli/common/stopwatch.h\"") == 1);
  CHECK(violations("sim/world/world.cc", "#include \"server/common/version.h\"") == 1);
  CHECK(violations("sim/cli/commands/run.cc", "#include <boost/asio.hpp>") == 1);
  CHECK(violations("server/node.cc", "#include \"sim/world/world.h\"") == 1);
  CHECK(violations("properties/helper.h", "#include <random>") == 1);
  CHECK(violations("core/vnode/a.cc", "#include \"core/types/redis/commands/program.h\"") == 1);

  CHECK(violations("core/shard/a.cc", "#include <mutex>") == 1);
  CHECK(violations("core/shard/a.cc", "#include \"core/node/peer/peer_link.h\"") == 1);
  CHECK(violations("core/node/peer/a.cc", "#include <thread>") == 1);
  CHECK(violations("core/node/http/a.cc", "#include <boost/asio.hpp>") == 1);
  CHECK(violations("io/net/a.cc", "#include \"core/wire/peer_codec.h\"") == 1);

  CHECK(violations("core/node/peer/a.cc", "#include <mutex>") == 0);
  CHECK(violations("core/a.cc", "#include \"core/b.h\"") == 0);
  CHECK(violations("core/a.cc", "// #include <thread>") == 0);
  CHECK(violations("core/a.cc", "#include <google/protobuf/io/coded_stream.h>") == 0);
  CHECK(violations("core/a_test.cc", "#include <fstream>") == 0);
  CHECK(violations("sim/trace_writer.cc", "#include <fstream>") == 0);
  CHECK(violations("sim/trace_writer.cc", "#include <thread>") == 1);
  CHECK(violations("io/disk.cc", "#include <thread>") == 0);
  CHECK(violations("sim/cli/common/stopwatch.h", "#include <chrono>") == 0);
  CHECK(violations("sim/cli/commands/run.cc", "#include \"server/common/version.h\"") == 0);
  CHECK(violations("server/server_test.cc", "#include \"sim/world/world.h\"") == 0);
  CHECK(violations("coreish/a.cc", "#include <thread>") == 0);
}

TEST_CASE("architecture: includes follow the layering and bring in no nondeterminism") {
  check_tree(include_violations);
}

TEST_CASE("architecture: the name rules detect violations") {
  const auto violations = [](const std::string& path, const std::string& line) {
    return count_violations(name_violations, path, {line});
  };
  CHECK(violations("core/a.cc", "  return ::rand() % 6;") == 1);
  CHECK(violations("core/a.cc", "std::hash<std::string> h;") == 1);
  CHECK(violations("sim/a.cc", "std::uniform_int_distribution<int> d(1, 6);") == 1);
  CHECK(violations("sim/a.cc", "std::random_device r;") == 1);
  CHECK(violations("sim/a.cc", "const double share = 0.5;") == 1);
  CHECK(violations("core/a.h", "absl::flat_hash_map<int, int> m_;") == 1);

  CHECK(violations("core/a.cc", "operand(1);  // unlike rand() and double") == 0);
  CHECK(violations("core/a.cc", "log(\"a \\\" double\");") == 0);
  CHECK(violations("core/a.cc", "const auto big = 1'000'000 + rand();") == 1);
  CHECK(violations("core/vnode/state/key_cache.h", "absl::flat_hash_map<int, int> m_;") == 0);
  CHECK(violations("io/a.cc", "double seconds = 1;") == 0);
}

TEST_CASE("architecture: core and sim use no nondeterministic names") {
  check_tree(name_violations);
}

TEST_CASE("architecture: the include cycle rules detect violations") {
  const auto file = [](const std::string& path, const std::string& includes) {
    return SourceFile{path, {"#include \"" + includes + "\""}};
  };
  const SourceFile a = file("core/a/x.h", "core/b/y.h");
  const SourceFile b = file("core/b/y.h", "core/c/z.h");
  const SourceFile c = file("core/c/z.cc", "core/a/w.h");
  CHECK(directory_cycle_violations({a, b, file("core/c/z.h", "core/c/v.h")}).empty());
  CHECK(directory_cycle_violations({a, b, file("core/c/z_test.cc", "core/a/w.h")}).empty());
  CHECK(directory_cycle_violations({a, b, file("core/c/testing/lab.h", "core/a/w.h")}).empty());
  const Violations cycle = directory_cycle_violations({a, b, c});
  REQUIRE(cycle.size() == 3);
  CHECK(cycle[0] ==
        "core/a/x.h includes core/b, core/b/y.h includes core/c, core/c/z.cc includes core/a");
  CHECK(directory_cycle_violations({a, file("core/b/y.h", "core/a/x.h")}).size() == 1);
  const SourceFile reads = file("core/vnode/read/reader.cc", "core/vnode/common/change_writer.h");
  CHECK(component_cycle_violations(
            {reads, file("core/vnode/common/change_writer.h", "core/vnode/common/component.h")})
            .empty());
  CHECK(component_cycle_violations(
            {reads, file("core/vnode/common/change_writer.h", "core/vnode/read/reader.h")})
            .size() == 1);
}

TEST_CASE("architecture: directories have no include cycles") {
  std::vector<SourceFile> files;
  for (const std::string& directory : kDirectories) {
    for (SourceFile& file : sources_under(directory)) files.push_back(std::move(file));
  }
  for (const std::string& text : directory_cycle_violations(files)) FAIL_CHECK(text);
  for (const std::string& text : component_cycle_violations(files)) FAIL_CHECK(text);
}

TEST_CASE("architecture: the symbol rule detects violations") {
  std::istringstream bad(
      "a.cc.o:\n"
      "                 U rocksdb::DB::Open(rocksdb::Options const&)\n"
      "0000000000000000 W boost::asio::io_context::run()\n"
      "                 U std::thread::_M_start_thread()\n"
      "                 U pthread_create\n"
      "                 U clock_gettime\n");
  CHECK(symbol_violations("core", bad).size() == 5);
  std::istringstream good(
      "a.cc.o:\n\n"
      "0000000000000000 T vordb::open(int)\n"
      "0000000000000000 T vordb::time\n"
      "                 U memcpy\n");
  CHECK(symbol_violations("core", good).empty());
}

// Slim LTO objects have no symbol table. The other build types check the same sources.
#ifndef VORDB_LTO
TEST_CASE("architecture: the libraries of core access the system only through core/env") {
  for (const std::string library : {"libvordb_core.a", "libvordb_node.a"}) {
    std::istringstream symbols(
        capture_output("nm -C '" VORDB_LIB_DIR "/" + library + "' 2>/dev/null"));
    REQUIRE_MESSAGE(contains(symbols.str(), " T vordb::"),
                    "the output of nm contains no vordb function");
    for (const std::string& text : symbol_violations(library, symbols)) FAIL_CHECK(text);
  }
}
#endif

TEST_CASE("architecture: vordb-sim links no real I/O libraries") {
  const std::string needed = capture_output("readelf -d '" VORDB_BIN_DIR "/vordb-sim' 2>/dev/null");
  REQUIRE(contains(needed, "libsqlite3"));  // checks that the output has the expected format
  for (const std::string_view library : {"librocksdb", "libspdlog", "libssl", "libprometheus"}) {
    CHECK_MESSAGE(!contains(needed, library), "vordb-sim needs " << library);
  }
  const std::string symbols = capture_output("nm -C '" VORDB_BIN_DIR "/vordb-sim' 2>/dev/null");
  REQUIRE(contains(symbols, "google::protobuf::"));
  CHECK(!contains(symbols, " rocksdb::"));
}

}  // namespace vordb::properties::architecture_test
