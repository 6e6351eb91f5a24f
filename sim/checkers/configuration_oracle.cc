#include "sim/checkers/configuration_oracle.h"

#include <string>

namespace vordb::sim {

void ConfigurationOracle::on_configuration(uint32_t machine, uint64_t previous_epoch,
                                           const Configuration& configuration) {
  if (configuration.epoch == 0) return;
  const std::string prefix = "n" + std::to_string(machine) + " uses a configuration of epoch " +
                             std::to_string(configuration.epoch);
  const FirstUse own{checksum(configuration), machine};
  const auto [at, first] =
      first_uses_.try_emplace({configuration.cluster_hash(), configuration.epoch}, own);
  findings_.record_check(Property::kConfigurationAgreement, at->second.machine != machine);
  if (at->second.checksum != own.checksum)
    findings_.record_violation(
        Property::kConfigurationAgreement,
        prefix + " that differs from the one used by n" + std::to_string(at->second.machine));
  if (configuration.epoch < previous_epoch)
    findings_.record_violation(Property::kConfigurationAgreement,
                               prefix + " after using epoch " + std::to_string(previous_epoch));
}

}  // namespace vordb::sim
