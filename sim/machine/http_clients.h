// Sends requests to the HTTP port of simulated nodes, each on its own connection.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "sim/machine/node.h"

namespace vordb::sim {

struct HttpResult {
  int status = 0;
  std::string body;
};

// An empty `secret` omits the credentials.
std::string encode_http_request(const std::string& method, const std::string& target,
                                const std::string& secret, const std::string& body = "",
                                std::string_view user = kAdminName);
// Removes the first response from `input`. Returns nullopt if it is incomplete.
std::optional<HttpResult> take_http_response(std::string* input);

class HttpClients {
 public:
  explicit HttpClients(Findings& findings) : findings_(findings) {}

  using Done = std::function<void(const HttpResult&)>;

  // Sends a request as admin. `done` is not called if the node stops or is out of connections.
  void send(SimNode& node, const std::string& method, std::string_view target,
            const std::string& body, Done done);
  void get(SimNode& node, std::string_view target, Done done) {
    send(node, "GET", target, "", std::move(done));
  }
  // Closes the connections that are done. Call periodically.
  void collect();
  bool is_waiting_for(const SimNode& node, std::string_view target) const;
  bool is_idle() const { return requests_.empty(); }

 private:
  struct Request {
    const SimNode* node = nullptr;
    uint32_t start_id = 0;
    std::string target;
    std::unique_ptr<ClientSocket> socket = {};
    std::string input = {};
    bool is_done = false;
  };

  Findings& findings_;
  std::list<Request> requests_;
  uint32_t count_ = 0;
};

}  // namespace vordb::sim
