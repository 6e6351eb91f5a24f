#include "core/redis/node_services.h"

#include <vector>

#include "core/redis/job.h"
#include "core/types/redis/commands/glob.h"
#include "core/types/redis/script/script.h"

namespace vordb::redis {

namespace {

std::string list_topics(const Broker::Topics& topics, std::string_view pattern) {
  std::vector<std::string_view> names;
  size_t bytes = 0;
  GlobMatcher glob;
  for (const auto& [name, subscribers] : topics) {
    if (!glob.matches(pattern, name)) continue;
    names.push_back(name);
    bytes += name.size() + 16;
    if (bytes > kMaxValueBytes)
      return encode_error("ERR the names on one node exceed 8 MB; use a narrower pattern");
  }
  return glob.is_exhausted() ? encode_error(kExpensivePatternError) : encode_command(names);
}

}  // namespace

std::string NodeServices::execute(std::string_view command) {
  ArgumentList args;
  std::string reply;
  ReplyWriter out(&reply, /*is_resp3=*/false);
  if (!take_command(command, &args)) return reply;
  const Broker::Topics& channels = broker.topics(SubscriptionKind::kChannel);
  if (args[0] == "publish" && args.size() == 3) {
    out.integer(int64_t(broker.publish(args[1], args[2])));
  } else if (args[0] == "numsub") {
    for (const std::string_view name : Arguments(args).subspan(1)) {
      const auto channel = channels.find(name);
      out.integer(channel == channels.end() ? 0 : int64_t(channel->second.size()));
    }
  } else if (args[0] == "channels" && args.size() == 2) {
    reply = list_topics(channels, args[1]);
  } else if (args[0] == "patterns") {
    reply = list_topics(broker.topics(SubscriptionKind::kPattern), "*");
  } else if (args[0] == "load" && args.size() == 2) {
    scripts.add(sha1_hex(args[1]), args[1]);
  } else if (args[0] == "flush") {
    scripts = {};
  }
  return reply;
}

}  // namespace vordb::redis
