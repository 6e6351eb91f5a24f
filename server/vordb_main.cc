// The entry point of the server.
#include "server/node/node_process.h"

int main(int argc, char** argv) { return vordb::server::run_node(argc, argv); }
