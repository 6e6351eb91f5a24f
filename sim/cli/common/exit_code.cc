#include "sim/cli/common/exit_code.h"

namespace vordb::sim::cli {

int exit_code(RunOutcome outcome) {
  switch (outcome) {
    case RunOutcome::kPass:
      return kExitPass;
    case RunOutcome::kViolation:
      return kExitViolation;
    case RunOutcome::kUnderTested:
      break;
  }
  return kExitUnderTested;
}

}  // namespace vordb::sim::cli
