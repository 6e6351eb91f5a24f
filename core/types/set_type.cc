// The bucket type `orswot`: an observed-remove set with one entry per element (core/crdt/set.h). A
// removal cancels only the additions that it has observed, so a concurrent addition survives. It
// has observed those in the client's causal context (`seen`) if there is one, and otherwise all
// that the owner has. Collection implements deletion and expiry, with an additional "meta" entry.
#include <algorithm>
#include <utility>

#include "core/base/sort_unique.h"
#include "core/crdt/set.h"
#include "core/types/collection.h"

namespace vordb::types {

namespace {

bool is_element(std::string_view subkey) {
  crdt::EntryKind kind;
  return crdt::parse_kind(subkey, &kind) && kind == crdt::EntryKind::kElement;
}

void append_element_subkeys(const KeyMutation& mutation, std::vector<std::string>& subkeys) {
  for (const std::string& element : mutation.elements)
    subkeys.push_back(crdt::element_subkey(element));
}

// Returns the elements in byte order. If the set continues after this page, the next page starts
// after `next`: the last element returned if the limit was reached, or else the last one read.
ClientReply list_elements(const ReadQuery& query, std::span<const KeyEntry> entries) {
  ClientReply reply;
  std::string_view last;
  bool is_truncated = false;
  for (const KeyEntry& e : entries) {
    if (!is_element(e.subkey)) continue;
    is_truncated = query.limit != 0 && reply.items.size() == query.limit;
    if (is_truncated) break;
    last = crdt::element_of(e.subkey);
    if (crdt::is_element_present(*e.entry)) reply.items.emplace_back(last);
  }
  if (!is_truncated && is_element(query.last_subkey)) last = crdt::element_of(query.last_subkey);
  if (is_truncated || query.has_more) reply.next = last;
  const bool may_exist = !reply.items.empty() || reply.next;
  reply.kind = may_exist ? ClientReply::Kind::kMembers : ClientReply::Kind::kNotFound;
  return reply;
}

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): final, and never deleted
class SetType final : public Collection {
 public:
  // The header is the meta entry (tag 0), and the members are the elements (crdt::kElementTag, 1).
  constexpr SetType()
      : Collection({.main_entry = crdt::kMetaSubkey, .header_end = "\x01", .members_end = "\x02"}) {
  }

  // `subkeys` selects single elements; otherwise the read is a page. The scan of the first page
  // includes the meta entry, which later pages load as the header. The limit of every page is
  // raised by 1 to leave room for that entry; std::max() guards against overflow.
  LoadPlan plan_read(const ReadQuery& query, Random&) const override {
    if (!query.subkeys.empty())
      return {.needs_header = true, .selection = {{query.subkeys.begin(), query.subkeys.end()}}};
    return {.needs_header = query.after.has_value(),
            .selection = {
                .scan = MemberScan::kPage,
                .begin = query.after ? page_end_after(crdt::element_subkey(*query.after)) : "",
                .limit = query.limit == 0 ? 0 : std::max(query.limit, query.limit + 1)}};
  }

  // The number of elements that the mutation removes.
  crdt::CounterTotal weigh_inputs(const KeyMutation& mutation, const KeyState& state,
                                  NodeNumber) const override {
    if (mutation.operation == Operation::kDelete) {
      return std::ranges::count_if(state.entries, [&](const KeyEntry& e) {
        return is_element(e.subkey) && is_present(*e.entry);
      });
    }
    if (mutation.operation != Operation::kSetRemove) return 0;
    return std::ranges::count_if(mutation.elements, [&](const std::string& element) {
      return is_present(entry_or_empty(state, crdt::element_subkey(element)));
    });
  }

  std::optional<ClientError> validate(const ClientRequest& request) const override {
    const auto missing_element = [](const char* hint) {
      return ClientError{ErrorCode::kBadRequest, Outcome::kRejected, "no element was given", hint};
    };
    if (request.operation == Operation::kSetContains && request.elements.size() != 1)
      return missing_element("send exactly 1 element");
    const bool is_update =
        request.operation == Operation::kSetAdd || request.operation == Operation::kSetRemove;
    if (is_update && request.elements.empty()) return missing_element("send 1 to 1,000 elements");
    if (request.operation == Operation::kSetAdd && request.key.size() > kMaxCollectionKeyBytes &&
        !request.restores_long_key) {
      return ClientError{
          ErrorCode::kBadRequest, Outcome::kRejected,
          "the key has " + std::to_string(request.key.size()) + " bytes",
          "the key of a set may have at most " + std::to_string(kMaxCollectionKeyBytes)};
    }
    return std::nullopt;
  }

 private:
  bool is_present(const crdt::Entry& entry) const override {
    return crdt::is_element_present(entry);
  }

  ClientReply read_entries(const ReadQuery& query,
                           std::span<const KeyEntry> entries) const override {
    if (query.operation != Operation::kSetContains) return list_elements(query, entries);
    ClientReply reply;
    reply.kind = ClientReply::Kind::kContains;
    // plan_read() has selected only the requested element.
    reply.contains =
        std::ranges::any_of(entries, [&](const KeyEntry& e) { return is_present(*e.entry); });
    return reply;
  }

  void plan_update(const KeyMutation& mutation, const PlanContext& context,
                   LoadPlan& plan) const override {
    // A blind addition writes its elements without loading them.
    const bool is_blind = mutation.operation == Operation::kSetAdd && context.allows_blind_writes &&
                          !context.bucket.has_expiry_entries();
    if (is_blind) return;
    append_element_subkeys(mutation, plan.selection.members);
    sort_unique(plan.selection.members);
  }

  Edit update(const KeyMutation& mutation, KeyState& state, const Stamp& stamp) const override {
    std::vector<std::string> subkeys, absent;
    append_element_subkeys(mutation, subkeys);
    sort_unique(subkeys);
    Edit edit;
    for (std::string& subkey : subkeys) {
      const crdt::Entry& current = entry_or_empty(state, subkey);
      if (mutation.operation == Operation::kSetAdd) {
        edit.merge(state, std::move(subkey), crdt::element_add(current, stamp.dot), stamp.clock);
      } else if (crdt::is_element_present(current)) {
        edit.merge(state, std::move(subkey), remove(current, mutation.causal_context.get()),
                   stamp.clock);
      } else {
        absent.push_back(std::move(subkey));
      }
    }
    if (edit.changes.empty()) return edit;
    // The response implies that these elements are absent, but their earlier removal may not have
    // reached the other owners. They are therefore replicated with this mutation.
    for (std::string& subkey : absent) edit.attach(state, std::move(subkey));
    return edit;
  }

  std::optional<crdt::Entry> removal(const crdt::Entry& entry, const CausalToken* seen,
                                     Hlc) const override {
    crdt::Entry delta = remove(entry, seen);
    if (delta.context.empty()) return std::nullopt;
    return delta;
  }

  static crdt::Entry remove(const crdt::Entry& entry, const CausalToken* seen) {
    return seen ? crdt::element_remove_observed(entry, seen->past) : crdt::element_remove(entry);
  }
};

}  // namespace

const DataType& set_type() {
  static constexpr SetType kType;
  return kType;
}

}  // namespace vordb::types
