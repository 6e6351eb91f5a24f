// The rules that architecture_test.cc enforces. Each is a pure function from a file to a list of
// violations, so it can be tested on samples. The rules match text and do not parse C++: raw
// strings and block comments can cause wrong results.
#pragma once

#include <cstddef>
#include <istream>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace vordb::properties {

struct SourceFile {
  std::string path;  // relative to the checkout
  std::vector<std::string> lines;
};

// Messages in the compiler's format: "FILE:LINE: description".
using Violations = std::vector<std::string>;

// Checks the layering of includes, and that non-test files in core, sim and properties include no
// source of nondeterminism.
Violations include_violations(const SourceFile& file);

// Finds uses of nondeterministic identifiers (rand, std::hash, double, ...) in non-test files of
// core and sim. The include rules miss these, because permitted headers declare them.
Violations name_violations(const SourceFile& file);

// Finds symbols in the output of `nm -C library` that access the system without using core/env.
Violations symbol_violations(const std::string& library, std::istream& nm_output);

// Returns the target of an #include or .proto import (such as "thread"), or an empty string for
// any other line.
std::string include_target(std::string_view line);

bool contains(std::string_view text, std::string_view part);

}  // namespace vordb::properties
