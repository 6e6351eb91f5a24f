// Runs `vordb-sim mutants` on a small CMake project whose core_test is a shell script.
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "server/process_tests/process_harness.h"
#include "sim/cli/common/exit_code.h"

namespace vordb::server::mutants_process_test {
namespace {

using namespace sim::cli;

class Project {
 public:
  Project() {
    std::filesystem::create_directories(dir_.path() + "/scenarios/mutants");
    write("CMakePresets.json", R"({"version": 6, "configurePresets": [{"name": "mutants",
        "generator": "Ninja", "binaryDir": "${sourceDir}/build/mutants"}]})");
    // The "compiler" checks the syntax of the script.
    write("CMakeLists.txt", R"(cmake_minimum_required(VERSION 3.25)
        project(x NONE)
        add_custom_target(core_test COMMAND sh -n ${CMAKE_SOURCE_DIR}/test.cc
                          COMMAND install -D ${CMAKE_SOURCE_DIR}/test.cc bin/core_test))");
    // The test case "strict" fails unless value is 1. The test case "lax" always passes.
    write("test.cc",
          "#!/bin/sh\nvalue=1\necho 'test cases: 1'\n[ $1 = --test-case=lax -o $value = 1 ]\n");
  }

  void write(const std::string& file, const std::string& text) const {
    std::ofstream(dir_.path() + "/" + file) << text;
  }

  void add_mutant(const std::string& name, const std::string& checks,
                  const std::string& change = "-value=1\n+value=2\n") const {
    write("scenarios/mutants/" + name + ".patch",
          "Rule: x\n" + checks +
              "diff --git a/test.cc b/test.cc\n--- a/test.cc\n+++ b/test.cc\n@@ -2 +2 @@\n" +
              change);
  }

  // Checks the exit code. Returns the standard error, followed by the standard output.
  std::string run(const std::string& arguments, int exit_code) const {
    const ProgramResult result = run_command(
        "cd '" + dir_.path() + "' && '" VORDB_BIN_DIR "/vordb-sim' mutants " + arguments);
    CHECK_MESSAGE(result.exit_status == exit_code, arguments, "\n", result.err, result.out);
    return result.err + result.out;
  }

 private:
  TempDir dir_;
};

const std::string kStrict = "Check: core_test strict\n";
const std::string kLax = "Check: core_test lax\n";

void expect(const std::string& output, const std::string& part) {
  CHECK_MESSAGE(output.find(part) != std::string::npos, "missing \"", part, "\" in:\n", output);
}

TEST_CASE("mutants: a run resumes until the source or the patch changes") {
  const Project project;
  for (const char* name : {"a", "b", "c"}) project.add_mutant(name, kStrict);
  const std::string first = project.run("--minutes 0", kExitUnderTested);
  expect(first, "3 mutants: 1 killed, 0 survived, 2 not run, 0 with errors");
  expect(first, "Time limit reached with 2 mutants remaining");

  // An interrupted run leaves its mutant in the copy.
  project.write("build/mutants/source/test.cc", "#!/bin/sh\nexit 1\n");
  project.write("README.md", "Documentation does not invalidate results.");
  const std::string second = project.run("", kExitPass);
  expect(second, "1/2 b: killed");
  expect(second, "3 mutants: 3 killed");
  CHECK(project.run("", kExitPass).find("mutants: 1/") == std::string::npos);

  project.add_mutant("b", kStrict, "-value=1\n+value=3\n");
  expect(project.run("", kExitPass), "1/1 b: killed");
  expect(project.run("--rerun c", kExitPass), "1/1 c: killed");
  project.write("new.h", "");
  expect(project.run("", kExitPass), "3/3 c: killed");
}

TEST_CASE("mutants: checks stop at the first kill unless all are requested") {
  const Project project;
  project.add_mutant("a", kStrict + kLax);
  expect(project.run("", kExitPass), "killed    a: core_test strict: killed\n");
  expect(project.run("--all-checks", kExitViolation),
         "killed    a: core_test strict: killed; core_test lax: survived");
  project.add_mutant("b", kLax);
  expect(project.run("b", kExitViolation), "1 mutant: 0 killed, 1 survived");
}

TEST_CASE("mutants: a patch that does not apply or build is an error, and is retried last") {
  const Project project;
  project.add_mutant("broken", kStrict, "-value=1\n+value=(\n");
  project.add_mutant("reversed", kStrict, "-value=0\n+value=1\n");
  project.add_mutant("valid", kStrict);
  const std::string patches = project.run("--check-patches", kExitNotRun);
  expect(patches, "reversed: patch does not apply");
  expect(patches, "2 of 3 patches apply");
  expect(project.run("--minutes 0", kExitNotRun), "broken: core_test strict: error (build failed");
  const std::string output = project.run("", kExitNotRun);
  expect(output, "3/3 broken: error");
  expect(output, "reversed: core_test strict: error (patch does not apply");
  expect(output, "3 mutants: 1 killed, 0 survived, 0 not run, 2 with errors");

  project.write("test.cc", "#!/bin/sh\nvalue=1\n(\n");
  expect(project.run("valid", kExitNotRun), "cannot build the unmodified source: build failed");
}

TEST_CASE("mutants: invalid arguments are rejected") {
  const Project project;
  expect(project.run("", kExitUsage), "no patches in ");
  project.add_mutant("a", kStrict);
  expect(project.run("b", kExitUsage), "unknown mutant \"b\"");
  for (const std::string option : {"--jobs", "--seconds", "--minutes", "--first-seed"})
    expect(project.run(option + " x", kExitUsage), option);
  expect(project.run("--keep /dev/null/golden", kExitUsage), "--keep /dev/null/golden: ");
  expect(project.run("-o CMakePresets.json", kExitUsage), "`vordb-sim mutants` results file");
  project.add_mutant("b", "Check: nothing\n");
  expect(project.run("", kExitUsage), "/b.patch: Check: invalid check");
}

}  // namespace
}  // namespace vordb::server::mutants_process_test
