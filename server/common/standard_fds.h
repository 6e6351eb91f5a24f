// Guards against closed standard file descriptors.
#pragma once

namespace vordb::server {

// Opens /dev/null on each of stdin, stdout and stderr that is closed, in the opposite access mode
// so that using it still fails. Otherwise the next file or socket would get that descriptor and
// receive console output. Call this before opening anything.
void reserve_standard_fds();

}  // namespace vordb::server
