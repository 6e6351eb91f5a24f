// Tests that Cow has value semantics and copies only when necessary.
#include "core/base/cow.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace cow_test {

using namespace vordb;

namespace {

// Counts its instances and copies.
struct Counted {
  static inline int alive = 0;
  static inline int copies = 0;

  int value = 0;

  Counted() { ++alive; }
  explicit Counted(int initial) : value(initial) { ++alive; }
  Counted(const Counted& other) : value(other.value) {
    ++alive;
    ++copies;
  }
  Counted(Counted&& other) noexcept : value(other.value) { ++alive; }
  Counted& operator=(const Counted&) = default;
  ~Counted() { --alive; }
  bool operator==(const Counted&) const = default;
};

struct NotComparable {
  int value = 0;
};

}  // namespace

TEST_CASE("a default-constructed Cow holds a default value") {
  const Cow<std::vector<int>> none;
  CHECK(none->empty());
  CHECK(none == Cow<std::vector<int>>());
}

TEST_CASE("a copy of a Cow shares its value until one of them is edited") {
  Counted::copies = 0;
  Cow<Counted> a(Counted(1));
  Cow<Counted> b = a;
  CHECK(a.shares_value_with(b));
  CHECK(b->value == 1);
  CHECK((*b).value == 1);
  CHECK(Counted::copies == 0);

  b.edit().value = 2;
  CHECK(a->value == 1);
  CHECK(b->value == 2);
  CHECK(Counted::copies == 1);
  CHECK_FALSE(a.shares_value_with(b));

  // Both values are unshared again.
  a.edit().value = 3;
  b.edit().value = 4;
  CHECK(Counted::copies == 1);
}

TEST_CASE("the last owner of a Cow edits it in place") {
  Counted::copies = 0;
  Cow<Counted> a(Counted(1));
  {
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): the test needs a second owner
    const Cow<Counted> b = a;
    CHECK(b.shares_value_with(a));
  }
  a.edit().value = 2;
  CHECK(Counted::copies == 0);
}

TEST_CASE("a Cow's value is destroyed with its last reference") {
  const int before = Counted::alive;
  {
    Cow<Counted> a(Counted(1));
    Cow<Counted> b = a;
    std::optional<Cow<Counted>> c = b;
    a = Cow<Counted>(Counted(2));
    CHECK(Counted::alive == before + 2);
    b = a;
    CHECK((*c)->value == 1);
    CHECK(Counted::alive == before + 2);
    c.reset();
    CHECK(Counted::alive == before + 1);
    Cow<Counted> d = std::move(b);
    CHECK(d.shares_value_with(a));
    b = d;
    CHECK(b->value == 2);
    Cow<Counted>& same = d;
    d = same;
    d = std::move(same);
    CHECK(d->value == 2);
  }
  CHECK(Counted::alive == before);
}

TEST_CASE("Cows with equal values are equal even if they share no storage") {
  const Cow<std::string> a(std::string("x"));
  const Cow<std::string> b(std::string("x"));
  CHECK(a == b);
  CHECK_FALSE(a.shares_value_with(b));
  CHECK(a != Cow<std::string>(std::string("y")));
}

TEST_CASE("a Cow can hold a type without operator==") {
  Cow<NotComparable> a;
  const Cow<NotComparable> b = a;
  a.edit().value = 1;
  CHECK(b->value == 0);
}

}  // namespace cow_test
