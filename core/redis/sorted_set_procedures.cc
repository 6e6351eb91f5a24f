// ZUNION, ZINTER, ZINTERCARD and ZDIFF. They read their keys one after another, so they are not
// atomic, and compute the result in memory. A set counts as a sorted set whose scores are 1.
#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "core/redis/job.h"

namespace vordb::redis::procedure {

namespace {

constexpr size_t kNodeBytes = 96;  // the memory of a member, besides its name

struct Options {
  std::string_view name;  // of the command
  Arguments keys = {};
  std::vector<Score> weights = {};  // empty: all are 1
  std::string aggregate = "sum";
  bool with_scores = false;
  uint64_t limit = 0;  // of ZINTERCARD; 0: none
};

// Parses the arguments that follow the keys, and returns the error, if any.
std::string_view parse_options(Arguments rest, Options& options) {
  const bool counts = options.name == "zintercard", combines = !counts && options.name != "zdiff";
  for (size_t i = 0; i < rest.size(); ++i) {
    const size_t values = rest.size() - i - 1;
    if (combines && values >= options.keys.size() && matches_keyword(rest[i], "weights")) {
      options.weights.clear();
      while (options.weights.size() < options.keys.size()) {
        const std::optional<Score> weight = parse_score(rest[++i]);
        if (!weight) return "ERR weight value is not a float";
        options.weights.push_back(*weight);
      }
    } else if (combines && values >= 1 && matches_keyword(rest[i], "aggregate")) {
      const std::string& word = options.aggregate = to_lower(rest[++i]);
      if (word != "sum" && word != "min" && word != "max") return kSyntaxError;
    } else if (counts && values >= 1 && matches_keyword(rest[i], "limit")) {
      const int64_t limit = parse_integer(rest[++i]).value_or(-1);
      if (limit < 0) return "ERR LIMIT can't be negative";
      options.limit = uint64_t(limit);
    } else if (!counts && matches_keyword(rest[i], "withscores")) {
      options.with_scores = true;
    } else {
      return kSyntaxError;
    }
  }
  return {};
}

class Combination {
 public:
  Combination(Job& job, const Options& options) : job_(job), options_(options) {}

  const std::string& error() const { return error_; }

  // Adds the members of the key with this index.
  Task add_key(size_t index, bool is_set) {
    const auto take = [&](ClientReply& page, bool) {
      add_page(page.value, index, is_set);
      return error_.empty();
    };
    const ArgumentList all{"zrange", options_.keys[index], "0", "-1", "withscores"};
    if (!is_set) co_return co_await job_.walk(all, take);
    const auto take_members = [&](size_t, ClientReply& page) { return take(page, false); };
    co_await job_.read_pages("smembers", options_.keys[index], take_members);
  }

  Task write() {
    const size_t wanted = options_.name == "zdiff" ? 1 : options_.keys.size();
    std::set<std::pair<Score, std::string>> sorted;
    while (!members_.empty()) {
      auto member = members_.extract(members_.begin());
      job_.slice.charge_item(member.key());
      if (options_.name == "zunion" || member.mapped().keys == wanted)
        sorted.emplace(member.mapped().score, std::move(member.key()));
      if (job_.slice.is_spent()) co_await job_.yield();
    }
    ReplyWriter out = job_.out();
    const bool has_pairs = options_.with_scores && out.is_resp3();
    if (options_.name == "zintercard") {
      const uint64_t limit = options_.limit == 0 ? UINT64_MAX : options_.limit;
      co_return out.integer(int64_t(std::min<uint64_t>(sorted.size(), limit)));
    }
    out.array(sorted.size() * (options_.with_scores && !has_pairs ? 2 : 1));
    for (; !sorted.empty(); sorted.erase(sorted.begin())) {
      const auto& [score, name] = *sorted.begin();
      if (has_pairs) out.array(2);
      out.bulk(name);
      if (options_.with_scores) out.floating(format_score(score));
      job_.slice.charge_item(name);
      if (job_.slice.is_spent()) co_await job_.yield();
    }
  }

 private:
  struct Member {
    Score score;
    size_t keys = 0;  // the number of keys that have it
    size_t last_key = 0;
  };

  void add_page(std::string_view page, size_t index, bool is_set) {
    if (is_error(page)) error_ = page;
    for (take_number(page); error_.empty() && !page.empty();) {
      if (page.starts_with('*')) take_number(page);  // a pair in RESP3
      const std::string_view name = take_bulk(page);
      std::string_view text = is_set ? "1" : page.starts_with('$') ? take_bulk(page) : "";
      if (text.empty()) {
        text = take_reply(page);
        text = text.substr(1, text.size() - 3);
      }
      add_member(name, parse_score(text).value_or(Score{}), index);
    }
    if (error_.empty()) error_ = job_.check_memory(bytes_);
  }

  // As in Redis, a result that is not a number counts as 0.
  void add_member(std::string_view name, Score score, size_t index) {
    if (!options_.weights.empty())
      score = multiply_scores(score, options_.weights[index]).value_or(Score{});
    const auto known = members_.find(name);
    if (known == members_.end()) {
      if (index != 0 && options_.name != "zunion") return;
      members_.emplace(name, Member{score, 1, index});
      bytes_ += name.size() + kNodeBytes;
      return;
    }
    Member& member = known->second;
    // A member whose score has changed meanwhile can be on two pages.
    if (std::exchange(member.last_key, index) == index) return;
    ++member.keys;
    member.score = options_.aggregate == "sum"   ? add_scores(member.score, score).value_or(Score{})
                   : options_.aggregate == "min" ? std::min(member.score, score)
                                                 : std::max(member.score, score);
  }

  Job& job_;
  const Options& options_;
  std::map<std::string, Member, std::less<>> members_;
  size_t bytes_ = 0;
  std::string error_;
};

}  // namespace

Task combine_sorted_sets(Job& job, Arguments args) {
  Options options{find_command(args[0])->name};
  const std::optional<int64_t> count = parse_integer(args[1]);
  if (!count) co_return job.out().error(kIntegerError);
  if (*count < 1)
    co_return job.out().error(
        concat({"ERR at least 1 input key is needed for '", options.name, "' command"}));
  if (uint64_t(*count) > args.size() - 2) co_return job.out().error(kSyntaxError);
  options.keys = args.subspan(2, size_t(*count));
  std::vector<std::pair<size_t, bool>> inputs;  // the index of each key that exists; true for a set
  std::string error;
  const auto make = [&](size_t i) { return job.request({"type", options.keys[i]}); };
  const auto take = [&](size_t i, ClientReply& reply) {
    if (reply.value == "+set\r\n" || reply.value == "+zset\r\n") {
      inputs.emplace_back(i, reply.value == "+set\r\n");
    } else if (reply.value != "+none\r\n") {
      error = is_error(reply.value) ? reply.value : encode_error(kWrongTypeError);
    }
    return error.empty();
  };
  co_await job.send_all(options.keys.size(), make, take);
  if (!error.empty()) co_return job.out().raw(error);
  const std::string_view invalid = parse_options(args.subspan(2 + options.keys.size()), options);
  if (!invalid.empty()) co_return job.out().error(invalid);
  Combination result(job, options);
  for (const auto& [index, is_set] : inputs) {
    co_await result.add_key(index, is_set);
    if (!result.error().empty()) co_return job.out().raw(result.error());
  }
  co_await result.write();
}

}  // namespace vordb::redis::procedure
