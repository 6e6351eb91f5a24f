#include "properties/architecture_rules.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

namespace vordb::properties {

bool contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

std::string included_by(std::string_view line) {
  std::string text(line);
  text.erase(std::remove_if(text.begin(), text.end(), [](char c) { return c == ' ' || c == '\t'; }),
             text.end());
  for (const std::string_view keyword : {"#include", "importpublic", "import"}) {
    if (!text.starts_with(keyword)) continue;
    const size_t open = text.find_first_of("<\"");
    const size_t close = text.find_first_of(">\"", open + 1);
    if (open != keyword.size() || close == std::string::npos) return "";
    return text.substr(open + 1, close - open - 1);
  }
  return "";
}

namespace {

std::string file_name(const SourceFile& file) { return file.path.substr(file.path.rfind('/') + 1); }

bool is_test(const SourceFile& file) { return file.path.ends_with("_test.cc"); }

bool below(const SourceFile& file, std::string_view folder) {
  return file.path.starts_with(folder) && file.path.size() > folder.size() &&
         file.path[folder.size()] == '/';
}

std::string complaint(const SourceFile& file, size_t line_index, const std::string& what) {
  return file.path + ":" + std::to_string(line_index + 1) + ": " + what;
}

// Removes the // comment and the contents of literals from a line, so that the rules do not match
// prose. Does not handle raw strings or block comments.
std::string code_of(std::string_view line) {
  std::string code;
  char quote = 0;
  for (size_t i = 0; i < line.size(); ++i) {
    if (quote != 0) {
      if (line[i] == '\\') {
        ++i;
      } else if (line[i] == quote) {
        quote = 0;
        code += line[i];
      }
      continue;
    }
    if (line.substr(i).starts_with("//")) break;
    const bool digit_separator = line[i] == '\'' && i > 0 && std::isxdigit(line[i - 1]) != 0;
    if (line[i] == '"' || (line[i] == '\'' && !digit_separator)) quote = line[i];
    code += line[i];
  }
  return code;
}

// The possibly qualified names in a line of code: "std::hash", "rand", "x".
std::vector<std::string> names_in(std::string_view code) {
  std::vector<std::string> names;
  std::string name;
  for (const char c : std::string(code) + ' ') {
    if (std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == ':') {
      name += c;
    } else if (!name.empty()) {
      while (name.starts_with(':')) name.erase(0, 1);
      while (name.ends_with(':')) name.pop_back();
      names.push_back(std::exchange(name, ""));
    }
  }
  return names;
}

// ---------------------------------------------------------------------------------------------
// Includes

// Headers that would make a run depend on more than its seed: threads, clocks, files, randomness
// and containers with unspecified order. A name that ends in '/' matches a whole directory.
constexpr std::array kImpure = {"boost/",
                                "rocksdb/",
                                "spdlog/",
                                "openssl/",
                                "prometheus/",
                                "sys/",
                                "absl/synchronization/",
                                "absl/time/clock.h",
                                "absl/random/",
                                "thread",
                                "mutex",
                                "shared_mutex",
                                "atomic",
                                "condition_variable",
                                "future",
                                "semaphore",
                                "filesystem",
                                "fstream",
                                "random",
                                "chrono",
                                "unordered_map",
                                "unordered_set",
                                "ctime",
                                "time.h",
                                "iostream",
                                "pthread.h",
                                "unistd.h"};

bool matches(std::string_view included, std::string_view rule) {
  return rule.ends_with('/') ? included.starts_with(rule) : included == rule;
}

// The simulator reads scenario files and writes trace files. Only its sources with "scenario" or
// "trace" in their names may use file I/O.
bool is_file_code(const SourceFile& file) {
  const std::string name = file_name(file);
  return below(file, "sim") && (contains(name, "trace") || contains(name, "scenario"));
}

bool must_be_pure(const SourceFile& file) {
  if (is_test(file)) return false;
  return below(file, "core") || below(file, "sim") || below(file, "properties");
}

// The directories that `file` must not include from. See also cmake/targets.cmake.
std::vector<std::string> closed_folders(const SourceFile& file) {
  const std::string name = file_name(file);
  if (below(file, "proto")) return {"core/", "io/", "sim/", "server/", "properties/"};
  if (below(file, "core")) return {"io/", "sim/", "server/", "properties/"};
  if (below(file, "io")) return {"sim/", "server/", "properties/"};
  if (below(file, "sim")) return {"io/", "server/", "properties/"};
  if (below(file, "server/common")) return {"io/", "sim/", "properties/"};
  if (below(file, "server/sim") || name == "vordb_sim_main.cc")
    return {"io/", "rocksdb/", "boost/", "properties/"};
  if (below(file, "server") && !is_test(file)) return {"sim/", "properties/"};
  return {};
}

}  // namespace

Complaints include_complaints(const SourceFile& file) {
  Complaints found;
  for (size_t i = 0; i < file.lines.size(); ++i) {
    const std::string included = included_by(file.lines[i]);
    if (included.empty()) continue;
    if (contains(included, "..")) {
      found.push_back(
          complaint(file, i, "include path must be relative to the repository root: " + included));
    }
    for (const std::string& folder : closed_folders(file)) {
      if (matches(included, folder)) {
        found.push_back(complaint(file, i, "must not include from " + folder + ": " + included));
      }
    }
    for (const std::string_view rule : kImpure) {
      if (!must_be_pure(file) || !matches(included, rule)) continue;
      if (is_file_code(file) && (rule == "fstream" || rule == "filesystem")) continue;
      found.push_back(complaint(file, i, "breaks determinism: " + included));
    }
  }
  return found;
}

// ---------------------------------------------------------------------------------------------
// Names in core and sim

namespace {

// Abseil's hash containers are seeded by the load address, so their iteration order differs between
// runs. These files may use them because they only look up keys and never iterate.
const std::vector<std::string> kLooksUpOnly = {"core/vnode/state/key_cache.h",
                                               "core/schema/constraint_rules.h",
                                               "core/coordinator/lock_table.h"};

std::string objection_to(const std::string& path, const std::string& name) {
  constexpr std::array kBanned = {
      "rand",        "srand",       "std::rand",     "std::srand", "std::hash",
      "std::async",  "std::thread", "random_device", "absl::Hash", "std::random_device",
      "absl::HashOf"};
  if (std::find(kBanned.begin(), kBanned.end(), name) != kBanned.end()) {
    return name + " differs between standard libraries or between runs";
  }
  if (name.ends_with("_distribution") && name.starts_with("std::")) {
    return name + " differs between standard libraries; use core/env/random.h";
  }
  if (name == "double" || name == "float") {
    return name +
           ": floating point is not allowed, because results depend on the compiler and its flags";
  }
  if ((name.starts_with("absl::flat_hash_") || name.starts_with("absl::node_hash_")) &&
      std::find(kLooksUpOnly.begin(), kLooksUpOnly.end(), path) == kLooksUpOnly.end()) {
    return name +
           " has a nondeterministic iteration order; use absl::btree_*, or add the file to "
           "kLookupOnlyFiles if it never iterates over the container";
  }
  return "";
}

}  // namespace

Complaints name_complaints(const SourceFile& file) {
  Complaints found;
  if (is_test(file) || !(below(file, "core") || below(file, "sim"))) return found;
  for (size_t i = 0; i < file.lines.size(); ++i) {
    if (!included_by(file.lines[i]).empty()) continue;
    for (const std::string& name : names_in(code_of(file.lines[i]))) {
      const std::string objection = objection_to(file.path, name);
      if (!objection.empty()) found.push_back(complaint(file, i, objection));
    }
  }
  return found;
}

// ---------------------------------------------------------------------------------------------
// Symbols

namespace {

// Symbols that libvordb_core.a must not use, because they bypass core/env. C++ names match any part
// of a demangled name; C library names must match exactly.
constexpr std::array kForeignSymbols = {"rocksdb::",
                                        "boost::",
                                        "spdlog::",
                                        "prometheus::",
                                        "std::thread::",
                                        "std::this_thread::",
                                        "std::chrono::_V2::",
                                        "std::random_device::",
                                        "std::filesystem::",
                                        "std::basic_filebuf<",
                                        "pthread_create",
                                        "clock_gettime",
                                        "gettimeofday",
                                        "time",
                                        "getrandom",
                                        "rand",
                                        "random",
                                        "open",
                                        "open64",
                                        "fopen",
                                        "fopen64",
                                        "socket",
                                        "getenv"};

}  // namespace

Complaints symbol_complaints(const std::string& library, std::istream& nm_output) {
  Complaints found;
  for (std::string line; std::getline(nm_output, line);) {
    // Symbol lines are "0000000000000000 T name" or have a blank address. Skip all other lines.
    if (line.size() < 20 || line[17] == ' ' || line[18] != ' ') continue;
    const std::string name = line.substr(19);
    for (const std::string_view foreign : kForeignSymbols) {
      const bool whole = foreign.find_first_of(":<") == std::string_view::npos;
      if (whole ? name == foreign : contains(name, foreign)) {
        found.push_back(library + ": " + name);
      }
    }
  }
  return found;
}

}  // namespace vordb::properties
