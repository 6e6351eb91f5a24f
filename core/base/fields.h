// Compile-time reflection over the fields of a struct. Equality, fingerprints and state diffs are
// all derived from one field table, which lists the fields in declaration order:
//
//   struct Cursor {
//     std::string last_key;
//     bool waiting = false;
//     VORDB_FIELDS(Cursor, last_key, waiting)
//   };
//
// An incomplete table causes a compile error where it is used, because the field sizes must add up
// to the size of the struct.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "core/base/cow.h"
#include "core/base/fingerprint.h"

// clang-format off
#define VORDB_FIELDS_PARENS ()
#define VORDB_FIELDS_EXPAND(...)                                              \
  VORDB_FIELDS_EXPAND3(VORDB_FIELDS_EXPAND3(                                  \
      VORDB_FIELDS_EXPAND3(VORDB_FIELDS_EXPAND3(__VA_ARGS__))))
#define VORDB_FIELDS_EXPAND3(...)                                             \
  VORDB_FIELDS_EXPAND2(VORDB_FIELDS_EXPAND2(                                  \
      VORDB_FIELDS_EXPAND2(VORDB_FIELDS_EXPAND2(__VA_ARGS__))))
#define VORDB_FIELDS_EXPAND2(...)                                             \
  VORDB_FIELDS_EXPAND1(VORDB_FIELDS_EXPAND1(                                  \
      VORDB_FIELDS_EXPAND1(VORDB_FIELDS_EXPAND1(__VA_ARGS__))))
#define VORDB_FIELDS_EXPAND1(...) __VA_ARGS__
#define VORDB_FIELDS_REST(Type, name, ...) \
  visit(#name, &Type::name);               \
  __VA_OPT__(VORDB_FIELDS_AGAIN VORDB_FIELDS_PARENS (Type, __VA_ARGS__))
#define VORDB_FIELDS_AGAIN() VORDB_FIELDS_REST
// clang-format on

// The table is a template, so that it is compiled only in source files that use it.
#define VORDB_FIELDS(Type, ...)                               \
  friend struct ::vordb::FieldAccess;                         \
  template <typename Visitor>                                 \
  static constexpr void vordb_fields(Visitor&& visit) {       \
    VORDB_FIELDS_EXPAND(VORDB_FIELDS_REST(Type, __VA_ARGS__)) \
  }

// Like VORDB_FIELDS, but also includes the field table of a base class.
#define VORDB_FIELDS_AND_BASE(Type, Base, ...)                \
  friend struct ::vordb::FieldAccess;                         \
  template <typename Visitor>                                 \
  static constexpr void vordb_fields(Visitor&& visit) {       \
    Base::vordb_fields(visit);                                \
    VORDB_FIELDS_EXPAND(VORDB_FIELDS_REST(Type, __VA_ARGS__)) \
  }

namespace vordb {

struct FieldAccess {
  struct Ignore {
    template <typename Member>
    constexpr void operator()(const char*, Member) const {}
  };
  template <typename T>
  static constexpr bool kHasTable = requires { T::vordb_fields(Ignore{}); };

  // Calls visit(const char* name, Member T::*member) for each field, in table order.
  template <typename T, typename Visitor>
  static constexpr void for_each(Visitor&& visit) {
    T::vordb_fields(visit);
  }

  // Whether the table lists every field, that is, whether the field sizes and alignment padding add
  // up to sizeof(T).
  template <typename T>
  static constexpr bool is_complete() {
    size_t end = 0;
    const auto place = [&](size_t size, size_t align) {
      end = (end + align - 1) / align * align + size;
    };
    for_each<T>([&]<typename Struct, typename Value>(const char*, Value Struct::*) {
      place(sizeof(Value), alignof(Value));
    });
    place(0, alignof(T));
    return end == sizeof(T);
  }
};

template <typename T>
concept HasFields = FieldAccess::kHasTable<T>;

// Calls visit(const char* name, const Value& field...) for each field, passing that field of every
// argument. All arguments must have the same type.
template <typename Visitor, HasFields T, typename... More>
constexpr void for_each_field(Visitor&& visit, const T& value, const More&... more) {
  static_assert(FieldAccess::is_complete<T>(), "VORDB_FIELDS table omits a field");
  FieldAccess::for_each<T>(
      [&](const char* name, auto member) { visit(name, value.*member, more.*member...); });
}

namespace fields {

template <typename T>
concept Range = requires(const T& t) {
  t.begin();
  t.end();
  t.size();
};
// A hash container, whose iteration order is not significant.
template <typename T>
concept Unordered = Range<T> && requires { typename T::hasher; };
template <typename T>
concept Pointer = requires(const T& t) {
  bool(t);
  *t;
};
// absl::Status.
template <typename T>
concept Status = requires(const T& t) {
  t.raw_code();
  t.message();
};
template <typename T>
concept Message = requires(const T& t) { t.SerializeAsString(); };
template <typename T>
concept SelfHashing = requires(const T& t, Fingerprint& f) { t.add_to(f); };
template <typename T>
inline constexpr bool kIsCow = false;
template <typename T>
inline constexpr bool kIsCow<Cow<T>> = true;
template <typename T>
inline constexpr bool kIsVariant = false;
template <typename... T>
inline constexpr bool kIsVariant<std::variant<T...>> = true;
template <typename T>
concept Tuple = requires { std::tuple_size<T>::value; } && !Range<T>;

}  // namespace fields

template <typename T>
std::pair<uint64_t, uint64_t> digest_of_fields(const T& value);

// Adds `value` to the fingerprint recursively. Pointers contribute their target, not their address.
template <typename T>
void add_fields(const T& value, Fingerprint& fingerprint) {
  if constexpr (fields::SelfHashing<T>) {
    value.add_to(fingerprint);
  } else if constexpr (HasFields<T>) {
    for_each_field([&](const char*, const auto& field) { add_fields(field, fingerprint); }, value);
  } else if constexpr (fields::kIsCow<T>) {
    const auto [high, low] =
        value.digest([](const auto& inner) { return digest_of_fields(inner); });
    fingerprint.add(high);
    fingerprint.add(low);
  } else if constexpr (std::is_enum_v<T>) {
    fingerprint.add(std::to_underlying(value));
  } else if constexpr (std::is_same_v<T, unsigned __int128>) {
    fingerprint.add(uint64_t(value >> 64));
    fingerprint.add(uint64_t(value));
  } else if constexpr (std::is_integral_v<T>) {
    fingerprint.add(value);
  } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    fingerprint.add(std::string_view(value));
  } else if constexpr (std::is_same_v<T, std::monostate>) {
  } else if constexpr (fields::Message<T>) {
    fingerprint.add(value.SerializeAsString());
  } else if constexpr (fields::Status<T>) {
    fingerprint.add(value.raw_code());
    fingerprint.add(std::string_view(value.message().data(), value.message().size()));
  } else if constexpr (fields::kIsVariant<T>) {
    fingerprint.add(value.index());
    std::visit([&](const auto& inner) { add_fields(inner, fingerprint); }, value);
  } else if constexpr (fields::Unordered<T>) {
    uint64_t high = 0;
    uint64_t low = 0;
    for (const auto& element : value) {
      Fingerprint element_hash;
      add_fields(element, element_hash);
      high += element_hash.digest().first;
      low += element_hash.digest().second;
    }
    fingerprint.add(value.size());
    fingerprint.add(high);
    fingerprint.add(low);
  } else if constexpr (fields::Range<T>) {
    fingerprint.add(value.size());
    for (const auto& element : value) add_fields(element, fingerprint);
  } else if constexpr (fields::Tuple<T>) {
    std::apply([&](const auto&... element) { (add_fields(element, fingerprint), ...); }, value);
  } else {
    static_assert(fields::Pointer<T>, "type has no VORDB_FIELDS table");
    fingerprint.add(bool(value));
    if (value) add_fields(*value, fingerprint);
  }
}

template <typename T>
std::pair<uint64_t, uint64_t> digest_of_fields(const T& value) {
  Fingerprint fingerprint;
  add_fields(value, fingerprint);
  return fingerprint.digest();
}

// Deep equality: pointers are equal if they point to equal values.
template <typename T>
bool same_fields(const T& a, const T& b) {
  if constexpr (HasFields<T>) {
    bool same = true;
    for_each_field(
        [&](const char*, const auto& x, const auto& y) { same = same && same_fields(x, y); }, a, b);
    return same;
  } else if constexpr (fields::kIsCow<T>) {
    return a.shares_value_with(b) || same_fields(*a, *b);
  } else if constexpr (fields::Message<T>) {
    return a.SerializeAsString() == b.SerializeAsString();
  } else if constexpr (fields::kIsVariant<T>) {
    return a.index() == b.index() &&
           std::visit(
               [&](const auto& inner) {
                 return same_fields(inner, std::get<std::decay_t<decltype(inner)>>(b));
               },
               a);
    // NOLINTNEXTLINE(bugprone-branch-clone): strings must be matched before other ranges
  } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    return a == b;
  } else if constexpr (fields::Unordered<T>) {
    if (a.size() != b.size()) return false;
    for (const auto& [key, element] : a) {
      const auto other = b.find(key);
      if (other == b.end() || !same_fields(element, other->second)) return false;
    }
    return true;
  } else if constexpr (fields::Range<T>) {
    if (a.size() != b.size()) return false;
    auto other = b.begin();
    for (const auto& element : a) {
      if (!same_fields(element, *other)) return false;
      ++other;
    }
    return true;
  } else if constexpr (fields::Tuple<T>) {
    return [&]<size_t... I>(std::index_sequence<I...>) {
      return (same_fields(std::get<I>(a), std::get<I>(b)) && ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else if constexpr (fields::Pointer<T> && !std::is_integral_v<T>) {
    return bool(a) == bool(b) && (!a || &*a == &*b || same_fields(*a, *b));
  } else {
    return a == b;
  }
}

// Calls visit(const char* name, size_t index) for each field that differs between the two values.
template <HasFields T, typename Visitor>
void for_each_difference(const T& before, const T& after, Visitor&& visit) {
  size_t index = 0;
  for_each_field(
      [&](const char* name, const auto& old_value, const auto& new_value) {
        if (!same_fields(old_value, new_value)) visit(name, index);
        ++index;
      },
      before, after);
}

}  // namespace vordb
