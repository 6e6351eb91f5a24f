// The amount of work after which a command lets other connections run, or releases the lock on
// NodeServices. The unit is a step of GlobMatcher, which takes a few nanoseconds.
#pragma once

#include <cstdint>
#include <string_view>

namespace vordb::redis {

class Slice {
 public:
  void charge(int64_t steps) { steps_left_ -= steps; }
  // Charges for looking up, storing or copying `bytes`.
  void charge_item(std::string_view bytes) { charge(200 + int64_t(bytes.size() / 8)); }
  bool is_spent() const { return steps_left_ <= 0; }

 private:
  int64_t steps_left_ = 100'000;
};

}  // namespace vordb::redis
