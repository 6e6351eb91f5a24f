#include "properties/proofs/law.h"

namespace vordb::proofs {

namespace {

using crdt::Entry;
using crdt::EntryKind;

struct Size {
  size_t replicas;
  size_t mutations;  // per replica
};

std::string text(EntryKind kind, const Size& size) {
  const std::string mutations =
      std::to_string(size.mutations) + (size.mutations == 1 ? " mutation" : " mutations");
  if (kind == EntryKind::kCounter) return mutations;
  return std::to_string(size.replicas) + (size.replicas == 1 ? " replica" : " replicas") +
         " with " + mutations + (size.replicas == 1 ? "" : " each");
}

bool is_commutative(EntryKind kind, const Size& size) {
  const Universe universe(kind, size.replicas, size.mutations);
  const Entry a = universe.entry();
  const Entry b = universe.entry();
  const Entry ab = merged(kind, a, b);
  const Entry ba = merged(kind, b, a);
  show("a", a);
  show("b", b);
  show("merge(a, b)", ab);
  show("merge(b, a)", ba);
  return ab == ba;
}

bool is_associative(EntryKind kind, const Size& size) {
  const Universe universe(kind, size.replicas, size.mutations);
  const Entry a = universe.entry();
  const Entry b = universe.entry();
  const Entry c = universe.entry();
  const Entry left = merged(kind, merged(kind, a, b), c);
  const Entry right = merged(kind, a, merged(kind, b, c));
  show("a", a);
  show("b", b);
  show("c", c);
  show("merge(merge(a, b), c)", left);
  show("merge(a, merge(b, c))", right);
  return left == right;
}

bool is_idempotent(EntryKind kind, const Size& size) {
  const Universe universe(kind, size.replicas, size.mutations);
  const Entry a = universe.entry();
  const Entry aa = merged(kind, a, a);
  show("a", a);
  show("merge(a, a)", aa);
  return aa == a;
}

// Splitting the context between the vnode clock's base and the entry does not change the result.
bool is_split_anyhow(EntryKind kind, const Size& size) {
  const Universe universe(kind, size.replicas, size.mutations);
  const properties::State a = universe.state();
  const properties::State b = universe.state();
  const Entry joined = meaning(join(kind, a, b));
  const Entry whole = merged(kind, meaning(a), meaning(b));
  show("a", meaning(a));
  show("b", meaning(b));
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
    Size more_commutative;
    Size more_associative;
  };
  const Kind kinds[] = {
      {EntryKind::kRegister, "register", {2, 1}, {2, 1}, {2, 2}, {1, 2}},
      {EntryKind::kElement, "set", {2, 1}, {2, 1}, {2, 2}, {1, 2}},
      {EntryKind::kMeta, "deadline", {2, 1}, {2, 1}, {2, 2}, {1, 2}},
      {EntryKind::kCounter, "counter", {1, 2}, {1, 2}, {1, 3}, {1, 3}},
  };
  std::vector<Law> laws;
  for (const Kind& of : kinds) {
    const auto add = [&](const std::string& name, const std::string& says, const Size& size,
                         bool (*holds)(EntryKind, const Size&), bool slow = false) {
      laws.push_back({of.name + "-" + name, "converged", says, text(of.kind, size),
                      [kind = of.kind, size, holds] { return holds(kind, size); }, slow});
    };
    const char* const commutative = "merge(a, b) == merge(b, a)";
    const char* const associative = "merge(merge(a, b), c) == merge(a, merge(b, c))";
    add("commutative", commutative, of.commutative, is_commutative);
    add("associative", associative, of.associative, is_associative);
    add("split", "merge does not depend on how the context is split between clock and entry",
        of.kind == EntryKind::kCounter ? of.commutative : Size{1, 1}, is_split_anyhow);
    add("idempotent", "merge(a, a) == a", of.more_commutative, is_idempotent);
    add("commutative-more", commutative, of.more_commutative, is_commutative, true);
    add("associative-more", associative, of.more_associative, is_associative, true);
  }
  return laws;
}

}  // namespace vordb::proofs
