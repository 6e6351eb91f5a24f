// A heap-allocated optional with value semantics: it has the size of a pointer, and copies are
// deep.
#pragma once

#include <memory>
#include <utility>

namespace vordb {

template <typename T>
class Box {
 public:
  Box() = default;
  explicit Box(const T& value) : value_(std::make_unique<T>(value)) {}
  explicit Box(T&& value) : value_(std::make_unique<T>(std::move(value))) {}
  // Constructs a default value in place, without moving it.
  static Box make() {
    Box box;
    box.value_ = std::make_unique<T>();
    return box;
  }
  Box(const Box& other) : value_(other.value_ ? std::make_unique<T>(*other.value_) : nullptr) {}
  Box(Box&&) noexcept = default;
  Box& operator=(Box other) {
    value_ = std::move(other.value_);
    return *this;
  }

  explicit operator bool() const { return value_ != nullptr; }
  T& operator*() { return *value_; }
  const T& operator*() const { return *value_; }
  T* operator->() { return value_.get(); }
  const T* operator->() const { return value_.get(); }

 private:
  std::unique_ptr<T> value_;
};

}  // namespace vordb
