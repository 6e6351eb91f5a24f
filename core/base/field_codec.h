// A binary encoding for any type with a field table (core/base/fields.h). It has no tags and no
// versioning: only a build with the same kSchemaHash as the writer can decode the bytes. It
// is used for flight recordings, never for the store or the network.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/base/split_mix.h"

namespace vordb {

class ByteWriter {
 public:
  using Sink = std::function<void(std::string_view)>;

  ByteWriter() = default;
  // Passes the output to `sink` in chunks instead of accumulating it. Call flush() at the end.
  explicit ByteWriter(Sink sink) : sink_(std::move(sink)) {}

  // Appends `size` uninitialized bytes, and returns their address.
  char* append(size_t size) {
    reserve(size);
    return std::exchange(position_, position_ + size);
  }
  // A base-128 varint, as in protobuf.
  void write_number(uint64_t value) {
    if (value >= 0x80 || position_ == end_) return write_large_number(value);
    *position_++ = char(value);
  }
  void write_string(std::string_view text) {
    write_number(text.size());
    if (!text.empty()) std::memcpy(append(text.size()), text.data(), text.size());
  }

  std::string_view bytes() const { return {buffer_.get(), size_t(position_ - buffer_.get())}; }
  void clear() { position_ = buffer_.get(); }
  void flush();

 private:
  void reserve(size_t size) {
    if (size_t(end_ - position_) < size) [[unlikely]]
      grow(size);
  }
  void grow(size_t size);
  void write_large_number(uint64_t value);

  Sink sink_;
  std::unique_ptr<char[]> buffer_;
  char* position_ = nullptr;
  char* end_ = nullptr;
};

// After malformed input, ok() is false and all further reads return zero or an empty string.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  uint64_t read_number();
  std::string_view read_bytes(size_t size);
  std::string_view read_string() { return read_bytes(read_number()); }

  std::string_view rest() const { return rest_; }
  bool ok() const { return ok_; }
  void fail() {
    ok_ = false;
    rest_ = {};
  }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

namespace fields {

// A type that declares `kIsScratch` holds no state, and is not encoded.
template <typename T>
concept Stateless = std::is_empty_v<T> || T::kIsScratch;
template <typename T>
concept Integer = (std::is_enum_v<T> || std::is_integral_v<T>) && sizeof(T) <= sizeof(uint64_t);
template <typename T>
concept Map = requires { typename T::mapped_type; };
template <typename T>
concept Set = requires { typename T::key_type; };
template <typename T>
concept Array = requires { std::tuple_size<T>::value; };
template <typename T>
concept SharedPointer = requires { typename T::weak_type; };
template <typename T>
using Target = std::remove_cvref_t<decltype(*std::declval<const T&>())>;

}  // namespace fields

// Appends `value` recursively. A pointer is encoded as its target, so sharing is not preserved.
template <typename T>
void encode_fields(const T& value, ByteWriter& out) {
  if constexpr (HasFields<T>) {
    static_assert(FieldAccess::is_complete<T>(), "VORDB_FIELDS table omits a field");
    FieldAccess::for_each<T>([&](const char*, auto member) { encode_fields(value.*member, out); });
  } else if constexpr (fields::Stateless<T>) {
  } else if constexpr (fields::kIsCow<T>) {
    encode_fields(*value, out);
  } else if constexpr (std::is_same_v<T, unsigned __int128>) {
    out.write_number(uint64_t(value >> 64));
    out.write_number(uint64_t(value));
  } else if constexpr (fields::Integer<T>) {
    out.write_number(uint64_t(value));
  } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    out.write_string(value);
  } else if constexpr (fields::Message<T>) {
    const size_t size = value.ByteSizeLong();
    out.write_number(size);
    value.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(out.append(size)));
  } else if constexpr (fields::Status<T>) {
    out.write_number(uint64_t(value.raw_code()));
    out.write_string({value.message().data(), value.message().size()});
  } else if constexpr (fields::kIsVariant<T>) {
    out.write_number(value.index());
    std::visit([&](const auto& inner) { encode_fields(inner, out); }, value);
  } else if constexpr (fields::Range<T>) {
    out.write_number(value.size());
    for (const auto& element : value) encode_fields(element, out);
  } else if constexpr (fields::Tuple<T>) {
    std::apply([&](const auto&... element) { (encode_fields(element, out), ...); }, value);
  } else {
    static_assert(fields::Pointer<T> && !std::is_pointer_v<T>, "type has no VORDB_FIELDS table");
    out.write_number(bool(value));
    if (value) encode_fields(*value, out);
  }
}

// Inlining this function into its many instantiations would slow down the build.
template <typename T>
[[gnu::cold, gnu::noinline]] void decode_fields(ByteReader& in, T& value);

// Decodes a value of a default-constructible type. The result is arbitrary unless in.ok().
template <typename T>
T decode_as(ByteReader& in) {
  T value = T();
  decode_fields(in, value);
  return value;
}

// Decodes the alternative with this index into `value`.
template <size_t kIndex = 0, typename... T>
void decode_alternative(ByteReader& in, uint64_t index, std::variant<T...>& value) {
  if constexpr (kIndex == sizeof...(T)) {
    in.fail();
  } else if (index == kIndex) {
    value.template emplace<kIndex>(
        decode_as<std::variant_alternative_t<kIndex, std::variant<T...>>>(in));
  } else {
    decode_alternative<kIndex + 1>(in, index, value);
  }
}

template <fields::Range T>
void decode_range(ByteReader& in, T& range) {
  const uint64_t size = in.read_number();
  if constexpr (fields::Array<T>) {
    if (size != range.size()) in.fail();
    for (auto& element : range) decode_fields(in, element);
  } else {
    range.clear();
    for (uint64_t i = 0; i < size && in.ok(); ++i) {
      if constexpr (fields::Map<T>) {
        auto key = decode_as<typename T::key_type>(in);
        range.emplace_hint(range.end(), std::move(key), decode_as<typename T::mapped_type>(in));
      } else if constexpr (fields::Set<T>) {
        range.insert(range.end(), decode_as<typename T::value_type>(in));
      } else {
        range.push_back(decode_as<typename T::value_type>(in));
      }
    }
  }
}

// The inverse of encode_fields().
template <typename T>
void decode_fields(ByteReader& in, T& value) {
  if constexpr (HasFields<T>) {
    FieldAccess::for_each<T>([&](const char*, auto member) { decode_fields(in, value.*member); });
  } else if constexpr (fields::Stateless<T>) {
  } else if constexpr (fields::kIsCow<T>) {
    decode_fields(in, value.edit());
  } else if constexpr (std::is_same_v<T, unsigned __int128>) {
    value = T{in.read_number()} << 64;
    value |= in.read_number();
  } else if constexpr (fields::Integer<T>) {
    value = T(in.read_number());
  } else if constexpr (std::is_same_v<T, std::string>) {
    value = in.read_string();
  } else if constexpr (fields::Message<T>) {
    const std::string_view bytes = in.read_string();
    if (!value.ParseFromArray(bytes.data(), int(bytes.size()))) in.fail();
  } else if constexpr (fields::Status<T>) {
    const auto code = absl::StatusCode(in.read_number());
    value = T(code, std::string(in.read_string()));
  } else if constexpr (fields::kIsVariant<T>) {
    decode_alternative(in, in.read_number(), value);
  } else if constexpr (fields::Range<T>) {
    decode_range(in, value);
  } else if constexpr (fields::Tuple<T>) {
    std::apply([&](auto&... element) { (decode_fields(in, element), ...); }, value);
  } else if (in.read_number() == 0) {
    value = T();
  } else if constexpr (fields::SharedPointer<T>) {
    value = std::make_shared<fields::Target<T>>(decode_as<fields::Target<T>>(in));
  } else {
    value = T(decode_as<fields::Target<T>>(in));
  }
}

// A hash of names and numbers that the compiler can compute, so that it generates no code for the
// hundreds of types in a shard.
class SchemaHash {
 public:
  constexpr void add(uint64_t number) {
    hash_ ^= number;
    hash_ = split_mix(hash_);
  }
  constexpr void add(std::string_view name) {
    for (const char c : name) add(uint64_t{uint8_t(c)});
    add(name.size());
  }
  constexpr uint64_t value() const { return hash_; }

 private:
  uint64_t hash_ = 0;
};

template <typename T>
constexpr uint64_t compute_schema_hash();

// A hash of the structure of T: field names, container shapes and integer widths.
template <typename T>
inline constexpr uint64_t kSchemaHash = compute_schema_hash<T>();

template <typename T>
constexpr uint64_t compute_schema_hash() {
  SchemaHash schema;
  if constexpr (HasFields<T>) {
    FieldAccess::for_each<T>(
        [&]<typename Struct, typename Value>(const char* name, Value Struct::*) {
          schema.add(name);
          schema.add(kSchemaHash<Value>);
        });
  } else if constexpr (fields::Stateless<T>) {
  } else if constexpr (fields::Integer<T> || std::is_same_v<T, unsigned __int128>) {
    schema.add(sizeof(T));
  } else if constexpr (std::is_same_v<T, std::string> || fields::Message<T> || fields::Status<T>) {
    schema.add("bytes");
  } else if constexpr (fields::kIsVariant<T>) {
    schema.add("variant");
    [&]<typename... Each>(std::variant<Each...>*) {
      (schema.add(kSchemaHash<Each>), ...);
    }(static_cast<T*>(nullptr));
  } else if constexpr (fields::Range<T>) {
    schema.add("range");
    schema.add(kSchemaHash<typename T::value_type>);
  } else if constexpr (fields::Tuple<T>) {
    [&]<size_t... I>(std::index_sequence<I...>) {
      (schema.add(kSchemaHash<std::remove_const_t<std::tuple_element_t<I, T>>>), ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else {
    schema.add(fields::kIsCow<T> ? "value" : "optional");
    schema.add(kSchemaHash<fields::Target<T>>);
  }
  return schema.value();
}

}  // namespace vordb
