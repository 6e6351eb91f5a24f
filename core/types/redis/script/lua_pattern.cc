#include "core/types/redis/script/lua_pattern.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"

namespace vordb::redis {

namespace {

constexpr size_t kMaxPatternItems = 10'000;
constexpr size_t kMaxCaptures = 32;
constexpr uint64_t kStepsPerCharge = 10'000;

// Returns the bytes that match '%' followed by `letter`.
const std::bitset<256>& escaped_class(char letter) {
  static const std::array<std::bitset<256>, 256> kClasses = [] {
    const std::pair<char, bool (*)(unsigned char)> named[] = {
        {'a', absl::ascii_isalpha},  {'c', absl::ascii_iscntrl},
        {'d', absl::ascii_isdigit},  {'l', absl::ascii_islower},
        {'p', absl::ascii_ispunct},  {'s', absl::ascii_isspace},
        {'u', absl::ascii_isupper},  {'w', absl::ascii_isalnum},
        {'x', absl::ascii_isxdigit}, {'z', [](unsigned char c) { return c == 0; }}};
    std::array<std::bitset<256>, 256> classes;
    for (size_t c = 0; c < 256; ++c) classes[c].set(c);
    for (const auto& [name, contains] : named) {
      for (size_t c = 0; c < 256; ++c) classes[uint8_t(name)][c] = contains(uint8_t(c));
      classes[uint8_t(absl::ascii_toupper(uint8_t(name)))] = ~classes[uint8_t(name)];
    }
    return classes;
  }();
  return kClasses[uint8_t(letter)];
}

char take_char(std::string_view& text) {
  const char first = text[0];
  text.remove_prefix(1);
  return first;
}

bool skip_char(std::string_view& text, char expected) {
  return text.starts_with(expected) && take_char(text) != 0;
}

}  // namespace

LuaPattern::LuaPattern(std::string_view pattern, bool allows_anchor) {
  pattern = pattern.substr(0, pattern.find('\0'));  // as in Lua 5.1
  is_anchored_ = allows_anchor && skip_char(pattern, '^');
  std::vector<uint8_t> open_captures;
  while (!pattern.empty() && !error_) {
    parse_item(pattern, open_captures);
    if (items_.size() > kMaxPatternItems) error_ = "pattern has more than 10,000 items";
    if (captures_.size() > kMaxCaptures) error_ = "too many captures";
  }
  if (!error_ && !open_captures.empty()) error_ = "unfinished capture";
}

void LuaPattern::parse_item(std::string_view& rest, std::vector<uint8_t>& open_captures) {
  if (skip_char(rest, '(')) {
    open_captures.push_back(uint8_t(captures_.size()));
    captures_.push_back({.is_position = rest.starts_with(')')});
    items_.push_back({.kind = Kind::kOpen, .capture = open_captures.back()});
  } else if (skip_char(rest, ')')) {
    if (open_captures.empty()) {
      error_ = "invalid pattern capture";
      return;
    }
    items_.push_back({.kind = Kind::kClose, .capture = open_captures.back()});
    open_captures.pop_back();
  } else if (rest == "$") {
    rest = {};
    items_.push_back({Kind::kEnd});
  } else if (rest.size() >= 2 && rest[0] == '%' &&
             (rest[1] == 'b' || rest[1] == 'f' || absl::ascii_isdigit(uint8_t(rest[1])))) {
    parse_special(rest, open_captures);
  } else {
    const ByteSet bytes = parse_class(rest);
    Kind kind = Kind::kOne;
    if (skip_char(rest, '+')) {
      items_.push_back({Kind::kOne, bytes});
      kind = Kind::kGreedy;
    } else if (skip_char(rest, '*')) {
      kind = Kind::kGreedy;
    } else if (skip_char(rest, '-')) {
      kind = Kind::kLazy;
    } else if (skip_char(rest, '?')) {
      kind = Kind::kOptional;
    }
    items_.push_back({kind, bytes});
  }
}

// Parses %bxy, %f[set] or a back reference.
void LuaPattern::parse_special(std::string_view& rest, const std::vector<uint8_t>& open_captures) {
  rest.remove_prefix(1);
  const char letter = take_char(rest);
  if (letter == 'b') {
    if (rest.size() < 2) {
      error_ = "unbalanced pattern";
      return;
    }
    items_.push_back({.kind = Kind::kBalanced, .opener = rest[0], .closer = rest[1]});
    rest.remove_prefix(2);
  } else if (letter == 'f') {
    if (!skip_char(rest, '[')) error_ = "missing '[' after '%f' in pattern";
    if (!error_) items_.push_back({Kind::kFrontier, parse_set(rest)});
  } else {
    const auto capture = uint8_t(letter - '1');
    if (capture >= captures_.size() || std::ranges::contains(open_captures, capture))
      error_ = "invalid capture index";
    items_.push_back({.kind = Kind::kBackReference, .capture = capture});
  }
}

LuaPattern::ByteSet LuaPattern::parse_class(std::string_view& rest) {
  const char first = take_char(rest);
  if (first == '[') return parse_set(rest);
  if (first == '.') return ByteSet().set();
  if (first != '%') return ByteSet().set(uint8_t(first));
  if (!rest.empty()) return escaped_class(take_char(rest));
  error_ = "malformed pattern (ends with '%')";
  return {};
}

// `rest` starts after the opening bracket. A closing bracket in the first position is a member.
LuaPattern::ByteSet LuaPattern::parse_set(std::string_view& rest) {
  const bool is_negated = skip_char(rest, '^');
  size_t size = 0;
  while (size < rest.size() && (size == 0 || rest[size] != ']')) size += rest[size] == '%' ? 2 : 1;
  if (size >= rest.size()) {
    error_ = "malformed pattern (missing ']')";
    return {};
  }
  ByteSet bytes;
  for (size_t i = 0; i < size; ++i) {
    if (rest[i] == '%') {
      bytes |= escaped_class(rest[++i]);
    } else if (i + 2 < size && rest[i + 1] == '-') {
      const size_t low = uint8_t(rest[i]), high = uint8_t(rest[i + 2]);
      // Sets the bits from `low` to `high`.
      if (low <= high) bytes |= ByteSet().set() >> (255 - (high - low)) << low;
      i += 2;
    } else {
      bytes.set(uint8_t(rest[i]));
    }
  }
  rest.remove_prefix(size + 1);
  return is_negated ? ~bytes : bytes;
}

std::optional<LuaPattern::Span> LuaPattern::find(std::string_view text, size_t start,
                                                 Charge charge) {
  const size_t last = is_anchored_ ? start : text.size();
  std::optional<Span> found;
  for (size_t begin = start; begin <= last && !found; ++begin) {
    if (const std::optional<size_t> end = match_at(text, begin, charge)) found = {begin, *end};
  }
  charge(std::exchange(uncharged_steps_, 0));
  return found;
}

// Returns the end of the match that starts at `position`. Backtracking need not restore captures:
// a pattern has no alternatives, so a later attempt overwrites the captures of an abandoned one.
std::optional<size_t> LuaPattern::match_at(std::string_view text, size_t position, Charge charge) {
  choices_.clear();
  for (size_t index = 0;; ++index) {
    if (++uncharged_steps_ >= kStepsPerCharge) charge(std::exchange(uncharged_steps_, 0));
    if (index == items_.size()) return position;
    if (advance(index, text, position)) continue;
    if (!backtrack(text)) return std::nullopt;
    index = choices_.back().item;
    position = choices_.back().end;
  }
}

// Matches one item at `position`, and moves that past the match.
bool LuaPattern::advance(size_t index, std::string_view text, size_t& position) {
  const Item& item = items_[index];
  const size_t begin = position;
  const auto matches = [&](size_t at) { return at < text.size() && item.bytes[uint8_t(text[at])]; };
  switch (item.kind) {
    case Kind::kOne:
      return matches(position++);
    case Kind::kOptional:
    case Kind::kGreedy:
    case Kind::kLazy:
      if (item.kind == Kind::kOptional && matches(position)) ++position;
      while (item.kind == Kind::kGreedy && matches(position)) ++position;
      uncharged_steps_ += position - begin;
      choices_.push_back({index, begin, position});
      return true;
    case Kind::kOpen:
      captures_[item.capture].begin = position;
      return true;
    case Kind::kClose:
      captures_[item.capture].end = position;
      return true;
    case Kind::kBackReference: {
      const Span& capture = captures_[item.capture];
      const std::string_view expected = text.substr(capture.begin, capture.end - capture.begin);
      uncharged_steps_ += expected.size() / 8;  // a step compares 8 bytes
      position += expected.size();
      return !capture.is_position && text.substr(begin).starts_with(expected);
    }
    case Kind::kBalanced: {
      if (position == text.size() || text[position++] != item.opener) return false;
      size_t depth = 1;
      for (; depth != 0 && position < text.size(); ++position, ++uncharged_steps_)
        depth = text[position] == item.closer ? depth - 1 : depth + (text[position] == item.opener);
      return depth == 0;
    }
    case Kind::kFrontier:
      // The text counts as enclosed in zero bytes.
      return !(position == 0 ? item.bytes[0] : matches(position - 1)) &&
             (position == text.size() ? item.bytes[0] : matches(position));
    case Kind::kEnd:
      break;
  }
  return position == text.size();
}

// Changes the latest choice that has an alternative left, and removes the later ones. A lazy
// repetition takes one more byte, and any other gives one back.
bool LuaPattern::backtrack(std::string_view text) {
  for (; !choices_.empty(); choices_.pop_back()) {
    Choice& choice = choices_.back();
    const Item& item = items_[choice.item];
    if (item.kind != Kind::kLazy) {
      if (choice.end-- > choice.begin) return true;
    } else if (choice.end < text.size() && item.bytes[uint8_t(text[choice.end++])]) {
      return true;
    }
  }
  return false;
}

}  // namespace vordb::redis
