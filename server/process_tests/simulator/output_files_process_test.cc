// End-to-end tests of the output files of vordb-sim. In particular, an output never overwrites an
// input or another output, even through a link or a different spelling of the path.
#include <doctest/doctest.h>

#include <csignal>
#include <filesystem>
#include <string>

#include "server/process_tests/process_harness.h"

namespace vordb::server::output_files_process_test {
namespace {

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim ";
const std::string kShort = " --set duration_ms=20 --set settle_ms=0 --set clients.count=1 ";
constexpr int kUsage = 2;

// A working directory with a scenario, s.json, and a recording of it, r.rec.
struct WorkDir {
  TempDir dir;

  WorkDir() {
    std::filesystem::copy_file(std::string(VORDB_SOURCE_DIR) + "/scenarios/one-node-crashes.json",
                               path("s.json"));
    const ProgramResult recorded = run("run s.json" + kShort + "--record r.rec");
    REQUIRE_MESSAGE(!read_file(path("r.rec")).empty(), recorded.err);
  }

  std::string path(const std::string& name) const { return dir.path() + "/" + name; }

  ProgramResult run(const std::string& arguments) const {
    return run_command("cd " + dir.path() + " && " + kSim + arguments);
  }
};

TEST_CASE("output files: a missing directory is rejected before any work starts") {
  const WorkDir work;
  for (const std::string arguments :
       {"explore canary --record none/x", "run s.json --record none/x", "shrink r.rec -o none/x",
        "swarm s.json --seeds 1..1 --markdown none/x"}) {
    CAPTURE(arguments);
    const ProgramResult result = work.run(arguments);
    CHECK(result.exit_status == kUsage);
    CHECK_MESSAGE(result.err.contains("no such directory: none"), result.err);
  }
}

TEST_CASE("output files: an output that is also an input is rejected, and the input is unchanged") {
  const WorkDir work;
  const std::string recording = read_file(work.path("r.rec"));
  const std::string scenario = read_file(work.path("s.json"));
  std::filesystem::create_symlink("r.rec", work.path("link"));
  std::filesystem::create_hard_link(work.path("r.rec"), work.path("hard"));
  for (const std::string arguments :
       {"report r.rec -o r.rec", "report r.rec -o ./r.rec", "report ./r.rec -o link",
        "report link -o r.rec", "report r.rec -o hard", "report hard --with r.rec -o link",
        "export r.rec --as perfetto -o ../$(basename $PWD)/r.rec", "blame r.rec -o link",
        "promote r.rec -o r.rec", "shrink r.rec -o r.rec", "run s.json --record s.json",
        "run s.json --trace ./s.json", "run s.json --in-process --trace s.json",
        "swarm s.json --seeds 1..1 --markdown s.json",
        "swarm s.json --seeds 1..1 --state s.json"}) {
    CAPTURE(arguments);
    const ProgramResult result = work.run(arguments);
    CHECK(result.exit_status == kUsage);
    CHECK_MESSAGE(result.err.contains("would overwrite an input"), result.err);
    CHECK((read_file(work.path("r.rec")) == recording));
    CHECK((read_file(work.path("s.json")) == scenario));
  }
  const ProgramResult saved =
      run_command("cd " + work.dir.path() + " && echo 'save link' | " + kSim + "debug r.rec");
  CHECK(saved.out.contains("would overwrite an input"));
  CHECK((read_file(work.path("r.rec")) == recording));
}

TEST_CASE("output files: two outputs with the same path are rejected before either is created") {
  const WorkDir work;
  std::filesystem::create_directory(work.path("sub"));
  for (const std::string arguments :
       {"run s.json --record x --trace x", "run s.json --record x --trace sub/../x",
        "swarm s.json --seeds 1..1 --state x --markdown ./x"}) {
    CAPTURE(arguments);
    const ProgramResult result = work.run(arguments);
    CHECK(result.exit_status == kUsage);
    CHECK_MESSAGE(result.err.contains("are the same file"), result.err);
    CHECK_FALSE(std::filesystem::exists(work.path("x")));
  }
  // Several outputs may use /dev/null.
  const ProgramResult discarded =
      work.run("run s.json" + kShort + "--record /dev/null --trace /dev/null");
  CHECK(discarded.exit_status != kUsage);
}

TEST_CASE("output files: a closed pipe ends a command with SIGPIPE and no error message") {
  const WorkDir work;
  // Few seeds, because a long swarm would print its progress to standard error.
  const std::string swarm = "swarm s.json" + kShort + "--seeds 1..2";
  for (const std::string& arguments :
       {std::string("report r.rec --text"), std::string("replay r.rec --verbose"),
        std::string("settings"), swarm}) {
    CAPTURE(arguments);
    // The reader exits before the first line is written.
    const ProgramResult result = run_command(
        "cd " + work.dir.path() + " && env --default-signal=PIPE bash -c '{ sleep 0.2; " + kSim +
        arguments + "; } | true; exit ${PIPESTATUS[0]}'");
    CHECK(result.exit_status == 128 + SIGPIPE);
    CHECK(result.err.empty());
  }
}

TEST_CASE("output files: failures are saved to distinct files for any scenario name" *
          doctest::test_suite("long")) {
  const WorkDir work;
  const std::string failing = kShort + "--set canary=true --seeds 1..300 --shrink-seconds 0 --json";
  const std::string long_prefix(250, 'a');
  size_t saved = 0;
  for (const std::string& name : {long_prefix + "b", long_prefix + "c", std::string("a b"),
                                  std::string("a-b"), std::string("a/b")}) {
    CAPTURE(name);
    const ProgramResult result = work.run("swarm s.json --set 'name=\"" + name + "\"'" + failing);
    CHECK(result.exit_status == 1);
    CHECK_MESSAGE(!result.err.contains("cannot save the failure"), result.err);
    size_t recordings = 0;
    for (const auto& file : std::filesystem::directory_iterator(work.path("vordb-sim-failures")))
      recordings += file.path().extension() == ".rec";
    CHECK(recordings > saved);
    saved = recordings;
  }
}

}  // namespace
}  // namespace vordb::server::output_files_process_test
