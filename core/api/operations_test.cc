#include "core/api/operations.h"

#include <doctest/doctest.h>

#include "core/api/consistency.h"

#include <set>

namespace vordb::operations_test {
namespace {

TEST_CASE("operations: rows are found by their exact name only") {
  for (const BucketTypeRow& row : kBucketTypes) CHECK(find_bucket_type(row.name) == &row);
  for (const Consistency& row : kConsistencyLevels) CHECK(find_consistency(row.name) == &row);
  for (const char* name : {"", "LWW", "lww ", "set"}) CHECK(find_bucket_type(name) == nullptr);
  CHECK(find_consistency("strong") == nullptr);
}

TEST_CASE("operations: the read and write operations of a bucket type belong to that type") {
  for (const BucketTypeRow& row : kNativeBucketTypes) {
    CHECK(row_of(row.read).type == row.type);
    CHECK(row_of(row.write).type == row.type);
    CHECK_FALSE(mutates(row.read));
    CHECK(mutates(row.write));
  }
}

TEST_CASE("operations: names are unique") {
  std::set<std::string> names;
  for (const OperationRow& row : kOperationTable) names.insert(row.name);
  CHECK(names.size() == size_t(kOperationCount));
}

TEST_CASE("operations: must_be_one_of lists the allowed values") {
  CHECK(must_be_one_of(bucket_type_names()) == "must be lww, orswot, pn_counter or redis");
  CHECK(must_be_one_of(consistency_names()) == "must be eventual, session, consistent or paranoid");
  CHECK(must_be_one_of({"one"}) == "must be one");
}

}  // namespace
}  // namespace vordb::operations_test
