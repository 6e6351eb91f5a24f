// Checks that the generated page docs/reference/scenario-settings.md is up to date.

#include <doctest/doctest.h>

#include <string>

#include "properties/source_file_test.h"
#include "sim/scenario/scenario_schema.h"

namespace vordb::properties::settings_doc_test {

TEST_CASE("docs/reference/scenario-settings.md matches the page generated from the schema") {
  CHECK_MESSAGE(read_source_file("docs/reference/scenario-settings.md") == sim::settings_page(),
                "run `vordb-sim settings > docs/reference/scenario-settings.md`");
}

}  // namespace vordb::properties::settings_doc_test
