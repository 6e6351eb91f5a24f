// End-to-end tests of vordb-proofs: its laws hold, and it compiles core/crdt with symbolic numbers.
#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "properties/architecture_rules.h"
#include "properties/command_output.h"
#include "sim/checkers/findings.h"

namespace vordb::properties::laws_test {
namespace {

const std::string kProofs = "'" VORDB_BIN_DIR "/vordb-proofs'";

bool is_property(const std::string& name) {
  for (int i = 0; i < sim::kPropertyCount; ++i) {
    if (name == to_string(sim::Property(i))) return true;
  }
  return false;
}

void check_laws(const std::string& names, size_t min_laws) {
  const auto laws =
      nlohmann::json::parse(capture_output(kProofs + " --json " + names + " || true"));
  CHECK(laws.size() >= min_laws);
  for (const auto& law : laws) {
    CHECK_MESSAGE(law["holds"].get<bool>(), law.dump(1));
    CHECK_MESSAGE(law["cases"].get<int>() > 0, law.dump(1));
    CHECK_MESSAGE(is_property(law["property"].get<std::string>()), law.dump(1));
  }
}

}  // namespace

TEST_CASE("proofs: one law of each data type and of the clock holds for all values") {
  check_laws(
      "register-commutative set-add-wins counter-idempotent redis-string-commutative "
      "clock-tick-increases",
      5);
}

TEST_CASE("proofs: the merge, read and clock laws hold for all values" *
          doctest::test_suite("long")) {
  check_laws("", 53);
}

TEST_CASE("proofs: the merge is compiled with symbolic numbers only") {
  const std::string symbols = capture_output("nm -C " + kProofs + " | grep ' vordb::crdt::'");
  const std::string raise = "VersionVector::raise(vordb::crdt::ReplicaId const&, ";
  CHECK(contains(symbols, raise + "vordb::proofs::Symbolic<64>)"));
  CHECK(!contains(symbols, raise + "unsigned long)"));
}

}  // namespace vordb::properties::laws_test
