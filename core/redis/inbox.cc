#include "core/redis/inbox.h"

#include <algorithm>
#include <utility>

namespace vordb::redis {

namespace {

// Publishers pause at either of the first two limits. The third one is for those that do not.
constexpr size_t kBusyPublications = 256;
constexpr uint64_t kBusyBytes = 8 << 20;
constexpr uint64_t kMaxPublicationBytes = 256 << 20;
// The sender repeats a query that is dropped.
constexpr size_t kMaxNewQueries = 256;
constexpr size_t kMaxLongQueries = 8;

}  // namespace

void Inbox::add(const Broadcast& message, uint64_t now_us) {
  if (message.query != 0) {
    const auto is_same = [&](const Query& query) {
      return query.sender.from == message.from && query.sender.query == message.query;
    };
    if (new_queries_.size() < kMaxNewQueries && std::ranges::none_of(new_queries_, is_same) &&
        std::ranges::none_of(long_queries_, is_same))
      new_queries_.emplace_back(message);
    return;
  }
  if (message.follows_loss)
    lost_us_ = std::max(lost_us_.value_or(0), now_us - std::min(now_us, message.previous_age_us));
  if (message.command.empty()) return;
  if (publication_bytes_ > kMaxPublicationBytes) {
    lost_us_ = now_us;
    return;
  }
  publications_.emplace_back(message.command);
  publication_bytes_ += sizeof(NodeCommand) + message.command.size();
}

bool Inbox::advance(NodeServices& services, std::vector<Envelope>* responses) {
  if (lost_us_) services.broker.record_loss(*std::exchange(lost_us_, std::nullopt));
  for (Slice slice; !publications_.empty() && !slice.is_spent(); publications_.pop_front()) {
    if (!services.advance(publications_.front(), slice)) break;
    publication_bytes_ -= sizeof(NodeCommand) + publications_.front().encoded.size();
  }
  for (std::list<Query>* queries : {&long_queries_, &new_queries_}) {
    if (queries->empty()) continue;
    std::list<Query> first;
    first.splice(first.end(), *queries, queries->begin());
    Query& query = first.front();
    if (Slice slice; services.advance(query.command, slice)) {
      responses->push_back(make_reply(query.sender, std::move(query.command.reply)));
    } else if (long_queries_.size() < kMaxLongQueries) {
      long_queries_.splice(long_queries_.end(), first);
    }
  }
  Slice slice;
  return services.broker.collect_garbage(slice) || !publications_.empty() ||
         !new_queries_.empty() || !long_queries_.empty();
}

std::optional<Envelope> Inbox::take_load_change() {
  const bool is_busy = publications_.size() > kBusyPublications || publication_bytes_ > kBusyBytes;
  if (std::exchange(is_busy_, is_busy) == is_busy) return std::nullopt;
  return Envelope{{ActorKind::kCoordinator, 0, {}}, BroadcastReply{.is_busy = is_busy}};
}

}  // namespace vordb::redis
