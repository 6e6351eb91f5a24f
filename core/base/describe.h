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

// Appends `value` to `out`, and stops once `out` has about `max_bytes`.
template <typename T>
void describe(const T& value, size_t max_bytes, std::string& out);

namespace fields {

// `each(next)` must call next() before each item, to print the separator.
template <typename Each>
void append_list(std::string& out, const char* brackets, const Each& each) {
  out += brackets[0];
  bool first = true;
  each([&] {
    if (!std::exchange(first, false)) out += ", ";
  });
  out += brackets[1];
}

// Sorts the elements by their text, because the iteration order is nondeterministic.
template <typename T>
void describe_unordered(const T& value, size_t max_bytes, std::string& out) {
  std::vector<std::string> elements;
  for (const auto& element : value) {
    elements.emplace_back();
    describe(element, max_bytes, elements.back());
  }
  std::sort(elements.begin(), elements.end());
  append_list(out, "[]", [&](const auto& next) {
    for (const std::string& element : elements) {
      if (out.size() >= max_bytes) return;
      next();
      out += element;
    }
  });
}

}  // namespace fields

template <typename T>
void describe(const T& value, size_t max_bytes, std::string& out) {
  if (out.size() >= max_bytes) return;
  if constexpr (HasFields<T>) {
    fields::append_list(out, "{}", [&](const auto& next) {
      const auto append_item = [&](const char* name, const auto& field) {
        if (out.size() >= max_bytes) return;
        next();
        std::string_view label = name;
        if (label.ends_with('_')) label.remove_suffix(1);
        out.append(label).append(": ");
        describe(field, max_bytes, out);
      };
      for_each_field(append_item, value);
    });
  } else if constexpr (fields::kIsCow<T>) {
    describe(*value, max_bytes, out);
  } else if constexpr (std::is_enum_v<T>) {
    absl::StrAppend(&out, uint64_t(value));
  } else if constexpr (std::is_same_v<T, bool>) {
    out += value ? "true" : "false";
  } else if constexpr (std::is_integral_v<T>) {
    absl::StrAppend(&out, value);
  } else if constexpr (std::is_same_v<T, unsigned __int128>) {
    absl::StrAppend(&out, "0x", absl::Hex(uint64_t(value >> 64)), "'", absl::Hex(uint64_t(value)));
  } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    const std::string_view text = value;
    absl::StrAppend(&out, "\"", absl::CHexEscape({text.data(), std::min(text.size(), max_bytes)}),
                    "\"");
  } else if constexpr (std::is_same_v<T, std::monostate>) {
    out += "nothing";
  } else if constexpr (fields::Message<T>) {
    absl::StrAppend(&out, "{", value.ShortDebugString(), "}");
  } else if constexpr (fields::Status<T>) {
    out += value.ToString();
  } else if constexpr (fields::kIsVariant<T>) {
    std::visit([&](const auto& alternative) { describe(alternative, max_bytes, out); }, value);
  } else if constexpr (fields::Unordered<T>) {
    fields::describe_unordered(value, max_bytes, out);
  } else if constexpr (fields::Range<T>) {
    fields::append_list(out, "[]", [&](const auto& next) {
      for (const auto& element : value) {
        if (out.size() >= max_bytes) return;
        next();
        describe(element, max_bytes, out);
      }
    });
  } else if constexpr (fields::Tuple<T>) {
    fields::append_list(out, "()", [&](const auto& next) {
      const auto append_item = [&](const auto& element) {
        next();
        describe(element, max_bytes, out);
      };
      std::apply([&](const auto&... element) { (append_item(element), ...); }, value);
    });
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
std::string debug_string(const T& value, size_t max_bytes) {
  std::string out;
  describe(value, max_bytes + 1, out);
  if (out.size() > max_bytes) {
    out.resize(max_bytes);
    out += "...";
  }
  return out;
}

}  // namespace vordb
