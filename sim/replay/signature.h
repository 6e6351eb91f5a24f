// Failure signatures, such as converged-3fa91c02. A signature does not depend on the seed, key,
// node or time of a failure, so a batch of simulation runs can use it to report each bug once.
#pragma once

#include <string>
#include <string_view>

#include "sim/checkers/findings.h"

namespace vordb::sim {

std::string violation_signature(Property property, std::string_view text);

// Returns the signature of an aborted run, given its standard error output. A failed assertion is
// identified by its file and message, not its line number. `exit_description` states how the
// process ended, and is used only if the output has no abort reason.
std::string abort_signature(std::string_view stderr_text, std::string_view exit_description);

// Extracts the reason for an abort: a failed assertion without its directory and line number, or a
// message of a sanitizer or the C++ runtime. Returns an empty string if there is none.
std::string abort_reason(std::string_view stderr_text);

// Replaces the parts of `text` that vary between occurrences of a failure with `#`: words that
// contain digits (keys, nodes, times, values), bucket names and quoted text. A list of such words
// becomes a single `#`.
std::string normalize_failure_text(std::string_view text);

}  // namespace vordb::sim
