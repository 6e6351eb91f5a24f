// The files that a node serves from its binary: the web console (core/node/console) and the OpenAPI
// document.
#pragma once

#include <span>
#include <string_view>

#include "core/base/embedded_file.h"
#include "core/node/http/http_message.h"

namespace vordb {

// Defined in a generated source file.
std::span<const EmbeddedFile> static_files();

// `path` is a URL path without its leading slash.
bool is_static_file(std::string_view path);
// Requires is_static_file(path).
HttpResponse static_file_response(std::string_view path);

}  // namespace vordb
