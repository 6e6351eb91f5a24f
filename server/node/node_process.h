// The process of a node. It reads the settings, locks the data directory and serves until SIGTERM
// or SIGINT. It then reports that it is not ready, hands over its home replicas, completes the
// requests in flight and exits. A second signal ends the drain. SIGHUP reloads the settings.
//
// Exit status: 0 clean shutdown, 1 startup failure, 2 invalid settings, 7 incomplete shutdown,
// 74 disk failure or stall.
#pragma once

namespace vordb::server {

// Runs the program `vordb`, and returns its exit status.
int run_node(int argc, char** argv);

}  // namespace vordb::server
