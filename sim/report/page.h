// Generates the HTML report of a simulation run as one self-contained file. It is assembled from
// page.html, page.css and the *.js files in this directory, which cmake/embed.cmake embeds.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "core/base/embedded_file.h"

namespace vordb::sim {

// Defined in a generated source file.
std::span<const EmbeddedFile> page_files();

// Returns the page for `data`, the output of page_data(). The result is deterministic.
std::string render_page(std::string_view data);

}  // namespace vordb::sim
