// A thin wrapper around CLI11 for the subcommands of vordb-sim. All option values are strings; each
// command parses and validates its own numbers.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

// Only command_line.cc includes CLI11, which adds seconds to the compile time of a source file.
namespace CLI {  // NOLINT(readability-identifier-naming): declared by CLI11
class App;
}

namespace vordb::sim::cli {

class Subcommand {
 public:
  explicit Subcommand(CLI::App& app) : app_(app) {}

  // `names` has the form "-o,--out"; a name without dashes is a positional argument. `target` is
  // unchanged if the option is absent.
  void option(const char* names, std::string& target, const std::string& help);
  void option(const char* names, std::vector<std::string>& target, const std::string& help);
  void required(const char* names, std::string& target, const std::string& help);
  void required(const char* names, std::vector<std::string>& target, const std::string& help);
  // An option that may be repeated, with one value each time.
  void repeated(const char* names, std::vector<std::string>& target, const std::string& help);
  void flag(const char* names, bool& target, const std::string& help);

 private:
  CLI::App& app_;
};

class CommandLine {
 public:
  explicit CommandLine(const std::string& help);
  ~CommandLine();

  // `run` executes the command and returns its exit code.
  Subcommand add(const char* name, const std::string& help, std::function<int()> run);

  // Runs the selected command and returns its exit code. Prints usage errors to standard error.
  int run(int argc, const char* const* argv);

 private:
  std::unique_ptr<CLI::App> app_;
  std::function<int()> selected_command_;
};

}  // namespace vordb::sim::cli
