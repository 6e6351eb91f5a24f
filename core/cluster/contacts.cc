#include "core/cluster/contacts.h"

#include "core/base/host_port.h"

namespace vordb::cluster {

namespace {

// Lifetime of a nonce, in heartbeat intervals. Each nonce is reused for one interval.
constexpr uint64_t kValidBeats = 10;
constexpr size_t kHeardOfMax = 1024;

}  // namespace

Contacts::Contacts(const NodeOptions& options)
    : heartbeat_us_(options.heartbeat_us()), listed_(seed_addresses(options.seed_nodes)) {
  for (const std::string& text : options.initial_members) {
    if (const auto member = parse_initial_member(text)) listed_.insert(member->address);
  }
}

uint64_t Contacts::question(const std::string& address, uint64_t now_us, Random& random) {
  for (auto& [where, asked] : questions_) {
    std::erase_if(asked, [&](const Question& question) {
      return now_us >= question.asked_us + kValidBeats * heartbeat_us_;
    });
  }
  std::erase_if(questions_, [](const auto& at) { return at.second.empty(); });
  std::vector<Question>& asked = questions_[address];
  if (asked.empty() || now_us >= asked.back().asked_us + heartbeat_us_)
    asked.push_back({random.next() | 1, now_us});
  return asked.back().number;
}

std::optional<uint64_t> Contacts::asked_us(const std::string& address, uint64_t question,
                                           uint64_t now_us) const {
  const auto at = questions_.find(address);
  if (at == questions_.end()) return std::nullopt;
  for (const Question& asked : at->second) {
    const bool is_valid = now_us < asked.asked_us + kValidBeats * heartbeat_us_;
    if (asked.number == question && is_valid) return asked.asked_us;
  }
  return std::nullopt;
}

void Contacts::hear_of(const std::string& address) {
  if (heard_of_.size() < kHeardOfMax) heard_of_.insert(address);
}

std::set<std::string> Contacts::hints() const {
  std::set<std::string> both = listed_;
  both.insert(heard_of_.begin(), heard_of_.end());
  return both;
}

}  // namespace vordb::cluster
