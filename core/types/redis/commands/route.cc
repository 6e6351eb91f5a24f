#include "core/types/redis/commands/route.h"

#include "core/types/redis/data/number_text.h"

namespace vordb::redis {

std::string encode_resume(const Route& route) {
  std::string encoded;
  ReplyWriter out(&encoded, /*is_resp3=*/false);
  out.array(9);
  out.bulk(kResumeCommand);
  out.bulk(route.range.begin);
  out.bulk(route.range.end);
  for (const uint64_t number : {uint64_t{route.is_reverse}, route.skip, route.take,
                                uint64_t{route.turns_around}, route.visited, route.matched})
    out.bulk(std::to_string(int64_t(number)));
  return encoded;
}

std::optional<Route> parse_resume(Arguments command) {
  if (command.size() != 9) return std::nullopt;
  const auto number = [&](size_t i) { return uint64_t(parse_integer(command[i]).value_or(0)); };
  return Route{.range = {std::string(command[1]), std::string(command[2])},
               .is_reverse = number(3) != 0,
               .skip = number(4),
               .take = number(5),
               .turns_around = number(6) != 0,
               .visited = number(7),
               .matched = number(8)};
}

}  // namespace vordb::redis
