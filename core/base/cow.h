// A copy-on-write value. Copying increments a reference count, and edit() clones the value if it is
// shared. It suits state that is copied as a whole but modified in few places, such as a shard and
// its actors.
//
// The count is not atomic: all copies of a value must be used by one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

namespace vordb {

template <typename T>
class Cow {
 public:
  Cow() : shared_(new Shared{1, false, T{}}) {}
  explicit Cow(T value) : shared_(new Shared{1, false, std::move(value)}) {}
  Cow(const Cow& other) : shared_(other.shared_) { add_ref(); }
  // A moved-from Cow may only be assigned to or destroyed.
  Cow(Cow&& other) noexcept : shared_(std::exchange(other.shared_, nullptr)) {}
  // NOLINTNEXTLINE(bugprone-unhandled-self-assignment): copy-and-swap is safe
  Cow& operator=(const Cow& other) {
    Cow copy(other);
    std::swap(shared_, copy.shared_);
    return *this;
  }
  Cow& operator=(Cow&& other) noexcept {
    std::swap(shared_, other.shared_);
    return *this;
  }
  ~Cow() { release(); }

  const T& operator*() const { return shared_->value; }
  const T* operator->() const { return &shared_->value; }

  // Returns a mutable reference, cloning the value first if it is shared. The reference must not be
  // used after the Cow is copied.
  T& edit() {
    if (shared_->refs != 1) [[unlikely]]
      clone();
    shared_->digest_cached = false;
    return shared_->value;
  }

  // Returns hash(value), cached until the next edit(). All callers must pass the same `hash`.
  template <typename Hash>
  std::pair<uint64_t, uint64_t> digest(Hash&& hash) const {
    if (!shared_->digest_cached) {
      shared_->digest = hash(shared_->value);
      shared_->digest_cached = true;
    }
    return shared_->digest;
  }

  // Whether both Cows point to the same stored value, which is stronger than equality.
  bool shares_value_with(const Cow& other) const { return shared_ == other.shared_; }
  bool operator==(const Cow& other) const {
    return shares_value_with(other) || shared_->value == other.shared_->value;
  }

 private:
  // edit() accesses `refs` and `digest_cached`, so they are adjacent and precede the large `value`.
  struct Shared {
    size_t refs;
    bool digest_cached;
    T value;
    std::pair<uint64_t, uint64_t> digest = {};
  };

  void add_ref() {
    if (shared_) ++shared_->refs;
  }
  void release() {
    if (shared_ && --shared_->refs == 0) delete shared_;
  }
  // Not inlined, to keep the fast path of edit() short.
  [[gnu::noinline]] void clone() {
    Shared* copy = new Shared{1, false, shared_->value};
    --shared_->refs;
    shared_ = copy;
  }

  Shared* shared_;
};

}  // namespace vordb
