// cjson.encode, cjson.decode and cjson.null, with the default settings of Lua CJSON. That library
// is not used, because its time and memory cannot be limited from outside. Unlike it, decode
// accepts only standard JSON in UTF-8. cjson.null is a light userdata.
#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "core/base/json_sax.h"
#include "core/types/redis/script/sandbox.h"

namespace vordb::redis::lua {

namespace {

constexpr size_t kMaxJsonDepth = 1000;

class JsonEncoder {
 public:
  explicit JsonEncoder(lua_State* lua) : lua_(lua) {}

  // Encodes and pops the value at the top of the stack.
  void encode(size_t depth) {
    charge(lua_, 4);
    const int type = lua_type(lua_, -1);
    if (type == LUA_TTABLE) {
      encode_table(depth + 1);
    } else if (type == LUA_TSTRING) {
      append_quoted(check_string(lua_, -1));
    } else if (type == LUA_TNUMBER) {
      if (!std::isfinite(lua_tonumber(lua_, -1))) fail("must not be NaN or Inf");
      append(check_string(lua_, -1));
    } else if (type == LUA_TBOOLEAN) {
      append(lua_toboolean(lua_, -1) ? "true" : "false");
    } else if (type == LUA_TNIL || type == LUA_TLIGHTUSERDATA) {
      append("null");
    } else {
      fail("type not supported");
    }
    lua_pop(lua_, 1);
  }

  std::string out;

 private:
  void fail(const char* reason) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, -1), reason);
  }

  void append(std::string_view text) { append_charged(lua_, out, text); }

  void append_quoted(std::string_view text) {
    constexpr std::string_view kEscaped = "\"\\/\b\f\n\r\t", kLetters = "\"\\/bfnrt";
    charge(lua_, text.size() / 2);
    append("\"");
    size_t copied = 0;
    for (size_t i = 0; i < text.size(); ++i) {
      const char c = text[i];
      if (uint8_t(c) >= 0x20 && c != 0x7f && c != '"' && c != '\\' && c != '/') continue;
      append(text.substr(copied, i - copied));
      copied = i + 1;
      const size_t known = kEscaped.find(c);
      append(known != std::string_view::npos ? std::string{'\\', kLetters[known]}
                                             : "\\u00" + absl::BytesToHexString({&c, 1}));
    }
    append(text.substr(copied));
    append("\"");
  }

  // Returns the highest key if all keys are positive integers, and otherwise 0.
  int array_length() {
    double highest = 0;
    int count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2); lua_pop(lua_, 1), ++count) {
      charge(lua_, 2);
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || std::floor(key) != key) {
        lua_pop(lua_, 2);
        return 0;
      }
      highest = std::max(highest, key);
    }
    // The default thresholds of Lua CJSON's encode_sparse_array.
    if (highest > 10 && highest > 2 * count) fail("excessively sparse array");
    return int(highest);
  }

  void encode_table(size_t depth) {
    if (depth > kMaxJsonDepth || !lua_checkstack(lua_, 4))
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", int(depth));
    if (const int length = array_length()) {
      for (int i = 1; i <= length; ++i) {
        append(i == 1 ? "[" : ",");
        lua_rawgeti(lua_, -1, i);
        encode(depth);
      }
      return append("]");
    }
    append("{");
    lua_pushnil(lua_);
    for (bool is_first = true; lua_next(lua_, -2); is_first = false) {
      if (!is_first) append(",");
      lua_pushvalue(lua_, -2);  // lua_next() needs the key unconverted
      if (!lua_isstring(lua_, -1)) fail("table key must be a number or string");
      append_quoted(check_string(lua_, -1));
      lua_pop(lua_, 1);
      append(":");
      encode(depth);
    }
    append("}");
  }

  lua_State* lua_;
};

// The SAX interface of nlohmann::json. The stack holds the unfinished tables and their keys.
class JsonDecoder {
 public:
  explicit JsonDecoder(lua_State* lua) : lua_(lua) {}

  bool null() {
    lua_pushlightuserdata(lua_, nullptr);
    return store();
  }
  bool boolean(bool value) {
    lua_pushboolean(lua_, value);
    return store();
  }
  bool number_integer(int64_t value) { return number_float(double(value), {}); }
  bool number_unsigned(uint64_t value) { return number_float(double(value), {}); }
  bool number_float(double value, const std::string&) {
    lua_pushnumber(lua_, value);
    return store();
  }
  bool string(const std::string& value) { return key(value) && store(); }
  static bool binary(const nlohmann::json::binary_t&) { return false; }
  bool key(const std::string& name) {
    push_string(lua_, name);
    return true;
  }
  bool start_object(size_t) { return open(/*first_index=*/0); }
  bool start_array(size_t) { return open(/*first_index=*/1); }
  bool end_object() {
    next_indexes_.pop_back();
    return store();
  }
  bool end_array() { return end_object(); }
  bool parse_error(size_t position, const std::string&, const nlohmann::json::exception&) {
    return luaL_error(lua_, "Expected valid JSON in UTF-8 but found invalid token at character %d",
                      int(position));
  }

 private:
  bool open(int first_index) {
    if (next_indexes_.size() == kMaxJsonDepth || !lua_checkstack(lua_, 4))
      luaL_error(lua_, "Found too many nested data structures (%d)", int(kMaxJsonDepth + 1));
    next_indexes_.push_back(first_index);
    lua_newtable(lua_);
    return true;
  }
  // Moves the value at the top of the stack into the innermost unfinished table, if there is one.
  bool store() {
    charge(lua_, 10);
    if (next_indexes_.empty()) return true;
    int& index = next_indexes_.back();
    index == 0 ? lua_rawset(lua_, -3) : lua_rawseti(lua_, -2, index++);
    return true;
  }

  lua_State* lua_;
  std::vector<int> next_indexes_;  // one per unfinished table; 0 for an object
};

int json_encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  JsonEncoder encoder(lua);
  encoder.encode(/*depth=*/0);
  push_string(lua, encoder.out);
  return 1;
}

// Replaces line breaks and tabs outside strings with spaces. On an error, the parser builds a
// message, in which each of them would take eight bytes that are not charged.
std::string replace_line_breaks(std::string_view text) {
  std::string json(text);
  bool is_in_string = false;
  for (size_t i = 0; i < json.size(); ++i) {
    char& c = json[i];
    if (c == '"') is_in_string = !is_in_string;
    if (c == '\\') ++i;
    if (!is_in_string && (c == '\n' || c == '\r' || c == '\t')) c = ' ';
  }
  return json;
}

int json_decode(lua_State* lua) {
  const std::string_view text = check_string(lua, 1);
  charge(lua, text.size());
  // One token can be as long as the text. The parser copies it, and cannot be interrupted in it.
  charge_memory(lua, 3 * text.size());
  reserve_cpu(lua, text.size() / 25);  // allows 40 ns per byte
  JsonDecoder decoder(lua);
  parse_json_events(replace_line_breaks(text), &decoder);
  return 1;
}

}  // namespace

void add_json_functions(lua_State* lua) {
  set_functions(lua, {{"encode", json_encode}, {"decode", json_decode}});
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
}

}  // namespace vordb::redis::lua
