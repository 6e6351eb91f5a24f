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

}  // namespace

const BucketTypeRow* find_bucket_type(std::string_view name) {
  for (const BucketTypeRow& row : kBucketTypes) {
    if (name == row.name) return &row;
  }
  return nullptr;
}

std::vector<std::string> bucket_type_names(std::span<const BucketTypeRow> types) {
  std::vector<std::string> names;
  for (const BucketTypeRow& row : types) names.emplace_back(row.name);
  return names;
}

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
