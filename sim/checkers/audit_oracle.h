// Checks the final audit: once all writes have propagated at the end of a run, each key is read
// through every node, and all nodes must return the same result.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/oracle.h"
#include "sim/random/bound_ref.h"

namespace vordb::sim {

class AuditOracle {
 public:
  explicit AuditOracle(OracleContext& context);
  void attach(OracleContext& context) { context_.bind(context); }  // call after copying

  // `call` must be a read of a whole key.
  void on_response(const Call& call, const ClientReply& reply);

 private:
  struct FirstResult {
    std::string text;
    uint32_t node;
    bool key_exists;
  };

  BoundRef<OracleContext> context_;
  std::vector<std::vector<std::optional<FirstResult>>> keys_;
};

}  // namespace vordb::sim
