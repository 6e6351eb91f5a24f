#include "properties/architecture_rules.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

namespace vordb::properties {

bool contains(std::string_view text, std::string_view part) { return text.contains(part); }

std::string include_target(std::string_view line) {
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

bool is_under(const SourceFile& file, std::string_view directory) {
  return file.path.starts_with(directory) && file.path.size() > directory.size() &&
         file.path[directory.size()] == '/';
}

std::string format_violation(const SourceFile& file, size_t line_index,
                             const std::string& message) {
  return file.path + ":" + std::to_string(line_index + 1) + ": " + message;
}

// Removes the // comment and the contents of literals from a line, so that the rules do not match
// prose. Does not handle raw strings or block comments.
std::string strip_non_code(std::string_view line) {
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
constexpr std::array kNondeterministicHeaders = {"boost/",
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
bool may_use_files(const SourceFile& file) {
  const std::string name = file_name(file);
  return is_under(file, "sim") && (contains(name, "trace") || contains(name, "scenario"));
}

// sim/cli is exempt: it handles files, processes and time limits, but takes no part in a run,
// because the rest of sim must not include it.
bool must_be_deterministic(const SourceFile& file) {
  if (is_test(file) || is_under(file, "sim/cli")) return false;
  return is_under(file, "core") || is_under(file, "sim") || is_under(file, "properties");
}

// The shards of a node share some state in core/node/. Locks are deterministic on the simulator's
// single thread. Boost.Beast's HTTP parser is a pure function.
bool is_allowed_in_node(const SourceFile& file, const std::string& included) {
  return is_under(file, "core/node") &&
         (included == "mutex" || included == "atomic" ||
          (is_under(file, "core/node/http") && included.starts_with("boost/beast/http/")));
}

// The directories that `file` must not include from. See also cmake/targets.cmake.
std::vector<std::string> forbidden_directories(const SourceFile& file) {
  if (is_under(file, "proto")) return {"core/", "io/", "sim/", "server/", "properties/"};
  if (is_under(file, "core/node")) return {"core/tool/", "io/", "sim/", "server/", "properties/"};
  if (is_under(file, "core/tool")) return {"core/node/", "io/", "sim/", "server/", "properties/"};
  if (is_under(file, "core"))
    return {"core/node/", "core/tool/", "io/", "sim/", "server/", "properties/"};
  // An adapter has no use for the rules of the cluster, the protocols or the health checks.
  if (is_under(file, "io") && !is_test(file) && !is_under(file, "io/testing"))
    return {"core/cluster/consensus/",
            "core/cluster/access/",
            "core/coordinator/",
            "core/redis/",
            "core/wire/client_codec.h",
            "core/wire/peer_codec.h",
            "core/node/http/",
            "core/node/redis/",
            "core/node/tcp/",
            "core/node/admin/cluster_health.h",
            "sim/",
            "server/",
            "properties/"};
  if (is_under(file, "io")) return {"sim/", "server/", "properties/"};
  if (is_under(file, "sim/cli"))
    return {"io/",          "rocksdb/",        "boost/asio/", "boost/asio.hpp",
            "boost/beast/", "boost/beast.hpp", "server/",     "properties/"};
  if (is_under(file, "sim")) return {"io/", "sim/cli/", "server/", "properties/"};
  if (is_under(file, "server/common")) return {"io/", "sim/", "properties/"};
  if (is_under(file, "server") && !is_test(file)) return {"sim/", "properties/"};
  return {};
}

// The code that stores, replicates and routes keys uses data types only through DataType.
bool bypasses_data_type(const SourceFile& file, const std::string& included) {
  return (is_under(file, "core/vnode") || is_under(file, "core/coordinator")) && !is_test(file) &&
         !contains(file.path, "/testing/") && included.starts_with("core/types/redis");
}

}  // namespace

Violations include_violations(const SourceFile& file) {
  Violations violations;
  for (size_t i = 0; i < file.lines.size(); ++i) {
    const std::string included = include_target(file.lines[i]);
    if (included.empty()) continue;
    if (contains(included, "..")) {
      violations.push_back(format_violation(
          file, i, "include path must be relative to the repository root: " + included));
    }
    // All programs share their argument parsing and version.
    const bool is_shared = is_under(file, "sim/cli") && matches(included, "server/common/");
    for (const std::string& directory : forbidden_directories(file)) {
      if (matches(included, directory) && !is_shared) {
        violations.push_back(
            format_violation(file, i, "must not include from " + directory + ": " + included));
      }
    }
    if (bypasses_data_type(file, included)) {
      violations.push_back(
          format_violation(file, i, "must use core/types/data_type.h instead of " + included));
    }
    for (const std::string_view rule : kNondeterministicHeaders) {
      if (!must_be_deterministic(file) || !matches(included, rule)) continue;
      if (is_allowed_in_node(file, included)) continue;
      if (included == "openssl/sha.h") continue;  // pure functions
      // It maps memory at an address that makes Lua deterministic.
      if (included == "sys/mman.h" && file.path == "core/types/redis/script/arena.cc") continue;
      // Its thread runs only while the simulation waits for it.
      if (file.path == "sim/machine/coroutine.cc") continue;
      if (may_use_files(file) && (rule == "fstream" || rule == "filesystem")) continue;
      violations.push_back(format_violation(file, i, "breaks determinism: " + included));
    }
  }
  return violations;
}

// ---------------------------------------------------------------------------------------------
// Names in core and sim

namespace {

// Abseil's hash containers are seeded by the load address, so their iteration order differs between
// runs. These files may use them because they only look up keys and never iterate.
const std::vector<std::string> kLookupOnlyFiles = {
    "core/vnode/state/key_cache.h", "core/schema/constraint_rules.h",
    "core/coordinator/state/lock_table.h", "core/tool/dump_file.h"};

std::string ban_reason(const std::string& path, const std::string& name) {
  constexpr std::array kBanned = {
      "rand",        "srand",       "std::rand",     "std::srand", "std::hash",
      "std::async",  "std::thread", "random_device", "absl::Hash", "std::random_device",
      "absl::HashOf"};
  if (std::ranges::contains(kBanned, name) &&
      !(name == "std::thread" && path == "sim/machine/coroutine.cc")) {
    return name + " differs between standard libraries or between runs";
  }
  if (name.ends_with("_distribution") && name.starts_with("std::")) {
    return name + " differs between standard libraries; use core/env/random.h";
  }
  // INCRBYFLOAT needs floating point. The file explains why it is deterministic.
  // Lua's numbers are doubles too. The code around the interpreter only converts them.
  // Some JSON responses contain fractions.
  if ((name == "double" || name == "float") && path != "core/types/redis/data/number_text.cc" &&
      path != "core/node/http/http_json.h" && !path.starts_with("core/types/redis/script/")) {
    return name +
           ": floating point is not allowed, because results depend on the compiler and its flags";
  }
  if ((name.starts_with("absl::flat_hash_") || name.starts_with("absl::node_hash_")) &&
      !std::ranges::contains(kLookupOnlyFiles, path)) {
    return name +
           " has a nondeterministic iteration order; use absl::btree_*, or add the file to "
           "kLookupOnlyFiles if it never iterates over the container";
  }
  return "";
}

}  // namespace

Violations name_violations(const SourceFile& file) {
  Violations violations;
  if (!must_be_deterministic(file) || is_under(file, "properties")) return violations;
  for (size_t i = 0; i < file.lines.size(); ++i) {
    if (!include_target(file.lines[i]).empty()) continue;
    for (const std::string& name : names_in(strip_non_code(file.lines[i]))) {
      const std::string reason = ban_reason(file.path, name);
      if (!reason.empty()) violations.push_back(format_violation(file, i, reason));
    }
  }
  return violations;
}

// ---------------------------------------------------------------------------------------------
// Symbols

namespace {

// Symbols that libvordb_core.a must not use, because they bypass core/env. C++ names match any part
// of a demangled name; C library names must match exactly.
constexpr std::array kForbiddenSymbols = {"rocksdb::",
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

Violations symbol_violations(const std::string& library, std::istream& nm_output) {
  Violations violations;
  for (std::string line; std::getline(nm_output, line);) {
    // Symbol lines are "0000000000000000 T name" or have a blank address. Skip all other lines.
    if (line.size() < 20 || line[17] == ' ' || line[18] != ' ') continue;
    const std::string name = line.substr(19);
    for (const std::string_view forbidden : kForbiddenSymbols) {
      const bool exact = forbidden.find_first_of(":<") == std::string_view::npos;
      // The HTTP parser uses the buffer types and error codes of Asio, but no event loop or socket.
      if (forbidden == "boost::" && library == "libvordb_node.a" && !contains(name, "io_context") &&
          !contains(name, "socket") && !contains(name, "reactor"))
        continue;
      if (exact ? name == forbidden : contains(name, forbidden)) {
        violations.push_back(library + ": " + name);
      }
    }
  }
  return violations;
}

}  // namespace vordb::properties
