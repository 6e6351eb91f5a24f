#include "core/types/redis/script/conversion.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "core/types/redis/commands/text.h"

namespace vordb::redis::lua {

namespace {

constexpr int kMaxReplyDepth = 100;

std::string single_line(std::string_view text) {
  std::string line(text.substr(0, text.find('\0')));
  std::replace_if(line.begin(), line.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return line;
}

// Redis converts with a C cast, which on x86-64 yields INT64_MIN for NaN and numbers out of range.
int64_t truncate_number(double number) {
  return std::abs(number) < 0x1p63 ? int64_t(number) : INT64_MIN;
}

class ReplyEncoder {
 public:
  ReplyEncoder(lua_State* lua, bool uses_resp3, ReplyWriter& out)
      : lua_(lua), uses_resp3_(uses_resp3), out_(out) {}

  // Writes and pops the value at the top of the stack. A boolean stays one only if both the script
  // and the client use RESP3. Otherwise true is 1, and false is 0 for a RESP3 script, or else null.
  void encode(int depth) {
    charge(lua_, 4);
    if (depth > kMaxReplyDepth || !lua_checkstack(lua_, 8))
      abort_script(lua_, script_limit_error("100 nested tables in a reply"));
    const int value = lua_gettop(lua_);
    const int type = lua_type(lua_, value);
    if (type == LUA_TSTRING) {
      out_.bulk(reply_text());
    } else if (type == LUA_TNUMBER) {
      out_.integer(truncate_number(lua_tonumber(lua_, value)));
    } else if (type == LUA_TTABLE) {
      if (!try_encode_scalar(value) && !try_encode_pairs(value, depth)) encode_array(value, depth);
    } else if (type == LUA_TBOOLEAN && uses_resp3_ && out_.is_resp3()) {
      out_.raw(lua_toboolean(lua_, value) ? "#t\r\n" : "#f\r\n");
    } else if (type == LUA_TBOOLEAN && (uses_resp3_ || lua_toboolean(lua_, value))) {
      out_.integer(lua_toboolean(lua_, value));
    } else {
      out_.null();
    }
    lua_settop(lua_, value - 1);
    require_room(0);
  }

 private:
  void require_room(size_t bytes) {
    if (out_.bytes() + bytes > kMaxKeyReplyBytes)
      abort_script(lua_, script_limit_error("14 MiB in a reply"));
  }
  // Returns the string at the top of the stack, which is about to be copied to the reply.
  std::string_view reply_text() {
    require_room(lua_objlen(lua_, -1));
    return check_string(lua_, -1);
  }

  // Leaves the field's value on the stack if it returns true.
  bool has_field(int table, const char* name, int type) {
    if (push_raw_field(lua_, table, name) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  // `type` is the RESP3 type byte of a double or big number. RESP2 has only bulk strings for them.
  void write_number(std::string_view type, std::string_view text) {
    out_.is_resp3() ? out_.raw(concat({type, text, "\r\n"})) : out_.bulk(text);
  }

  // Encodes {format = "txt", string = text}, or else pops that table. A format has three bytes.
  bool try_encode_verbatim(int table) {
    if (!has_field(table, "format", LUA_TSTRING) || !has_field(table, "string", LUA_TSTRING)) {
      lua_settop(lua_, table - 1);
      return false;
    }
    std::string format(check_string(lua_, -2).substr(0, 3));
    format.resize(3, ' ');
    out_.verbatim(reply_text(), format);
    return true;
  }

  bool try_encode_scalar(int table) {
    if (has_field(table, "err", LUA_TSTRING)) {
      out_.error(single_line(reply_text()));
    } else if (has_field(table, "ok", LUA_TSTRING)) {
      out_.status(single_line(reply_text()));
    } else if (has_field(table, "double", LUA_TNUMBER)) {
      write_number(",", format_number(lua_tonumber(lua_, -1)));
    } else if (has_field(table, "big_number", LUA_TSTRING)) {
      write_number("(", single_line(reply_text()));
    } else if (has_field(table, "verbatim_string", LUA_TTABLE)) {
      return try_encode_verbatim(lua_gettop(lua_));
    } else {
      return false;
    }
    return true;
  }

  // Encodes {map = table} or {set = table}. The elements of a set are the table's keys.
  bool try_encode_pairs(int outer, int depth) {
    const bool is_map = has_field(outer, "map", LUA_TTABLE);
    if (!is_map && !has_field(outer, "set", LUA_TTABLE)) return false;
    const int table = lua_gettop(lua_);
    size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, table); lua_pop(lua_, 1), ++count) charge(lua_, 1);
    is_map ? out_.map(count) : out_.set(count);
    for (lua_pushnil(lua_); lua_next(lua_, table);) {
      lua_pushvalue(lua_, -2);
      encode(depth + 1);
      is_map ? encode(depth + 1) : lua_pop(lua_, 1);
    }
    return true;
  }

  // An array ends before its first nil.
  void encode_array(int table, int depth) {
    int count = 0;
    for (;; ++count) {
      charge(lua_, 1);
      lua_rawgeti(lua_, table, count + 1);
      if (lua_isnil(lua_, -1)) break;
      lua_pop(lua_, 1);
    }
    out_.array(size_t(count));
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(lua_, table, i);
      encode(depth + 1);
    }
  }

  lua_State* lua_;
  bool uses_resp3_;
  ReplyWriter& out_;
};

}  // namespace

// The type bytes are + status, - error, $ string, : integer, _ null, a comma for a double, * array,
// ~ set and % map. The null of RESP2, which has the length -1, becomes false. A set becomes a table
// of true values.
void push_reply(lua_State* lua, std::string_view& replies) {
  charge(lua, 10);
  luaL_checkstack(lua, 4, "reply is too deep");
  const char type = replies[0];
  if (type == '+' || type == '-') {
    const std::string_view line = take_reply(replies);
    push_string(lua, line.substr(1, line.size() - 3));
    return wrap_in_table(lua, type == '+' ? "ok" : "err");
  }
  if (type == ',') {
    lua_pushnumber(lua, std::strtod(take_reply(replies).substr(1).data(), nullptr));  // ends at CR
    return wrap_in_table(lua, "double");
  }
  if (type == '$' && replies[1] != '-') return push_string(lua, take_bulk(replies));
  const int64_t number = take_number(replies);
  if (type == ':') return lua_pushnumber(lua, double(number));
  if (type == '_') return lua_pushnil(lua);
  if (number < 0) return lua_pushboolean(lua, 0);
  push_array(lua, type == '*' ? int(number) : 0);
  for (int i = 1; i <= number; ++i) {
    type == '*' ? lua_pushnumber(lua, i) : push_reply(lua, replies);
    type == '~' ? lua_pushboolean(lua, 1) : push_reply(lua, replies);
    lua_rawset(lua, -3);
  }
  if (type != '*') wrap_in_table(lua, type == '~' ? "set" : "map");
}

void pop_reply(lua_State* lua, bool uses_resp3, ReplyWriter& out) {
  ReplyEncoder(lua, uses_resp3, out).encode(/*depth=*/0);
}

void wrap_in_table(lua_State* lua, const char* field) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, field);
}

std::string format_number(double number) {
  std::array<char, 32> text{};
  const std::to_chars_result end =
      std::to_chars(text.begin(), text.end(), number, std::chars_format::general, 17);
  return {text.data(), end.ptr};
}

}  // namespace vordb::redis::lua
