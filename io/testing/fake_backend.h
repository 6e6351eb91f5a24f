// A Backend for tests that responds immediately from an in-memory map or, if `hold_requests` is
// set, holds requests until the test releases them. Use it only on the event loop's thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/node/base/backend.h"

namespace vordb::io::testing {

class FakeBackend : public Backend {
 public:
  std::function<bool(ClientId, ClientReply)> deliver;
  bool hold_requests = false;
  std::vector<ClientRequest> requests;  // in submission order
  std::map<std::string, std::string> values;

  void submit(ClientRequest&& request) override {
    requests.push_back(request);
    if (!hold_requests) deliver(request.client, execute(request));
  }

  bool simulate_saturation = false;
  bool is_saturated() const override { return simulate_saturation; }

  void on_schema_violation(std::string_view constraint) override {
    violated_constraints.emplace_back(constraint);
  }
  std::vector<std::string> violated_constraints;

  // Responds to the held request `requests[index]`.
  bool respond_to_held(size_t index) {
    return deliver(requests[index].client, execute(requests[index]));
  }

  ClientReply execute(const ClientRequest& request) {
    ClientReply reply;
    reply.operation = request.operation;
    reply.timestamp_ms = 1000 + requests.size();
    if (request.operation == Operation::kPut) {
      values[request.key] = request.value;
    } else if (request.operation == Operation::kDelete) {
      values.erase(request.key);
    } else if (request.operation == Operation::kGet) {
      const auto found = values.find(request.key);
      reply.kind = found == values.end() ? ClientReply::Kind::kNotFound : ClientReply::Kind::kValue;
      if (found != values.end()) reply.value = found->second;
    }
    return reply;
  }
};

}  // namespace vordb::io::testing
