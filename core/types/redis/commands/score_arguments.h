// The stored form of scores, and the arguments of commands on sorted sets. The sort key of a member
// is its encoded score, followed by its name (key_layout.h).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "core/crdt/key_state.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/data/number_text.h"

namespace vordb::redis {

std::string encode_score(Score score);
// Decodes the start of a member's value or sort key.
Score decode_score(std::string_view encoded);

// The arguments of ZADD or ZINCRBY: the key, options, and pairs of a score and a member.
struct AddOptions {
  explicit AddOptions(Arguments arguments);
  // Returns the error if the options conflict or a pair is invalid, and otherwise an empty string.
  std::string_view error(Arguments arguments) const;

  size_t first_pair = 2;        // the index of the first score
  bool nx = false, xx = false;  // applies only to absent members, or only to existing ones
  bool gt = false, lt = false;  // an existing score may only rise, or only fall
  bool counts_changes = false;  // CH: the reply includes the members whose score has changed
  bool increments = false;      // INCR
};

// Parses the bounds of ZRANGEBYSCORE, such as "(1" and "+inf", as a range of sort keys.
std::optional<SubkeyRange> parse_score_range(std::string_view min, std::string_view max);
// Parses the bounds of ZRANGEBYLEX, such as "[a" and "+". Returns a range of sort keys if the
// lowest score of the key is `lowest`, and the highest one `highest`. Redis requires them to be
// equal.
std::optional<SubkeyRange> parse_name_range(std::string_view min, std::string_view max,
                                            Score lowest, Score highest);

}  // namespace vordb::redis
