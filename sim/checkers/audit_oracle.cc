#include "sim/checkers/audit_oracle.h"

namespace vordb::sim {

AuditOracle::AuditOracle(OracleContext& context) : context_(context) {
  for (const WorkloadBucket& plan : context.keyspace.buckets()) keys_.emplace_back(plan.keys);
}

void AuditOracle::on_response(const Call& call, const ClientReply& reply) {
  std::optional<FirstResult>& first = keys_[call.bucket][call.key];
  const FirstResult current{
      text_of(reply), call.node,
      reply.kind != ClientReply::Kind::kNotFound &&
          !(reply.kind == ClientReply::Kind::kMembers && reply.items.empty())};
  if (!first.has_value()) {
    first = current;
    return;
  }
  // A key may expire between two reads.
  const bool expires = context_.ttl_ms(call) > 0 && first->key_exists != current.key_exists;
  context_.findings.record_check(
      Property::kFinalReadAgreement,
      first->node != current.node && (first->key_exists || current.key_exists));
  if (expires || (first->key_exists == current.key_exists && first->text == current.text)) return;
  context_.findings.record_violation(
      Property::kFinalReadAgreement,
      name_of(call) + " returned " + (current.key_exists ? current.text : "nothing") +
          ", but node " + std::to_string(first->node) + " returned " +
          (first->key_exists ? first->text : "nothing"));
}

}  // namespace vordb::sim
