// Lua patterns (Lua 5.1 Reference Manual, section 5.4.1). The matcher of the Lua library cannot be
// interrupted, and recurses once per quantifier, so a script could hang or crash a node with it.
// This one counts its steps, and backtracks without recursion.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"

namespace vordb::redis {

class LuaPattern {
 public:
  struct Span {
    size_t begin = 0;
    size_t end = 0;            // exclusive; both are offsets in the text
    bool is_position = false;  // the capture "()"
  };

  // `allows_anchor` is false for gmatch, in which a leading '^' is an ordinary character.
  LuaPattern(std::string_view pattern, bool allows_anchor);

  // Null unless the pattern is malformed, in which case find() must not be called. Such a pattern
  // fails when it is compiled, whereas Lua fails only when matching reaches the bad part.
  const char* error() const { return error_; }
  bool is_anchored() const { return is_anchored_; }  // find() then matches only at `start`

  // Returns the first match at or after `start`, which is at most the size of `text`. Reports the
  // work to `charge` at short intervals, which may end the search with an exception.
  using Charge = absl::FunctionRef<void(uint64_t steps)>;
  std::optional<Span> find(std::string_view text, size_t start, Charge charge);
  // The captures of the last match.
  const std::vector<Span>& captures() const { return captures_; }

 private:
  using ByteSet = std::bitset<256>;
  enum class Kind : uint8_t {
    kOne,            // one of Item::bytes
    kOptional,       // x?
    kGreedy,         // x*; x+ is kOne followed by kGreedy
    kLazy,           // x-
    kOpen,           // the start of a capture
    kClose,          // its end
    kBackReference,  // %1 to %9
    kBalanced,       // %bxy
    kFrontier,       // %f[set]
    kEnd,            // $
  };
  struct Item {
    Kind kind = Kind::kOne;
    ByteSet bytes = {};
    uint8_t capture = 0;
    char opener = 0, closer = 0;  // for kBalanced
  };
  // A repetition that could also have matched another number of bytes.
  struct Choice {
    size_t item = 0;  // an index into `items_`
    size_t begin = 0;
    size_t end = 0;
  };

  void parse_item(std::string_view& rest, std::vector<uint8_t>& open_captures);
  void parse_special(std::string_view& rest, const std::vector<uint8_t>& open_captures);
  ByteSet parse_class(std::string_view& rest);
  ByteSet parse_set(std::string_view& rest);

  std::optional<size_t> match_at(std::string_view text, size_t position, Charge charge);
  bool advance(size_t index, std::string_view text, size_t& position);
  bool backtrack(std::string_view text);

  const char* error_ = nullptr;
  bool is_anchored_ = false;
  uint64_t uncharged_steps_ = 0;
  std::vector<Item> items_;
  std::vector<Span> captures_;
  std::vector<Choice> choices_;
};

}  // namespace vordb::redis
