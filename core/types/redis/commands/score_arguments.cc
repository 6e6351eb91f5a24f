#include "core/types/redis/commands/score_arguments.h"

#include <utility>

#include "core/base/big_endian.h"
#include "core/types/redis/commands/key_call.h"

namespace vordb::redis {

namespace {

// `is_upper` selects the exclusive upper bound of a range, rather than its inclusive lower bound.
std::optional<std::string> parse_score_bound(std::string_view text, bool is_upper) {
  const bool is_open = text.starts_with('(');
  const std::optional<Score> score = parse_score(text.substr(is_open ? 1 : 0), /*is_bound=*/true);
  if (!score) return std::nullopt;
  return encode_score({score->ordered_bits + (is_open != is_upper ? 1 : 0)});
}

std::optional<std::string> parse_name_bound(std::string_view text, Score score, bool is_upper) {
  if (text == "-" || text == "+") return std::string(text == "+" ? kSortKeysEnd : "");
  if (!text.starts_with('(') && !text.starts_with('[')) return std::nullopt;
  std::string bound = encode_score(score);
  append_name(bound, text.substr(1));
  if (text.starts_with('(') != is_upper) bound.push_back('\0');
  return bound;
}

std::optional<SubkeyRange> make_range(std::optional<std::string> begin,
                                      std::optional<std::string> end) {
  if (!begin || !end) return std::nullopt;
  return SubkeyRange{*std::move(begin), *std::move(end)};
}

}  // namespace

std::string encode_score(Score score) {
  std::string encoded;
  append_big_endian(encoded, score.ordered_bits);
  return encoded;
}

Score decode_score(std::string_view encoded) {
  return encoded.size() < kScoreBytes ? Score{} : Score{read_big_endian<uint64_t>(encoded)};
}

AddOptions::AddOptions(Arguments arguments) : increments(matches_keyword(arguments[0], "zincrby")) {
  for (; first_pair < arguments.size(); ++first_pair) {
    const std::string_view word = arguments[first_pair];
    bool* const flag = matches_keyword(word, "nx")     ? &nx
                       : matches_keyword(word, "xx")   ? &xx
                       : matches_keyword(word, "gt")   ? &gt
                       : matches_keyword(word, "lt")   ? &lt
                       : matches_keyword(word, "ch")   ? &counts_changes
                       : matches_keyword(word, "incr") ? &increments
                                                       : nullptr;
    if (!flag) break;
    *flag = true;
  }
}

std::string_view AddOptions::error(Arguments arguments) const {
  const size_t count = arguments.size() - first_pair;
  if (count == 0 || count % 2 != 0) return kSyntaxError;
  if (nx && xx) return "ERR XX and NX options at the same time are not compatible";
  if (nx + gt + lt > 1) return "ERR GT, LT, and/or NX options at the same time are not compatible";
  if (increments && count > 2) return "ERR INCR option supports a single increment-element pair";
  for (size_t i = first_pair; i < arguments.size(); i += 2) {
    if (!parse_score(arguments[i])) return kFloatError;
  }
  return {};
}

std::optional<SubkeyRange> parse_score_range(std::string_view min, std::string_view max) {
  return make_range(parse_score_bound(min, /*is_upper=*/false),
                    parse_score_bound(max, /*is_upper=*/true));
}

std::optional<SubkeyRange> parse_name_range(std::string_view min, std::string_view max,
                                            Score lowest, Score highest) {
  return make_range(parse_name_bound(min, lowest, /*is_upper=*/false),
                    parse_name_bound(max, highest, /*is_upper=*/true));
}

}  // namespace vordb::redis
