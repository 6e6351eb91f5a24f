#include "core/redis/node_services.h"

#include <utility>

#include "core/redis/job.h"
#include "core/types/redis/script/script.h"

namespace vordb::redis {

namespace {

bool list_topics(const Broker::Topics& topics, std::string_view pattern, NodeCommand& command,
                 Slice& slice) {
  for (auto next = topics.lower_bound(command.next_name); next != topics.end(); ++next) {
    const std::string& name = next->first;
    if (slice.is_spent()) {
      command.next_name = name;
      return false;
    }
    const int64_t steps = command.glob.steps();
    if (command.glob.matches(pattern, name)) ReplyWriter(&command.reply, false).bulk(name);
    slice.charge_item(name);
    slice.charge(command.glob.steps() - steps);
    if (command.reply.size() > kMaxValueBytes || command.glob.is_exhausted()) {
      command.reply =
          encode_error(command.glob.is_exhausted()
                           ? kExpensivePatternError
                           : "ERR the names on one node exceed 8 MB; use a narrower pattern");
      break;
    }
  }
  return true;
}

}  // namespace

NodeCommand::NodeCommand(std::string command) : encoded(std::move(command)) {
  if (std::string_view input = encoded; !take_command(input, &arguments)) arguments = {""};
}

bool NodeServices::advance(NodeCommand& command, Slice& slice) {
  const Arguments args = command.arguments;
  ReplyWriter out(&command.reply, /*is_resp3=*/false);
  const Broker::Topics& channels = broker.topics(SubscriptionKind::kChannel);
  command.delivery.is_dry_run = args[0] == "receivers" && args.size() == 2;
  if (command.delivery.is_dry_run || (args[0] == "publish" && args.size() == 3)) {
    if (!broker.publish(args[1], args.back(), command.delivery, slice)) return false;
    out.integer(int64_t(command.delivery.receivers));
  } else if (args[0] == "numsub") {
    for (size_t& next = command.next_argument; next < args.size(); ++next) {
      if (slice.is_spent()) return false;
      slice.charge_item(args[next]);
      const auto channel = channels.find(args[next]);
      out.integer(channel == channels.end() ? 0 : int64_t(channel->second.size()));
    }
  } else if (args[0] == "channels" && args.size() == 2) {
    return list_topics(channels, args[1], command, slice);
  } else if (args[0] == "patterns") {
    return list_topics(broker.topics(SubscriptionKind::kPattern), "*", command, slice);
  } else if (args[0] == "load" && args.size() == 2) {
    slice.charge(int64_t(args[1].size()));
    scripts.add(sha1_hex(args[1]), args[1]);
  } else if (args[0] == "flush") {
    scripts = {};
  }
  return true;
}

}  // namespace vordb::redis
