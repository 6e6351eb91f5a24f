#include "properties/proofs/law.h"

namespace vordb::proofs {

namespace {

using crdt::Entry;
using crdt::EntryKind;

struct Size {
  size_t replicas;
  size_t mutations;  // per replica
};

std::string describe_bounds(EntryKind kind, const Size& size) {
  std::string mutations =
      std::to_string(size.mutations) + (size.mutations == 1 ? " mutation" : " mutations");
  if (properties::is_counter(kind)) return mutations;
  return std::to_string(size.replicas) + (size.replicas == 1 ? " replica" : " replicas") +
         " with " + mutations + (size.replicas == 1 ? "" : " each");
}

bool is_commutative(EntryKind kind, const Size& size) {
  const StateGenerator generator(kind, size.replicas, size.mutations);
  const Entry a = generator.entry();
  const Entry b = generator.entry();
  const Entry ab = merge_entries(kind, a, b);
  const Entry ba = merge_entries(kind, b, a);
  show("a", a);
  show("b", b);
  show("merge(a, b)", ab);
  show("merge(b, a)", ba);
  return ab == ba;
}

bool is_associative(EntryKind kind, const Size& size) {
  const StateGenerator generator(kind, size.replicas, size.mutations);
  const Entry a = generator.entry();
  const Entry b = generator.entry();
  const Entry c = generator.entry();
  const Entry left = merge_entries(kind, merge_entries(kind, a, b), c);
  const Entry right = merge_entries(kind, a, merge_entries(kind, b, c));
  show("a", a);
  show("b", b);
  show("c", c);
  show("merge(merge(a, b), c)", left);
  show("merge(a, merge(b, c))", right);
  return generator.normalized(left) == generator.normalized(right);
}

bool is_idempotent(EntryKind kind, const Size& size) {
  const StateGenerator generator(kind, size.replicas, size.mutations);
  const Entry a = generator.entry();
  const Entry aa = merge_entries(kind, a, a);
  show("a", a);
  show("merge(a, a)", aa);
  return aa == a;
}

// Splitting the context between the vnode clock's base and the entry does not change the result.
bool is_split_invariant(EntryKind kind, const Size& size) {
  const StateGenerator generator(kind, size.replicas, size.mutations);
  const properties::EntryState a = generator.state();
  const properties::EntryState b = generator.state();
  const Entry joined = canonical(join(kind, a, b));
  const Entry whole = merge_entries(kind, canonical(a), canonical(b));
  show("a", canonical(a));
  show("b", canonical(b));
  show("joined", joined);
  show("merged with full contexts", whole);
  return joined == whole;
}

}  // namespace

std::vector<Law> merge_laws() {
  struct Kind {
    EntryKind kind;
    std::string name;
    Size commutative;
    Size associative;
    // Larger bounds, mostly for the slow laws.
    Size large_commutative;
    Size large_associative;
  };
  const Kind kinds[] = {
      {EntryKind::kRegister, "register", {2, 1}, {2, 1}, {2, 2}, {1, 2}},
      {EntryKind::kElement, "set", {2, 1}, {2, 1}, {2, 2}, {1, 2}},
      {EntryKind::kMeta, "expiry", {2, 1}, {2, 1}, {2, 2}, {1, 2}},
      {EntryKind::kCounter, "counter", {1, 2}, {1, 2}, {1, 3}, {1, 3}},
      {EntryKind::kRedisString, "redis-string", {2, 1}, {2, 1}, {2, 2}, {1, 2}},
      {EntryKind::kRedisExpiry, "redis-expiry", {2, 1}, {2, 1}, {1, 2}, {1, 2}},
      {EntryKind::kRedisMember, "redis-member", {2, 1}, {2, 1}, {2, 2}, {1, 2}},
      {EntryKind::kRedisCounter, "redis-subtotal", {1, 2}, {1, 2}, {1, 3}, {1, 3}},
  };
  std::vector<Law> laws;
  for (const Kind& spec : kinds) {
    const auto add = [&](const std::string& name, const std::string& statement, const Size& size,
                         bool (*holds)(EntryKind, const Size&), bool slow = false) {
      laws.push_back({spec.name + "-" + name, "converged", statement,
                      describe_bounds(spec.kind, size),
                      [kind = spec.kind, size, holds] { return holds(kind, size); }, slow});
    };
    const char* const commutative = "merge(a, b) == merge(b, a)";
    std::string associative = "merge(merge(a, b), c) == merge(a, merge(b, c))";
    if (spec.kind == EntryKind::kRedisExpiry) associative += ", up to cutoffs that hide nothing";
    add("commutative", commutative, spec.commutative, is_commutative);
    add("associative", associative, spec.associative, is_associative);
    add("split",
        "merge does not depend on how the causal context is split between the vnode clock and the "
        "entry",
        properties::is_counter(spec.kind) ? spec.commutative : Size{1, 1}, is_split_invariant);
    add("idempotent", "merge(a, a) == a", spec.large_commutative, is_idempotent);
    add("commutative-more", commutative, spec.large_commutative, is_commutative, true);
    add("associative-more", associative, spec.large_associative, is_associative, true);
  }
  return laws;
}

}  // namespace vordb::proofs
