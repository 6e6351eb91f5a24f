// The settings of check_property(), observed by running this test program as a child process.
#include "properties/property.h"

#include "properties/command_output.h"

namespace vordb::properties::property_test {
namespace {

TEST_CASE("failing property: it's run by other tests, as a child" * doctest::skip()) {
  check_property("fails", [] {
    const uint64_t input = *rc::gen::noShrink(rc::gen::resize(100, rc::gen::arbitrary<uint64_t>()));
    RC_LOG() << "input=" << input << "\n";
    RC_FAIL("on purpose");
  });
}

std::string run_failing(const std::string& command) {
  return capture_output("unset VORDB_TEST_SEED VORDB_PROPERTY_SEED VORDB_PROPERTY_CASES; ! " +
                        command + " --no-skip 2>&1");
}

std::string run_with(const std::string& environment) {
  return run_failing(environment + " '" + doctest::getContextOptions()->binary_name.c_str() +
                     "' --test-case='failing property:*'");
}

std::string rest_of_line(const std::string& text, const std::string& prefix) {
  const size_t found = text.find(prefix);
  REQUIRE_MESSAGE(found != std::string::npos, text);
  const size_t begin = found + prefix.size();
  return text.substr(begin, text.find('\n', begin) - begin);
}

TEST_CASE("property settings: the seed is fixed, and the printed command reproduces") {
  const std::string by_default = rest_of_line(run_with(""), "input=");
  CHECK(rest_of_line(run_with("VORDB_PROPERTY_SEED=5001"), "input=") == by_default);

  const std::string output = run_with("VORDB_PROPERTY_SEED=7");
  const std::string input = rest_of_line(output, "input=");
  CHECK(input != by_default);
  CHECK(rest_of_line(run_with("VORDB_TEST_SEED=7"), "input=") == input);
  CHECK(rest_of_line(run_failing(rest_of_line(output, "reproduce with ")), "input=") == input);
  CHECK(!output.contains("seed="));  // RapidCheck's own, unused seed
}

TEST_CASE("property settings: invalid numbers are rejected") {
  for (const std::string setting :
       {"CASES=many", "CASES=1e6", "CASES=0", "CASES=-1", "CASES=", "CASES=4294967297", "SEED=0x10",
        "SEED=-1", "SEED=18446744073709551616"}) {
    const std::string value = setting.substr(setting.find('=') + 1);
    CHECK(rest_of_line(run_with("VORDB_PROPERTY_" + setting), "must be a decimal integer")
              .ends_with("'" + value + "'"));
  }
}

}  // namespace
}  // namespace vordb::properties::property_test
