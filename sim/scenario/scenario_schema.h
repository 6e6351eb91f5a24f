// Access to scenarios/schema.json, the JSON Schema of scenario files, which the build embeds in the
// binary (cmake/embed.cmake). It defines the type, range, default and description of each setting,
// and is used for validation, for completion in editors, and to generate the settings reference.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "core/base/embedded_file.h"

namespace vordb::sim {

// Defined in a generated source file.
std::span<const EmbeddedFile> schema_files();
inline std::string_view schema_text() { return schema_files().front().text; }

// Checks names, types and ranges. Returns InvalidArgument with the setting and its constraint, such
// as "/faults/crash_every_ms: must be an integer in [0, 1000000000]". Implements only the
// keywords of JSON Schema that the schema uses, and a test rejects any others.
absl::Status check_against_schema(const nlohmann::json& scenario);

// Returns the contents of docs/reference/scenario-settings.md, with one table per object of the
// schema.
std::string settings_page();

}  // namespace vordb::sim
