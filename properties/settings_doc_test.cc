// Checks that the generated page docs/scenario_settings.md is up to date.

#include <doctest/doctest.h>

#include <string>

#include "properties/checkout_test.h"
#include "sim/scenario/scenario_schema.h"

namespace vordb::properties::settings_doc_test {

TEST_CASE("docs/scenario_settings.md matches the page generated from the schema") {
  CHECK_MESSAGE(read_checkout("docs/scenario_settings.md") == sim::settings_page(),
                "run `vordb-sim settings > docs/scenario_settings.md`");
}

}  // namespace vordb::properties::settings_doc_test
