#include "core/types/redis/script/script.h"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdlib>
#include <ctime>
#include <lua5.1/lua.hpp>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "core/types/redis/commands/text.h"
#include "core/wire/sanitized_test.h"

namespace vordb::redis::script_test {

namespace {

struct CpuClock final : Clock {
  uint64_t wall_ms() override { return 0; }
  uint64_t monotonic_us() override { return 0; }
  // Measuring is slow, so it is done at most once per millisecond.
  uint64_t cpu_us() override {
    const auto now = std::chrono::steady_clock::now();
    if (is_running && now > next) {
      next = now + std::chrono::milliseconds(1);
      last_us = uint64_t(std::clock());
    }
    return last_us;
  }

  bool is_running = false;
  std::chrono::steady_clock::time_point next;
  uint64_t last_us = 0;
};

// Returns the reply in RESP2, or the error if the script was aborted. Commands return their
// arguments.
std::string evaluate(std::string_view source, bool limits_cpu = false, uint64_t spent_us = 0) {
  CpuClock clock;
  clock.is_running = limits_cpu;
  ScriptBudget budget(clock, {.cpu_us = spent_us});
  std::string reply;
  ReplyWriter out(&reply, /*is_resp3=*/false);
  const auto echo = [](Arguments command, bool, ReplyWriter& result) {
    result.raw(encode_command(command));
  };
  run_script({source}, echo, budget, out);
  return budget.is_aborted() ? budget.error() : reply;
}

// Runs the script in an unmodified Lua state. It must return a string.
std::string evaluate_with_library(const std::string& source) {
  lua_State* const lua = luaL_newstate();
  luaL_openlibs(lua);
  std::string reply;
  const bool has_failed = luaL_dostring(lua, source.c_str());
  if (!has_failed) ReplyWriter(&reply, false).bulk({lua_tostring(lua, -1), lua_objlen(lua, -1)});
  lua_close(lua);
  return reply;
}

std::string random_text(std::mt19937& random, const std::vector<std::string_view>& parts,
                        size_t max_parts) {
  std::string text;
  for (size_t left = random() % (max_parts + 1); left > 0; --left)
    text += parts[random() % parts.size()];
  return text;
}

}  // namespace

TEST_CASE("script: an abort names its limit, and cannot be caught") {
  const std::pair<const char*, const char*> cases[] = {
      {"while true do end", "instructions"},
      {"while true do pcall(function() while true do end end) end", "instructions"},
      {"local function f() while true do end end xpcall(f, f)", "instructions"},
      {"xpcall(error, function() while true do end end) return 1", "instructions"},
      {"return ('a'):rep(3000):find('.-.-.-.-b')", "instructions"},
      {"table.insert({}, -2^31 + 1, 1)", "instructions"},
      {"local t = {} for i = 1, 40 do t = {t, t} end return cjson.encode(t)", "instructions"},
      {"local s = 'x' while true do pcall(function() s = s .. s end) end", "memory"},
      {"return ('x'):rep(2^31 - 1)", "memory"},
      {"return ('x'):rep(1e5):gsub('x', ('y'):rep(1e4))", "instructions"},
      {"local s = ('y'):rep(1e6) return ('x'):rep(1e3):gsub('x', {x = s})", "memory"},
      {"local t = {} for i = 1, 1e6 do t[i + 0.5] = 1 end", "keys in a table"},
      {"local t = {} for k = 0, 32768 do t[2^52 + k * 65535] = 1 end", "keys in a table"},
      {"local s, t = ('0'):rep(1e6), {} for i = 1, 30 do t[i] = s end math.max(unpack(t))",
       "next step"},
      {"local t = {} for i = 1, 7000 do t[i] = 1 end return ('%d'):format(unpack(t))", "next step"},
      {"local t = {} for i = 1, 1e3 do t[i] = '' end table.concat(t, ('x'):rep(1e6))", "memory"},
      {"local t = {} t[1] = t return t", "nested tables"},
      {"local s = ('x'):rep(1e6) local t = {} for i = 1, 99 do t[i] = s end return t", "14 MiB"}};
  for (const auto& each : cases) {
    const char *const source = each.first, *const limit = each.second;
    const std::string error = evaluate(source);
    CHECK_MESSAGE((error.starts_with("ERR the script exceeded") && error.contains(limit)),
                  std::string(source), ": ", error.substr(0, 200));
  }
}

TEST_CASE("script: slow instructions end at the CPU time limit") {
  for (const char* source :
       {"local a, b = ('x'):rep(8e6), ('x'):rep(8e6) .. 'y' while a < b do end",
        "local a = ('x'):rep(4e6) while true do local b = a .. a end",
        "local s = ('x'):rep(4e6) local t = {} for i = 1, 1e5 do t[i] = s end table.sort(t)",
        "local s = ('1'):rep(4e6) while s + 0 > 0 do end"}) {
    CHECK_MESSAGE(evaluate(source, /*limits_cpu=*/true).contains("CPU time"), std::string(source));
  }
}

TEST_CASE("script: a step that cannot be interrupted starts only if its worst case fits") {
  for (const char* source : {"local t = {} for i = 1, 9000 do t[i + 0.5] = 1 end return 'done'",
                             "local s = ('x'):rep(12e6) return s < s or 'done'"}) {
    CHECK(evaluate(source).contains("done"));
    CHECK(evaluate(source, /*limits_cpu=*/false, /*spent_us=*/150'000).contains("next step"));
  }
}

TEST_CASE("script: the replaced library functions return the results of the originals") {
  for (const char* source :
       {"return table.concat({1, 'b', 2.5}, ', ')", "return table.concat({})",
        "return table.concat({1, 2, 3, 4}, '-', 2, 3)", "return ('%5.1f %q'):format(2, 'a')"})
    CHECK(evaluate(source) == evaluate_with_library(source));
  CHECK(evaluate(R"(return cjson.decode('[\n"\\"",\t1]')[2])") == ":1\r\n");
  CHECK(evaluate(R"(return cjson.encode('a"\1/b'))") == "$14\r\n\"a\\\"\\u0001\\/b\"\r\n");
}

TEST_CASE("script: opening a library again does not restore its unsafe functions") {
  for (const char* name : {"bit", "math", "table"}) {
    CHECK(evaluate(concat({"local name, before = '", name,
                           "', {} local first = _G[name] for k, f in pairs(first) do before[k] = f "
                           "end _G[name] = nil local second = _G[name] for k, f in pairs(first) do "
                           "if before[k] ~= f or not second[k] then return k end end return 1"})) ==
          ":1\r\n");
  }
}

TEST_CASE("script: the order of keys that are tables does not depend on the arena's address") {
  const char* const source =
      "local t, order = {}, {} for i = 1, 100 do t[{}] = i end "
      "for _, i in pairs(t) do order[#order + 1] = i end return order";
  std::string on_other_thread;
  std::thread([&] { on_other_thread = evaluate(source); }).join();
  CHECK(evaluate(source) == on_other_thread);
}

TEST_CASE("script: random numbers use seeds and bounds beyond 32 bits") {
  const auto draw = [](const char* seed) {
    return evaluate(concat({"math.randomseed(", seed, ") return math.random(1000000)"}));
  };
  CHECK(draw("1798236697895") == draw("1798236697895"));
  CHECK(draw("1798236697895") != draw("1798236697896"));
  CHECK(draw("1.7e18") != draw("1.8e18"));
  CHECK(evaluate("return math.random(2^40, 2^40)") == ":1099511627776\r\n");
}

TEST_CASE("script: redis.set_repl() checks its flags") {
  CHECK(evaluate("redis.set_repl(redis.REPL_NONE) return redis.REPL_ALL") == ":3\r\n");
  CHECK(evaluate("redis.set_repl(4)").contains("Invalid replication flags"));
}

TEST_CASE("script: calls that crash the Lua libraries fail or return a result") {
  const std::pair<const char*, const char*> cases[] = {
      {"return unpack({}, 0, 2^31 - 1)", "too many results"},
      {"return unpack({}, -2^31, 2^31 - 1)", "too many results"},
      {"return ('a'):rep(300000):find(('a?'):rep(300000))", "more than 10,000 items"},
      {"for i = 1, 1000 do (''):rep(2^31 - 1) end return 'done'", "done"},
      {"return bit.tohex(65535, -2^31)", "0000FFFF"},
      {"return cjson.decode(('['):rep(1e6))", "too many nested"},
      {"return cjson.decode('1' .. (' '):rep(7e6))", "250 ms"},
      {"local function f() return 1 + f() end return f()", "stack overflow"},
      {"local function f(s) return (s:gsub('.', f)) end return f('a')", "stack overflow"},
      {"error({})", "unknown error"},
      {"\x1bLuaQ", "precompiled code"},
      {"return tostring(pcall)", "function: 0x0000"},
      {"return tostring(tostring({}) == tostring({}))", "false"},
      {"return string.dump(function() end)", "attempt to call"}};
  for (const auto& each : cases)
    CHECK_MESSAGE(evaluate(each.first).contains(each.second), std::string(each.first));
  for (const char* name : {"load", "loadstring", "dofile", "io", "os", "debug", "require", "print",
                           "coroutine", "collectgarbage", "getfenv", "newproxy"})
    CHECK(evaluate(concat({"return ", name})).contains("nonexistent global variable"));
}

TEST_CASE("script: the pattern functions agree with those of the Lua library") {
  const std::vector<std::string_view> pattern_parts = {
      "a",    "b",    ".",  "%a",     "%d",    "%S",   "*",     "+",    "-",  "?",
      "(a*)", "(.-)", "()", "(%w)",   "[a-c]", "[^a]", "[]%d]", "[a-]", "%1", "%b()",
      "^",    "$",    "%.", "%f[%w]", "(b?",   ")",    "%",     "[",    "%z", "%f[^a]"};
  const std::vector<std::string_view> text_parts = {"a", "a", "b", "1", " ", "(", ")", ".", "\\0"};
  const char* const calls[] = {"s:find(p)",
                               "s:find(p, -3)",
                               "s:find(p, 2, true)",
                               "s:match(p, 3)",
                               "s:gsub(p, '<%0%1%%>')",
                               "s:gsub(p, {a = 1, b = false}, 2)",
                               "s:gsub(p, function(x, y) return y end)",
                               "join(s:gmatch(p))"};
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): reproducible
  int matches = 0;
  for (int round = 0; round < (kSanitized ? 2000 : 20'000); ++round) {
    const std::string source = concat(
        {"local function join(f) local r = '' for x in f do r = r .. x .. ',' end return r end ",
         "local s, p = '", random_text(random, text_parts, 8), "', '",
         random_text(random, pattern_parts, 4), "' return table.concat({",
         calls[random() % std::size(calls)], "}, '|')"});
    const std::string expected = evaluate_with_library(source), actual = evaluate(source);
    // The library reports a malformed pattern only if it gets to the malformed part.
    const bool is_malformed = actual.contains("pattern") || actual.contains("capture");
    if (is_error(actual) && (is_malformed || expected.empty())) continue;
    REQUIRE_MESSAGE(actual == expected, source);
    matches += expected.contains("|");
  }
  CHECK(matches > 500);
}

TEST_CASE("script: random library calls end with exactly one reply or an abort") {
  const std::vector<std::string_view> functions = {
      "string.rep",   "string.sub",  "string.byte",   "string.char",    "string.format",
      "string.find",  "string.gsub", "string.match",  "table.insert",   "table.remove",
      "table.concat", "table.sort",  "table.foreach", "table.foreachi", "table.maxn",
      "unpack",       "select",      "tonumber",      "tostring",       "next",
      "pcall",        "xpcall",      "error",         "setmetatable",   "rawset",
      "math.random",  "math.ldexp",  "bit.tohex",     "bit.rol",        "cjson.encode",
      "cjson.decode", "redis.call",  "redis.pcall",   "redis.sha1hex",  "redis.error_reply",
      "redis.setresp"};
  const std::vector<std::string_view> values = {
      "0",     "1",      "3",         "-1",       "2^31-1",     "2^31",
      "-2^31", "2^63",   "0/0",       "1/0",      "nil",        "true",
      "''",    "'%s%q'", "'%99.99f'", "'(.-)%1'", "'[{}]'",     "'\\0'",
      "long",  "t",      "{1, 'a'}",  "_G",       "{map = t}",  "{err = long}",
      "x",     "x",      "error",     "pcall",    "cjson.null", "{__index = t, __lt = error}"};
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): reproducible
  const char* const rounds = std::getenv("VORDB_SCRIPTS");
  for (int round = 0; round < (rounds ? std::stoi(rounds) : 1500); ++round) {
    std::string source = "local long, t, x, _ = ('a'):rep(999), {3, 1} t[3] = t ";
    for (int statement = 0; statement < 6; ++statement) {
      source += concat({"_, x = pcall(", functions[random() % functions.size()]});
      for (size_t left = 1 + random() % 4; left > 0; --left)
        source += concat({", ", values[random() % values.size()]});
      source += ") ";
    }
    source += concat({"return ", values[random() % values.size()]});
    const std::string reply = evaluate(source, /*limits_cpu=*/true);
    if (reply.starts_with("ERR the script exceeded")) continue;
    std::string_view rest = reply;
    REQUIRE_MESSAGE((!take_reply(rest).empty() && rest.empty() && reply.ends_with("\r\n")), source);
  }
}

}  // namespace vordb::redis::script_test
