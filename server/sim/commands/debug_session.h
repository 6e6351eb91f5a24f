// The command interpreter of `vordb-sim debug`. It executes one line at a time and writes the
// response to a stream, as text or JSON.
#pragma once

#include <iosfwd>
#include <string>
#include <vector>

#include "sim/replay/debugger.h"

namespace vordb::server {

class DebugSession {
 public:
  // `file` is the path of the recording, which `save` never overwrites. `recording`, `scenario` and
  // `out` must outlive the session.
  DebugSession(const std::string& file, const sim::Recording& recording,
               const sim::Scenario& scenario, bool json, std::ostream& out);

  // Executes one command line. Returns false for `quit`.
  bool execute(const std::string& line);
  // Prints the initial position of the run. Prints nothing in JSON mode.
  void print_banner();

  // Returns a null-terminated array of all command names, for tab completion.
  static const char* const* command_names();

 private:
  struct Command;
  static const Command kCommands[];

  using Words = const std::vector<std::string>&;
  void help(Words words);
  void next(Words words);
  void back(Words words);
  void go_to(Words words);
  void run(Words words);
  void find(Words words);
  void show(Words words);
  void state(Words words);
  void changes(Words words);
  void why(Words words);
  void pending(Words words);
  void drop(Words words);
  void undrop(Words words);
  void outcome(Words words);
  void save(Words words);

  void print_error(const std::string& message);
  void print_position();
  void print_fields(const std::vector<sim::Debugger::Field>& fields);

  std::string file_;
  sim::Debugger debugger_;
  const sim::Scenario& scenario_;
  bool json_;
  std::ostream& out_;
};

}  // namespace vordb::server
