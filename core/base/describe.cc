#include "core/base/describe.h"

namespace vordb::fields {

ListWriter::ListWriter(const char* brackets, size_t max_bytes, std::string& out)
    : closing_bracket_(brackets[1]), max_bytes_(max_bytes), out_(out) {
  out_ += brackets[0];
}

bool ListWriter::begin_item() {
  if (out_.size() >= max_bytes_) return false;
  if (!std::exchange(is_empty_, false)) out_ += ", ";
  return true;
}

bool ListWriter::begin_field(const char* name) {
  if (!begin_item()) return false;
  std::string_view label = name;
  if (label.ends_with('_')) label.remove_suffix(1);
  out_.append(label).append(": ");
  return true;
}

void ListWriter::close() { out_ += closing_bracket_; }

void append_sorted(std::vector<std::string> items, size_t max_bytes, std::string& out) {
  std::sort(items.begin(), items.end());
  ListWriter list("[]", max_bytes, out);
  for (const std::string& item : items) {
    if (list.begin_item()) out += item;
  }
  list.close();
}

}  // namespace vordb::fields
