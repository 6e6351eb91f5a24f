// A thread-safe logger for tests that keeps its last 100 lines in memory.
#pragma once

#include <spdlog/logger.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "io/node/host_system.h"

namespace vordb::io::testing {

struct MemoryLog {
  // Returns the number of lines that contain `substring`.
  size_t count(const std::string& substring) const {
    const std::vector<std::string> lines = sink->last_formatted();
    return size_t(std::count_if(lines.begin(), lines.end(),
                                [&](const std::string& line) { return line.contains(substring); }));
  }

  std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> sink =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100);
  spdlog::logger logger{"test", sink};
  HostSystem system{logger};
};

}  // namespace vordb::io::testing
