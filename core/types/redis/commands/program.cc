#include "core/types/redis/commands/program.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/sort_unique.h"
#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/score_arguments.h"

namespace vordb::redis {

namespace {

// The total size of the versions of a string that one transaction may write, as with APPEND.
constexpr size_t kMaxRewrittenBytes = 64 << 20;
// Limits the work of commands such as HSCAN or SPOP, which visit all loaded members even if their
// reply is empty. An entry counts as 2 bytes, plus its subkey for SSCAN and HSCAN, which may match
// it against a pattern.
constexpr size_t kMaxScannedBytes = 8 << 20;
// An owner runs read-only transactions as their data arrives, without the budget per turn that it
// has for writes. The commands of each may therefore visit only a few pages of entries in total.
constexpr size_t kMaxReadOnlyVisits = 5 * kMaxPageMembers;

size_t scanned_bytes(const Command& command, const KeyState& state) {
  if (!lists_members(command)) return 0;
  size_t bytes = 2 * state.entries.size();
  if (command.needs != Needs::kPage) return bytes;
  for (const KeyEntry& e : state.entries) bytes += e.subkey.size();
  return bytes;
}

// Calls visit(name) for each member that the command names.
template <typename Visit>
void for_each_named_member(const Command& command, Arguments arguments, Visit&& visit) {
  const Needs needs = command.needs;
  if (needs == Needs::kOneMember || needs == Needs::kRank) return visit(arguments[2]);
  if (needs != Needs::kEachMember && needs != Needs::kEachField && needs != Needs::kEachScored)
    return;
  const size_t first = needs == Needs::kEachScored ? AddOptions(arguments).first_pair + 1 : 2;
  for (size_t i = first; i < arguments.size(); i += needs == Needs::kEachMember ? 1 : 2)
    visit(arguments[i]);
}

void add_named_members(Selection& selection, const Command& command, Arguments arguments) {
  for_each_named_member(command, arguments, [&](std::string_view name) {
    selection.members.push_back(member_subkey(command.member_type(), name));
  });
}

// Returns the magnitude of the count of SPOP, SRANDMEMBER or HRANDFIELD: 1 if it is omitted, and 0
// if it is invalid, which the command reports.
uint64_t sample_size(Arguments arguments) {
  const int64_t count = arguments.size() > 2 ? parse_integer(arguments[2]).value_or(0) : 1;
  return std::min<uint64_t>(count < 0 ? 0 - uint64_t(count) : uint64_t(count), INT32_MAX);
}

// Whether the command is SET with one of the options `words`.
bool has_set_option(const Command& command, Arguments arguments,
                    std::initializer_list<std::string_view> words) {
  if (arguments.size() <= 3 || command.name != "set") return false;
  return std::find_first_of(arguments.begin() + 3, arguments.end(), words.begin(), words.end(),
                            matches_keyword) != arguments.end();
}

// Returns the scan for a command that runs alone.
Selection scan_for(const Command& command, Arguments arguments, std::string_view page_begin,
                   uint64_t seed) {
  const Type type = command.member_type();
  switch (command.needs) {
    case Needs::kAllMembers:
      return {.scan = MemberScan::kPage,
              .begin = std::string(page_begin.empty() ? members_begin(type) : page_begin),
              .limit = kMaxPageMembers};
    case Needs::kPage: {
      const uint64_t count = parse_scan_options(arguments.subspan(3), /*allows_type=*/false).count;
      return {.scan = MemberScan::kPage,
              .begin = position_begin(type, uint32_t(parse_cursor(arguments[2]).value_or(0))),
              .limit = uint32_t(std::min<uint64_t>(count, kMaxPageMembers))};
    }
    case Needs::kSample:
      // Members are sorted by a hash, so those after a random hash approximate a random sample.
      return {.scan = MemberScan::kSample,
              .begin = position_begin(type, uint32_t(seed)),
              .limit = uint32_t(sample_size(arguments)) + kSampleSlack};
    case Needs::kDeletion:
      // The limit 0 allows the deletion to take several steps.
      return {.scan = MemberScan::kDeletion, .begin = std::string(kMembersBegin), .limit = 0};
    default:
      return {};
  }
}

bool adds_members(const Command& command) {
  return command.has(Command::kAddsData) &&
         (command.group == CommandGroup::kHash || command.member_type() != Type::kHash);
}

}  // namespace

void add_scan(Selection& all, const Selection& next) {
  // The scan of a deletion already loads all members.
  if (next.scan == MemberScan::kNone || all.scan == MemberScan::kDeletion) return;
  const bool is_first = all.scan == MemberScan::kNone;
  if (next.scan == MemberScan::kSample &&
      (is_first || (all.scan == MemberScan::kSample && all.begin == next.begin))) {
    all.scan = MemberScan::kSample;
    all.begin = next.begin;
    // Each limit includes kSampleSlack spare members. They are loaded only once, because each
    // command picks from all loaded members.
    const uint64_t added = next.limit - (is_first ? 0 : kSampleSlack);
    all.limit = uint32_t(std::min<uint64_t>(all.limit + added, INT32_MAX));
    return;
  }
  all.scan = next.scan == MemberScan::kDeletion ? MemberScan::kDeletion : MemberScan::kAllTypes;
  all.begin = kMembersBegin;
  all.limit = kMaxPageMembers;  // not 0, which would let a deletion take several steps
}

void add_to_selection(Selection& all, const Command& command, Arguments arguments, uint64_t seed) {
  add_scan(all, scan_for(command, arguments, /*page_begin=*/{}, seed));
  add_named_members(all, command, arguments);
  all.has_ranges |= command.walks_rows();
}

size_t member_count(const Command& command, Arguments arguments) {
  size_t count = 0;
  for_each_named_member(command, arguments, [&](std::string_view) { ++count; });
  if (command.needs == Needs::kNewElements) count = arguments.size() - 2;
  // SPOP with a count.
  if (command.needs == Needs::kSample && command.has(Command::kWrites) && arguments.size() == 3)
    count = size_t(std::clamp<int64_t>(parse_integer(arguments[2]).value_or(0), 0, INT32_MAX));
  return std::max<size_t>(count, 1);
}

std::string oversize_error(std::string_view what, size_t bytes, size_t limit) {
  return concat({"ERR ", what, " exceeds maximum allowed size: it has ", std::to_string(bytes),
                 " bytes, and the limit is ", std::to_string(limit)});
}

std::string size_error(const Command& command, Arguments arguments) {
  std::string error;
  const auto check = [&](std::string_view what, std::string_view bytes, size_t limit) {
    if (bytes.size() > limit && error.empty()) error = oversize_error(what, bytes.size(), limit);
  };
  if (command.name.starts_with("eval")) check("script", arguments[1], kMaxScriptBytes);
  // SCRIPT LOAD checks the syntax with an EVAL_RO that adds a short prefix, which must fit too.
  if (command.name == "script|load") check("script", arguments[2], kMaxScriptBytes - 16);
  for (const std::string_view key : keys_of(command, arguments)) {
    if (adds_members(command)) check(kCollectionKeyName, key, types::kMaxCollectionKeyBytes);
    check("key", key, kMaxKeyBytes);
  }
  for_each_named_member(command, arguments, [&](std::string_view name) {
    if (command.member_type() != Type::kSortedSet)
      check("member or field name", name, kMaxMemberBytes);
  });
  for (const std::string_view argument : arguments) check("string", argument, kMaxValueBytes);
  return error;
}

ClientError too_large_error() {
  return {ErrorCode::kTooLarge, Outcome::kRejected, "the command involves too much data",
          "specify fewer members, use SSCAN or HSCAN, or delete the key with a separate DEL"};
}

ClientReply to_client_reply(std::optional<std::string> result) {
  if (!result) return ClientReply::from_error(too_large_error());
  ClientReply reply;
  reply.kind = ClientReply::Kind::kValue;
  reply.value = *std::move(result);
  return reply;
}

bool returns_data(const Command& command, Arguments arguments) {
  return command.has(Command::kReads) || has_set_option(command, arguments, {"get"}) ||
         (command.needs == Needs::kEachScored && AddOptions(arguments).increments);
}

bool writes_and_returns_value(const Command& command, Arguments arguments) {
  if (!command.runs_as_mutation()) return false;
  // Scripts, GETSET, GETDEL, GETEX, pops, and SET with the option GET.
  return command.has(Command::kScript) || command.name.starts_with("get") ||
         (command.walks_rows() && command.has(Command::kReads)) ||
         command.needs == Needs::kSample || has_set_option(command, arguments, {"get"});
}

bool has_one_key(const Command& command, Arguments arguments) {
  const auto [first, last, step, count_index] = command.keys;
  if (first == 0) {
    if (count_index == 0 || !command.on_key || !command.accepts(arguments.size())) return false;
    if (command.has(Command::kScript)) return true;
    const std::vector<std::string_view> keys = keys_of(command, arguments);
    return !keys.empty() && std::ranges::count(keys, keys[0]) == std::ssize(keys);
  }
  if (arguments.size() <= size_t(first)) return false;
  const size_t end =
      std::min(arguments.size(), size_t(last < 0 ? std::ssize(arguments) + last : last) + 1);
  for (size_t i = size_t(first) + size_t(step); i < end; i += size_t(step)) {
    if (arguments[i] != arguments[size_t(first)]) return false;
  }
  return true;
}

bool lists_members(const Command& command) {
  return command.needs == Needs::kAllMembers || command.needs == Needs::kPage ||
         command.needs == Needs::kSample;
}

Program::Program(std::string_view encoded) {
  size_t members = 0;
  std::string error;
  // This is the lowest size limit, so the arguments of a smaller program need no check.
  const bool is_large = encoded.size() > types::kMaxCollectionKeyBytes;
  // This leaves room for the largest value with the longest field name and key.
  if (encoded.size() > kMaxTransactionOnKeyBytes) return;
  while (!encoded.empty()) {
    const std::string_view rest = encoded;
    Step& step = steps_.emplace_back();
    if (!take_command(encoded, &step.arguments)) return;
    if (steps_.size() == 1 && step.arguments[0] == kResumeCommand) {
      resume_ = rest.substr(0, rest.size() - encoded.size());
      steps_.clear();
      continue;
    }
    step.command = resolve_command(step.arguments, &error);
    if (!step.command) step.command = find_internal_command(step.arguments[0]);
    if (!step.command || !step.command->on_key || !step.command->accepts(step.arguments.size()))
      return;
    if (is_large && !size_error(*step.command, step.arguments).empty()) return;
    flags_ |= step.command->flags;
    walks_rows_ |= step.command->walks_rows();
    members += member_count(*step.command, step.arguments);
    if (steps_.size() > kMaxProgramCommands) return;
  }
  is_valid_ = !steps_.empty() && (resume_.empty() || !is_transaction()) &&
              (members <= kMaxProgramMembers || distinct_members() <= kMaxProgramMembers);
}

bool Program::adds_members_only_to(std::string_view key) const {
  return std::ranges::all_of(steps_, [&](const Step& step) {
    return !(adds_members(*step.command) || step.command->has(Command::kScript)) ||
           first_key(*step.command, step.arguments) == key;
  });
}

size_t Program::distinct_members() const {
  size_t unnamed = 0;
  std::vector<std::string_view> names;
  for (const Step& step : steps_) {
    const Needs needs = step.command->needs;
    const size_t before = names.size();
    for_each_named_member(*step.command, step.arguments,
                          [&](std::string_view name) { names.push_back(name); });
    // A push, or a command that scans members, such as SPOP or DEL, names none. Walks have their
    // own limits.
    if (names.size() == before && needs != Needs::kHeader && needs != Needs::kBlindWrite &&
        needs != Needs::kRows)
      unnamed += member_count(*step.command, step.arguments);
    // So many names are not worth sorting, and make the program invalid.
    if (names.size() > kMaxProgramCommands) return names.size();
  }
  sort_unique(names);
  return unnamed + names.size();
}

bool Program::lists_members() const {
  return std::any_of(steps_.begin(), steps_.end(),
                     [](const Step& step) { return redis::lists_members(*step.command); });
}

// The progress of a page includes the name of a member.
bool Program::returns_data() const {
  if (!resume_.empty()) return true;
  return is_valid_ && std::any_of(steps_.begin(), steps_.end(), [](const Step& step) {
           return redis::returns_data(*step.command, step.arguments);
         });
}

bool Program::may_expand() const {
  return std::any_of(steps_.begin(), steps_.end(), [&](const Step& step) {
    const Command& command = *step.command;
    // Any read may return a large value, and APPEND and SETRANGE rewrite the whole string.
    return !command.has(Command::kWrites) || command.name == "append" ||
           command.name == "setrange" || writes_and_returns_value(command, step.arguments);
  });
}

KeyInterest Program::interest() const {
  const auto& [command, arguments] = steps_[0];
  if (command->on_key == on_key::watch && arguments.size() == 2) return {KeyInterest::Kind::kWatch};
  if (command->on_key != on_key::type || arguments.size() != 4) return {};
  return {
      command->name == "stop-waiting" ? KeyInterest::Kind::kStopWaiting : KeyInterest::Kind::kWait,
      uint64_t(parse_integer(arguments[2]).value_or(0)),
      /*queue=*/uint8_t(arguments[3] == to_string(Type::kList) ? Type::kList : Type::kSortedSet)};
}

RangeContext Program::make_range_context(types::RangeLoad load) const {
  RangeContext ranges{load, /*may_pause=*/!resume_.empty()};
  ArgumentList command;
  if (std::string_view encoded = resume_; take_command(encoded, &command))
    ranges.resumed = parse_resume(command);
  return ranges;
}

uint64_t Program::draw_seed(Random& random) const {
  const bool samples = std::any_of(steps_.begin(), steps_.end(), [](const Step& step) {
    return step.command->needs == Needs::kSample;
  });
  return samples || has(Command::kScript) ? random.next() : 0;
}

Selection Program::select(std::string_view page_begin, uint64_t seed) const {
  Selection selection;
  for (const Step& step : steps_) {
    const Command& command = *step.command;
    if (steps_.size() > 1) {
      add_to_selection(selection, command, step.arguments, seed);
      continue;
    }
    selection = scan_for(command, step.arguments, page_begin, seed);
    selection.is_blind_write =
        command.needs == Needs::kBlindWrite &&
        !has_set_option(command, step.arguments, {"nx", "xx", "get", "keepttl"});
    selection.has_ranges = command.walks_rows();
    add_named_members(selection, command, step.arguments);
  }
  sort_unique(selection.members);
  // Other commands may remove their named members from the sample, so it grows by that number.
  if (selection.scan == MemberScan::kSample) selection.limit += uint32_t(selection.members.size());
  return selection;
}

std::optional<std::string> Program::run(const KeyState& state, KeyWriter* writer,
                                        RunContext context) const {
  std::string replies;
  ReplyWriter out(&replies, context.is_resp3);
  CommandSequence sequence(state, writer);
  for (const Step& step : steps_) {
    if (sequence.run(*step.command, step.arguments, context, out) ||
        (context.ranges && context.ranges->has_failed()))
      return std::nullopt;
    if (context.has_failed_watch) break;
  }
  if (context.ranges && context.ranges->paused) replies += encode_resume(*context.ranges->paused);
  return replies;
}

const char* CommandSequence::run(const Command& command, Arguments arguments, RunContext& context,
                                 ReplyWriter& out) {
  if (!std::exchange(is_first_, false) && writer_) {
    writer_->begin_next_command();
    // The editor retains every version, so equal addresses mean an unchanged entry.
    const crdt::Entry* string = state_.find(crdt::kStringSubkey);
    if (std::exchange(last_string_, string) != string && string && !string->live.empty())
      rewritten_bytes_ += string->live.back().payload.value.size();
    if (rewritten_bytes_ > kMaxRewrittenBytes) return "64 MiB of rewritten strings";
  }
  scanned_bytes_ += scanned_bytes(command, state_);
  if (scanned_bytes_ > kMaxScannedBytes) return "8 MiB of scanned members";
  if (!writer_ && lists_members(command)) {
    if (visited_entries_ > kMaxReadOnlyVisits) return "50,000 visited members";
    visited_entries_ += state_.entries.size();
  }
  const KeyView key(state_, context.now_ms);
  KeyCall call{command, arguments, key, writer_, out, context};
  command.on_key(call);
  if (context.ranges && context.ranges->exceeded_limit) return context.ranges->exceeded_limit;
  if (context.repeated_samples > kMaxRepeatedSamples) return "50,000 random members";
  return out.bytes() > kMaxKeyReplyBytes ? "14 MiB in a reply" : nullptr;
}

}  // namespace vordb::redis
