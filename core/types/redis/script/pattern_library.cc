// string.find, match, gmatch and gsub (Lua 5.1 Reference Manual, section 5.4), on LuaPattern.
// Lua's own versions cannot be interrupted. Charges estimate the work in Lua instructions.
#include <algorithm>
#include <cstring>
#include <string>

#include "core/types/redis/script/lua_pattern.h"
#include "core/types/redis/script/sandbox.h"

namespace vordb::redis::lua {

namespace {

constexpr uint64_t kStepsPerInstruction = 2;

// A pattern and the text that it is applied to.
class Search {
 public:
  Search(lua_State* lua, std::string_view text, std::string_view pattern, bool allows_anchor)
      : lua_(lua), text_(text), pattern_(pattern, allows_anchor) {
    charge(lua, 20 + 2 * pattern.size());
    if (pattern_.error()) luaL_error(lua, "%s", pattern_.error());
  }

  // Finds the first match at or after `start`.
  bool find(size_t start) {
    if (start > text_.size()) return false;
    const std::optional<LuaPattern::Span> found = pattern_.find(
        text_, start, [&](uint64_t steps) { charge(lua_, steps / kStepsPerInstruction + 1); });
    match = found.value_or(match);
    return found.has_value();
  }
  // The position at which the search for the following match starts.
  size_t next_start() const { return match.end + (match.end == match.begin ? 1 : 0); }
  std::string_view text_of(LuaPattern::Span span) const {
    return text_.substr(span.begin, span.end - span.begin);
  }
  const LuaPattern& pattern() const { return pattern_; }

  // Without captures, the whole match counts as capture 0.
  void push_capture(size_t index) const {
    const std::vector<LuaPattern::Span>& captures = pattern_.captures();
    if (index != 0 && index >= captures.size()) luaL_error(lua_, "invalid capture index");
    const LuaPattern::Span span = captures.empty() ? match : captures[index];
    charge(lua_, 1 + (span.end - span.begin) / 256);
    span.is_position ? lua_pushnumber(lua_, double(span.begin + 1))
                     : push_string(lua_, text_of(span));
  }
  // With `at_least` 1, a pattern without captures yields the whole match. Returns the count.
  int push_captures(size_t at_least) const {
    const size_t count = std::max(pattern_.captures().size(), at_least);
    luaL_checkstack(lua_, int(count) + 1, "too many captures");
    for (size_t i = 0; i < count; ++i) push_capture(i);
    return int(count);
  }

  LuaPattern::Span match;  // set by the last successful find()

 private:
  lua_State* lua_;
  std::string_view text_;
  LuaPattern pattern_;
};

// Converts argument 3, which counts from 1 or from the end, to an offset.
size_t start_offset(lua_State* lua, std::string_view text) {
  const int64_t size = int64_t(text.size());
  const int64_t start = std::clamp<int64_t>(luaL_optinteger(lua, 3, 1), -size - 1, size + 1);
  return size_t(std::max<int64_t>(start < 0 ? size + start : start - 1, 0));
}

int push_no_match(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int push_range(lua_State* lua, size_t begin, size_t end) {
  lua_pushnumber(lua, double(begin + 1));
  lua_pushnumber(lua, double(end));
  return 2;
}

int string_find(lua_State* lua) {
  const std::string_view text = check_string(lua, 1), pattern = check_string(lua, 2);
  const size_t start = start_offset(lua, text);
  // A plain search, either requested by argument 4 or because no character is special.
  if (lua_toboolean(lua, 4) || !std::strpbrk(pattern.data(), "^$*+?.([%-")) {
    // Unlike std::string_view::find(), memmem() takes linear time.
    const void* const found =
        memmem(text.data() + start, text.size() - start, pattern.data(), pattern.size());
    if (!found) return push_no_match(lua);
    const auto begin = size_t(static_cast<const char*>(found) - text.data());
    return push_range(lua, begin, begin + pattern.size());
  }
  Search search(lua, text, pattern, /*allows_anchor=*/true);
  if (!search.find(start)) return push_no_match(lua);
  push_range(lua, search.match.begin, search.match.end);
  return 2 + search.push_captures(0);
}

int string_match(lua_State* lua) {
  const std::string_view text = check_string(lua, 1);
  Search search(lua, text, check_string(lua, 2), /*allows_anchor=*/true);
  return search.find(start_offset(lua, text)) ? search.push_captures(1) : push_no_match(lua);
}

// The upvalues are the text, the pattern and the offset.
int next_match(lua_State* lua) {
  Search search(lua, check_string(lua, lua_upvalueindex(1)), check_string(lua, lua_upvalueindex(2)),
                /*allows_anchor=*/false);
  if (!search.find(size_t(lua_tointeger(lua, lua_upvalueindex(3))))) return 0;
  lua_pushnumber(lua, double(search.next_start()));
  lua_replace(lua, lua_upvalueindex(3));
  return search.push_captures(1);
}

int string_gmatch(lua_State* lua) {
  check_string(lua, 1);
  check_string(lua, 2);
  lua_settop(lua, 2);
  lua_pushnumber(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

// Expands %0 to %9 in argument 3 of gsub.
void append_template(lua_State* lua, const Search& search, std::string& out) {
  const std::string_view text = check_string(lua, 3);
  charge(lua, text.size() / 2);
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_escaped = text[i] == '%';
    if (is_escaped) ++i;
    const char c = i < text.size() ? text[i] : '\0';
    if (!is_escaped || c < '0' || c > '9') {
      append_charged(lua, out, {&c, 1});
    } else if (c == '0') {
      append_charged(lua, out, search.text_of(search.match));
    } else {
      search.push_capture(size_t(c - '1'));
      append_charged(lua, out, check_string(lua, -1));
      lua_pop(lua, 1);
    }
  }
}

void append_replacement(lua_State* lua, const Search& search, std::string& out) {
  if (lua_isstring(lua, 3)) return append_template(lua, search, out);
  if (lua_istable(lua, 3)) {
    search.push_capture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, search.push_captures(1), 1);
  }
  const bool keeps_match = !lua_toboolean(lua, -1);
  if (!keeps_match && !lua_isstring(lua, -1))
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  append_charged(lua, out, keeps_match ? search.text_of(search.match) : check_string(lua, -1));
  lua_pop(lua, 1);
}

int string_gsub(lua_State* lua) {
  const std::string_view text = check_string(lua, 1), pattern = check_string(lua, 2);
  luaL_argcheck(lua, lua_isstring(lua, 3) || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                "string/function/table expected");
  // The compiled pattern stays in memory while a replacement function runs, possibly in recursion.
  // It has at most one item per byte and 10,000 in all, and each counts as 64 bytes.
  if (!lua_isstring(lua, 3)) charge_memory(lua, 64 * std::min<size_t>(pattern.size(), 10'000));
  Search search(lua, text, pattern, /*allows_anchor=*/true);
  int64_t limit = luaL_optinteger(lua, 4, lua_Integer(text.size() + 1));
  if (search.pattern().is_anchored()) limit = std::min<int64_t>(limit, 1);
  std::string out;
  size_t copied = 0;
  int64_t count = 0;
  for (size_t start = 0; count < limit && search.find(start); start = search.next_start()) {
    append_charged(lua, out, search.text_of({copied, search.match.begin}));
    append_replacement(lua, search, out);
    copied = search.match.end;
    ++count;
  }
  append_charged(lua, out, text.substr(copied));
  push_string(lua, out);
  lua_pushnumber(lua, double(count));
  return 2;
}

}  // namespace

void replace_pattern_functions(lua_State* lua) {
  set_functions(lua, {{"find", string_find},
                      {"match", string_match},
                      {"gmatch", string_gmatch},
                      {"gfind", string_gmatch},
                      {"gsub", string_gsub}});
}

}  // namespace vordb::redis::lua
