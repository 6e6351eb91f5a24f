// Checks the references in documentation and comments: Markdown links and their anchors, paths in
// the checkout, and protocol rule numbers such as D5.

#include <doctest/doctest.h>

#include <cctype>
#include <filesystem>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "properties/source_file_test.h"

namespace vordb::properties::references_test {
namespace {

namespace fs = std::filesystem;
using Errors = std::vector<std::string>;
using Names = std::set<std::string>;

// Returns the contents of a file ("" for a directory), or nullopt if the path does not exist.
using ReadFile = std::function<std::optional<std::string>(const std::string& path)>;

const Names kSourceDirectories = {"cmake", "core",      "deploy",  "docs",   "io", "properties",
                                  "proto", "scenarios", "scripts", "server", "sim"};
const Names kExtensions = {".cc",    ".cmake", ".h",  ".js",   ".json", ".md",
                           ".proto", ".py",    ".sh", ".toml", ".yaml", ".yml"};

bool is_word(char c) { return std::isalnum(uint8_t(c)) != 0 || c == '_'; }

// Splits `text` into runs of word characters and characters in `extra`.
std::vector<std::string> words(absl::string_view text, absl::string_view extra) {
  std::vector<std::string> found(1);
  for (const char c : text) {
    if (is_word(c) || absl::StrContains(extra, c)) {
      found.back() += c;
    } else if (!found.back().empty()) {
      found.emplace_back();
    }
  }
  return found;
}

bool is_rule_number(absl::string_view word) {
  return (word.size() == 2 || word.size() == 3) && absl::StrContains("CDHI", word[0]) &&
         word.find_first_not_of("0123456789", 1) == word.npos;
}

// Rules are defined by a heading ("### D5. Title") or in the first column of a table.
Names defined_rules(absl::string_view page) {
  Names rules;
  for (const absl::string_view line : absl::StrSplit(page, '\n')) {
    if (!absl::StartsWith(line, "#") && !absl::StartsWith(line, "| ")) continue;
    const std::string first = words(line, "").front();
    if (is_rule_number(first)) rules.insert(first);
  }
  return rules;
}

// The anchors that GitHub generates for the headings of a page.
Names anchors(absl::string_view page) {
  Names found;
  for (const absl::string_view line : absl::StrSplit(page, '\n')) {
    if (!absl::StartsWith(line, "#")) continue;
    std::string anchor;
    for (const char c : line.substr(line.find(' ') + 1)) {
      if (is_word(c)) anchor += char(std::tolower(uint8_t(c)));
      if (c == ' ' || c == '-') anchor += '-';
    }
    found.insert(anchor);
  }
  return found;
}

void check_links(const fs::path& path, const std::string& text, const ReadFile& read,
                 Errors& errors) {
  for (size_t at = text.find("]("); at != text.npos; at = text.find("](", at + 2)) {
    const std::string link = text.substr(at + 2, text.find(')', at) - at - 2);
    if (link.starts_with("http")) continue;
    const std::pair<std::string, std::string> parts = absl::StrSplit(link, '#');
    const std::optional<std::string> target =
        parts.first.empty() ? text : read((path.parent_path() / parts.first).lexically_normal());
    if (!target || (!parts.second.empty() && !anchors(*target).contains(parts.second)))
      errors.push_back("broken link " + link);
  }
}

// The comments of a C++ or protobuf source. Literals are skipped: tests use invented paths.
std::string comments(absl::string_view source) {
  std::string found;
  for (const absl::string_view line : absl::StrSplit(source, '\n')) {
    const size_t at = line.find("// ");
    if (at != line.npos) absl::StrAppend(&found, line.substr(at), "\n");
  }
  return found;
}

Errors check_file(const fs::path& path, std::string text, const Names& rules,
                  const ReadFile& read) {
  Errors errors;
  if (path.extension() == ".md") check_links(path, text, read, errors);
  if (Names{".cc", ".h", ".proto"}.contains(path.extension())) text = comments(text);
  for (std::string word : words(text, "/.-*")) {
    while (word.ends_with('.')) word.pop_back();
    const bool is_path = kSourceDirectories.contains(word.substr(0, word.find('/'))) &&
                         kExtensions.contains(fs::path(word).extension()) &&
                         !absl::StrContains(word, '*') && !absl::StrContains(word, ".pb.");
    if (is_path && !read(word)) errors.push_back("missing file " + word);
  }
  for (const std::string& word : words(text, "")) {
    if (is_rule_number(word) && !rules.contains(word)) errors.push_back("unknown rule " + word);
  }
  return errors;
}

}  // namespace

TEST_CASE("references: broken links, paths and rule numbers are detected") {
  const std::string page = "# The `a_b` API\n### D1. First\n| I1 | invariant |\nSee D2.\n";
  const ReadFile read = [&](const std::string& path) {
    return path == "docs/a.md" ? std::optional(page) : std::nullopt;
  };
  const Names rules = defined_rules(page);
  CHECK(rules == Names{"D1", "I1"});
  const auto check = [&](const char* path, const char* text) {
    return check_file(path, text, rules, read);
  };
  CHECK(check("docs/b/c.md", "[a](../a.md#the-a_b-api), docs/a.md, D1.").empty());
  CHECK(check("docs/b/c.md", "[a](a.md)") == Errors{"broken link a.md"});
  CHECK(check("docs/c.md", "[a](a.md#other)") == Errors{"broken link a.md#other"});
  CHECK(check("core/a.h",
              "/"
              "/ See core/b.h (D2).") == Errors{"missing file core/b.h", "unknown rule D2"});
  CHECK(check("core/a.h", "f(\"core/b.h\", D2);").empty());
}

TEST_CASE("references: all links, paths and rule numbers in the checkout resolve") {
  const fs::path root = VORDB_SOURCE_DIR;
  const ReadFile read = [&](const std::string& path) -> std::optional<std::string> {
    if (!fs::exists(root / path)) return std::nullopt;
    return fs::is_directory(root / path) ? "" : read_source_file(path);
  };
  std::vector<fs::path> files;
  for (const auto& entry : fs::directory_iterator(root)) {
    // The changelog names files that no longer exist.
    const fs::path name = entry.path().filename();
    if (name.extension() == ".md" && name != "CHANGELOG.md") files.push_back(name);
  }
  for (const std::string& directory : kSourceDirectories) {
    for (const auto& entry : fs::recursive_directory_iterator(root / directory)) {
      const fs::path path = entry.path().lexically_relative(root);
      if (kExtensions.contains(path.extension())) files.push_back(path);
    }
  }
  Names rules;
  for (const fs::path& path : files) {
    if (path.extension() == ".md") rules.merge(defined_rules(read_source_file(path)));
  }
  REQUIRE(rules.size() > 10);
  for (const fs::path& path : files) {
    for (const std::string& error : check_file(path, read_source_file(path), rules, read))
      FAIL_CHECK(path.string() << ": " << error);
  }
}

}  // namespace vordb::properties::references_test
