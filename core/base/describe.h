// Debug formatting for any type with a field table (core/base/fields.h): {field: value, ...},
// [element, ...], "text". The format is not meant to be parsed.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/base/fields.h"

namespace vordb {

// Appends `value` to `out`, and stops once `out` has about `max_bytes`. It is instantiated for
// hundreds of types, so inlining it or its helpers would slow down the build considerably.
template <typename T>
[[gnu::cold, gnu::noinline]] void describe(const T& value, size_t max_bytes, std::string& out);

namespace fields {

// Appends the brackets and separators of a list.
class ListWriter {
 public:
  [[gnu::noinline]] ListWriter(const char* brackets, size_t max_bytes, std::string& out);

  // Begins an item. Returns false if the output is full.
  [[gnu::noinline]] bool begin_item();
  [[gnu::noinline]] bool begin_field(const char* name);
  [[gnu::noinline]] void close();

 private:
  const char closing_bracket_;
  const size_t max_bytes_;
  std::string& out_;
  bool is_empty_ = true;
};

// Appends the items as a list in sorted order.
void append_sorted(std::vector<std::string> items, size_t max_bytes, std::string& out);

}  // namespace fields

template <typename T>
void describe(const T& value, size_t max_bytes, std::string& out) {
  if (out.size() >= max_bytes) return;
  if constexpr (HasFields<T>) {
    fields::ListWriter list("{}", max_bytes, out);
    const auto append_field = [&](const char* name, const auto& field) {
      if (list.begin_field(name)) describe(field, max_bytes, out);
    };
    for_each_field(append_field, value);
    list.close();
  } else if constexpr (fields::kIsCow<T>) {
    describe(*value, max_bytes, out);
  } else if constexpr (std::is_enum_v<T>) {
    absl::StrAppend(&out, uint64_t(value));
  } else if constexpr (std::is_same_v<T, bool>) {
    out += value ? "true" : "false";
  } else if constexpr (std::is_same_v<T, unsigned __int128>) {
    absl::StrAppend(&out, "0x", absl::Hex(uint64_t(value >> 64)), "'", absl::Hex(uint64_t(value)));
  } else if constexpr (std::is_integral_v<T>) {
    absl::StrAppend(&out, value);
  } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    const std::string_view text = value;
    absl::StrAppend(&out, "\"", absl::CHexEscape({text.data(), std::min(text.size(), max_bytes)}),
                    "\"");
  } else if constexpr (std::is_same_v<T, std::monostate> || requires { T::kIsScratch; }) {
    out += "nothing";
  } else if constexpr (fields::Message<T>) {
    absl::StrAppend(&out, "{", value.ShortDebugString(), "}");
  } else if constexpr (fields::Status<T>) {
    out += value.ToString();
  } else if constexpr (fields::kIsVariant<T>) {
    std::visit([&](const auto& alternative) { describe(alternative, max_bytes, out); }, value);
  } else if constexpr (fields::Unordered<T>) {
    // The iteration order is nondeterministic.
    std::vector<std::string> elements;
    for (const auto& element : value) describe(element, max_bytes, elements.emplace_back());
    fields::append_sorted(std::move(elements), max_bytes, out);
  } else if constexpr (fields::Range<T>) {
    fields::ListWriter list("[]", max_bytes, out);
    for (const auto& element : value) {
      if (!list.begin_item()) break;
      describe(element, max_bytes, out);
    }
    list.close();
  } else if constexpr (fields::Tuple<T>) {
    fields::ListWriter list("()", max_bytes, out);
    const auto append_item = [&](const auto& element) {
      if (list.begin_item()) describe(element, max_bytes, out);
    };
    std::apply([&](const auto&... element) { (append_item(element), ...); }, value);
    list.close();
  } else {
    static_assert(fields::Pointer<T>, "type has no VORDB_FIELDS table");
    if (!value) {
      out += "none";
    } else {
      describe(*value, max_bytes, out);
    }
  }
}

// Formats `value`. Output longer than `max_bytes` is truncated and followed by "...".
template <typename T>
[[gnu::cold, gnu::noinline]] std::string debug_string(const T& value, size_t max_bytes) {
  std::string out;
  describe(value, max_bytes + 1, out);
  if (out.size() > max_bytes) {
    out.resize(max_bytes);
    out += "...";
  }
  return out;
}

}  // namespace vordb
