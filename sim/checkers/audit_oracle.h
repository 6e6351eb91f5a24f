// Checks the final audit: once all writes have propagated at the end of a run, each key is read
// through every node, and all nodes must return the same result.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/oracle.h"

namespace vordb::sim {

class AuditOracle {
 public:
  explicit AuditOracle(OracleContext& context);

  // `call` must be a read of a whole key.
  void on_response(const Call& call, const ClientReply& reply);

 private:
  struct FirstResult {
    std::string text;
    uint32_t node;
    bool key_exists;
  };

  OracleContext& context_;
  std::vector<std::vector<std::optional<FirstResult>>> keys_;
};

}  // namespace vordb::sim
