// Escapes untrusted text for terminals and logs.
#pragma once

#include <string>

namespace vordb::server {

// Escapes everything that could control a terminal. ASCII control characters and invalid UTF-8
// bytes become \xNN (or \n, \t, \r); U+0080 to U+009F and bidirectional overrides become \uNNNN.
std::string printable(const std::string& text);

}  // namespace vordb::server
