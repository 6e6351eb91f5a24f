// Escapes untrusted text for terminals and logs.
#pragma once

#include <string>

namespace vordb::server {

// Text that cannot move the cursor of a terminal: control characters become \xNN, \n and the like.
// So do U+0080 to U+009F and bidirectional overrides (\uNNNN), and bytes that are not UTF-8.
std::string printable(const std::string& text);

}  // namespace vordb::server
