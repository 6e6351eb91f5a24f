#include "io/net/asio_loop.h"

#include <optional>
#include <utility>
#include <vector>

#include "io/net/socket.h"

namespace vordb::io {

void AsioLoop::post_after(uint64_t delay_ms, Task task) {
  auto timer =
      std::make_unique<boost::asio::steady_timer>(context, std::chrono::milliseconds(delay_ms));
  boost::asio::steady_timer& waiting = *timer;
  waiting.async_wait([timer = std::move(timer),
                      task = std::move(task)](boost::system::error_code) mutable { task(); });
}

StreamPtr AsioLoop::new_stream() { return std::make_unique<Socket>(context); }

std::shared_ptr<void> AsioLoop::resolve(const std::string& host,
                                        std::function<void(const Addresses&)> done) {
  const auto lookup = std::make_shared<std::optional<HostLookup>>();
  const auto deliver = [weak = std::weak_ptr(lookup), done = std::move(done)] {
    const auto alive = weak.lock();
    if (!alive) return;
    const absl::StatusOr<IpAddresses> found = *(*alive)->wait_for({});
    if (!found.ok()) return done(found.status());
    std::vector<std::string> texts;
    for (const boost::asio::ip::address& address : *found) texts.push_back(address.to_string());
    done(texts);
  };
  lookup->emplace(host, resolver, [this, deliver] { post(deliver); });
  return lookup;
}

}  // namespace vordb::io
