// Exports a timeline for ShiViz (https://bestchai.bitbucket.io/shiviz/). Each event takes two
// lines: its lane and vector clock, then its description. The first line of the file is the regular
// expression that parses this. The second is the run delimiter, which is empty because there is
// only one run.
#pragma once

#include <string>

namespace vordb::sim {

struct Timeline;

inline constexpr const char* kShivizExpression = R"re((?<host>\S*) (?<clock>{.*})\n(?<event>.*))re";

std::string to_shiviz(const Timeline& timeline);

}  // namespace vordb::sim
