// The files that a node serves from its binary: the web console (io/console) and the OpenAPI
// document.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/base/embedded_file.h"
#include "io/http/http_message.h"

namespace vordb::io {

// Defined in a generated source file.
std::span<const EmbeddedFile> static_files();

// Returns the file at the URL path with these segments, or nullopt if there is none.
std::optional<HttpResponse> static_file_response(const std::vector<std::string>& path);

}  // namespace vordb::io
