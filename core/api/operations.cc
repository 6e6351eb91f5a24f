#include "core/api/operations.h"

#include "absl/strings/escaping.h"

namespace vordb {

namespace {

template <typename Row, size_t kRows>
constexpr bool is_indexed_by(const Row (&table)[kRows], auto Row::* field) {
  for (size_t i = 0; i < kRows; ++i) {
    if (size_t(table[i].*field) != i) return false;
  }
  return true;
}
static_assert(is_indexed_by(kBucketTypes, &BucketTypeRow::type));
static_assert(is_indexed_by(kOperationTable, &OperationRow::operation));

template <typename Row, size_t kRows>
const Row* find(const Row (&table)[kRows], std::string_view name) {
  for (const Row& row : table) {
    if (name == row.name) return &row;
  }
  return nullptr;
}

template <typename Table>
std::vector<std::string> names_of(const Table& table) {
  std::vector<std::string> names;
  for (const auto& row : table) names.emplace_back(row.name);
  return names;
}

}  // namespace

const BucketTypeRow* find_bucket_type(std::string_view name) { return find(kBucketTypes, name); }
const Consistency* find_consistency(std::string_view name) {
  return find(kConsistencyLevels, name);
}
std::vector<std::string> bucket_type_names(std::span<const BucketTypeRow> types) {
  return names_of(types);
}
std::vector<std::string> consistency_names() { return names_of(kConsistencyLevels); }

std::string must_be_one_of(const std::vector<std::string>& names) {
  std::string text = "must be ";
  for (size_t i = 0; i < names.size(); ++i) {
    if (i > 0) text += i + 1 == names.size() ? " or " : ", ";
    text += names[i];
  }
  return text;
}

std::string not_value(std::string_view value) {
  return ", not '" + absl::CHexEscape(std::string(value.substr(0, 64))) + "'";
}

}  // namespace vordb
