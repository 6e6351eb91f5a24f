// Property tests of the merge laws on arbitrary well-formed states of every entry kind. Merge is
// commutative, associative and idempotent, and its result does not depend on how the causal context
// is split between the vnode clock and the entry.
#include "properties/crdt_states.h"
#include "properties/property.h"

namespace vordb::properties::crdt_laws_test {
namespace {

using crdt::Entry;
using crdt::EntryKind;

// Draws small numbers, so that equal and adjacent values are frequent.
struct Random {
  static bool boolean() { return properties::boolean(); }
  static size_t index(size_t end) { return below(end); }
  static uint64_t above(uint64_t low) { return low + between(1, 3); }
  static uint64_t up_to(uint64_t high) { return below(high + 1); }
  static crdt::CounterTotal at_least(crdt::CounterTotal low) { return low + below(3); }
};
using Universe = properties::StateGenerator<Random>;

constexpr std::pair<EntryKind, const char*> kKinds[] = {
    {EntryKind::kRegister, "register"},
    {EntryKind::kElement, "element"},
    {EntryKind::kCounter, "counter"},
    {EntryKind::kMeta, "meta"},
    {EntryKind::kRedisString, "Redis string"},
    {EntryKind::kRedisExpiry, "Redis expiry"},
    {EntryKind::kRedisCounter, "Redis subtotal"},
    {EntryKind::kRedisMember, "Redis member"}};

// Merges two entries in canonical form, whose contexts cover all merged mutations.
Entry merged(EntryKind kind, const Entry& a, const Entry& b) {
  static const crdt::VersionVector kEmptyBase;
  return crdt::merge(kind, {a, kEmptyBase}, {b, kEmptyBase});
}

template <typename Law>
void for_each_kind(const std::string& name, Law law) {
  for (const auto& [kind, kind_name] : kKinds) {
    const EntryKind entry_kind = kind;
    check_property(name + ", " + kind_name, [entry_kind, law] {
      const Universe generator(entry_kind);
      law(entry_kind, generator);
    });
  }
}

TEST_CASE("merge is commutative") {
  for_each_kind("commutative", [](EntryKind kind, const Universe& generator) {
    const EntryState a = generator.state();
    const EntryState b = generator.state();
    RC_ASSERT(merged(kind, canonical(a), canonical(b)) == merged(kind, canonical(b), canonical(a)));
  });
}

TEST_CASE("merge is associative") {
  for_each_kind("associative", [](EntryKind kind, const Universe& generator) {
    const Entry a = generator.entry();
    const Entry b = generator.entry();
    const Entry c = generator.entry();
    RC_ASSERT(generator.normalized(merged(kind, merged(kind, a, b), c)) ==
              generator.normalized(merged(kind, a, merged(kind, b, c))));
  });
}

TEST_CASE("merge is idempotent, and merging an input again has no effect") {
  for_each_kind("idempotent", [](EntryKind kind, const Universe& generator) {
    const Entry a = generator.entry();
    const Entry b = generator.entry();
    RC_ASSERT(merged(kind, a, a) == a);
    const Entry both = merged(kind, a, b);
    RC_ASSERT(merged(kind, both, a) == both);
    RC_ASSERT(merged(kind, both, b) == both);
  });
}

TEST_CASE("a join does not depend on how the context is split between the clock and the entry") {
  for_each_kind("strip and fill", [](EntryKind kind, const Universe& generator) {
    const EntryState a = generator.state();
    const EntryState b = generator.state();
    const Entry expected = merged(kind, canonical(a), canonical(b));
    RC_ASSERT(canonical(join(kind, a, b)) == expected);
    RC_ASSERT(canonical(join(kind, b, a)) == expected);
    const EntryState a_filled{canonical(a), {}};
    const EntryState b_filled{canonical(b), {}};
    RC_ASSERT(canonical(join(kind, a, b_filled)) == expected);
    RC_ASSERT(canonical(join(kind, a_filled, b)) == expected);
    // Filling is idempotent.
    const EntryState b_twice{canonical(b), b.base};
    RC_ASSERT(canonical(join(kind, a, b_twice)) == expected);
  });
}

TEST_CASE("owners that merged the same states store identical entries after stripping") {
  for_each_kind("settled", [](EntryKind kind, const Universe& generator) {
    // Two owners that have merged the same states and whose clocks have caught up.
    const EntryState a = generator.state();
    const EntryState b = generator.state();
    EntryState ours = join(kind, a, b);
    EntryState theirs = join(kind, b, a);
    ours.base.join(canonical(ours).context);
    theirs.base.join(canonical(theirs).context);
    ours.entry.context.remove_covered(ours.base);
    theirs.entry.context.remove_covered(theirs.base);
    RC_ASSERT(ours.base == theirs.base);
    RC_ASSERT(ours.entry == theirs.entry);
    RC_ASSERT(ours.entry.context.empty());
  });
}

TEST_CASE("the generator produces live, unstripped, emptied and reset states") {
  int live = 0;
  int unstripped_contexts = 0;
  int emptied = 0;
  int reset = 0;
  for (const auto& [kind, name] : kKinds) {
    const EntryKind entry_kind = kind;
    check_property(std::string("relevance, ") + name, [&, entry_kind] {
      const EntryState state = Universe(entry_kind).state();
      live += !state.entry.live.empty();
      unstripped_contexts += !state.entry.context.empty();
      emptied += state.entry.live.empty() && !canonical(state).context.empty();
      reset += state.entry.baseline.counter_epoch != 0;
    });
  }
  if (!has_large_sample()) return;
  const int threshold = property_cases() / 10;
  CHECK(live > threshold);
  CHECK(unstripped_contexts > threshold);
  CHECK(emptied > threshold);
  CHECK(reset > threshold / 2);
}

}  // namespace
}  // namespace vordb::properties::crdt_laws_test
