// The command interpreter of `vordb-sim debug`, which steps through a recorded simulation run. It
// executes one line at a time and writes the response to a stream, as text or JSON.
#pragma once

#include <iosfwd>
#include <string>
#include <vector>

#include "sim/replay/debugger.h"

namespace vordb::sim::cli {

class DebugSession {
 public:
  // `file` is the path of the recording, which `save` never overwrites. `recording`, `scenario` and
  // `out` must outlive the session.
  DebugSession(const std::string& file, const Recording& recording, const Scenario& scenario,
               bool json, std::ostream& out);

  // Executes one command line. Returns false for `quit`.
  bool execute(const std::string& line);
  // Prints the initial position of the run. Prints nothing in JSON mode.
  void print_banner();

  // Returns a null-terminated array of all command names, for tab completion.
  static const char* const* command_names();

 private:
  struct Command;
  static const Command kCommands[];

  using Arguments = const std::vector<std::string>&;
  void help(Arguments words);
  void step_forward(Arguments words);
  void step_back(Arguments words);
  void go_to(Arguments words);
  void run(Arguments words);
  void find(Arguments words);
  void show_event(Arguments words);
  void show_state(Arguments words);
  void show_changes(Arguments words);
  void show_causes(Arguments words);
  void show_pending(Arguments words);
  void drop(Arguments words);
  void undrop(Arguments words);
  void show_outcome(Arguments words);
  void save(Arguments words);

  void print_error(const std::string& message);
  void print_position();
  void print_fields(const std::vector<Debugger::Field>& fields);

  std::string file_;
  Debugger debugger_;
  const Scenario& scenario_;
  bool json_;
  std::ostream& out_;
};

}  // namespace vordb::sim::cli
