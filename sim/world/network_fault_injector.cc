#include "sim/world/network_fault_injector.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace vordb::sim {

namespace {

// The share of cuts that hold messages instead of dropping them.
constexpr uint32_t kHeldPerMillion = 300'000;
constexpr uint32_t kMaxChance = 300'000;  // loss, duplication or reordering, per million
constexpr uint32_t kMaxResetChance = 30'000;

uint32_t cause_of(FaultKind kind) { return uint32_t(kind) - uint32_t(FaultKind::kLoss); }

void shuffle(std::vector<uint32_t>& machines, const ChoiceStream& choices) {
  for (size_t left = machines.size(); left > 1; --left)
    std::swap(machines[left - 1], machines[size_t(choices.below(Decision::kMachineOrder, left))]);
}

std::string names(const std::vector<uint32_t>& machines) {
  std::string text;
  for (const uint32_t machine : machines) text += " n" + std::to_string(machine);
  return text;
}

uint32_t& rate_of(FaultKind kind, LinkFaultRates& rates) {
  switch (kind) {
    case FaultKind::kLoss:
      return rates.loss;
    case FaultKind::kDuplication:
      return rates.duplication;
    case FaultKind::kReordering:
      return rates.reordering;
    case FaultKind::kDelay:
      return rates.max_delay_us;
    default:
      return rates.reset;
  }
}

}  // namespace

void NetworkFaultInjector::cut_both_directions(const Cut& cut, uint32_t one, uint32_t other) {
  links_.cut(cut.cause, one, other, cut.held_until_us);
  links_.cut(cut.cause, other, one, cut.held_until_us);
}

void NetworkFaultInjector::cut_all_but_neighbors(const Cut& cut,
                                                 const std::vector<uint32_t>& ring) {
  for (size_t i = 0; i < ring.size(); ++i) {
    for (size_t j = i + 2; j < ring.size(); ++j) {
      const bool closes_ring = i == 0 && j == ring.size() - 1;
      if (!closes_ring) cut_both_directions(cut, ring[i], ring[j]);
    }
  }
}

void NetworkFaultInjector::cut_between_groups(const Cut& cut, const std::vector<uint32_t>& first,
                                              const std::vector<uint32_t>& second) {
  for (const uint32_t one : first) {
    for (const uint32_t other : second) cut_both_directions(cut, one, other);
  }
}

std::vector<uint32_t> NetworkFaultInjector::isolate_site(const Cut& cut, uint32_t site) {
  std::vector<uint32_t> inside, outside;
  for (uint32_t machine = 0; machine < links_.machine_count(); ++machine)
    (links_.site_of(machine) == site ? inside : outside).push_back(machine);
  cut_between_groups(cut, inside, outside);
  return inside;
}

std::string NetworkFaultInjector::degrade_links(FaultKind kind,
                                                const std::vector<uint32_t>& machines) {
  const uint32_t highest = kind == FaultKind::kDelay   ? kMaxSlowLinkUs
                           : kind == FaultKind::kReset ? kMaxResetChance
                                                       : kMaxChance;
  const ChoiceStream choices = choice_stream(kind);
  const uint32_t rate = 1 + uint32_t(choices.below(Decision::kRate, highest));
  const bool everywhere = choices.chance(Decision::kAffectAllLinks, 500'000);
  const uint32_t center = machines[0];
  for (uint32_t from = 0; from < links_.machine_count(); ++from) {
    for (uint32_t to = 0; to < links_.machine_count(); ++to) {
      if (!everywhere && from != center && to != center) continue;
      rate_of(kind, links_.fault_rates(from, to)) = rate;
    }
  }
  return (everywhere ? std::string("all links") : "links of n" + std::to_string(center)) + ", " +
         std::to_string(rate) + (kind == FaultKind::kDelay ? " us at most" : " per million");
}

std::string NetworkFaultInjector::begin(FaultKind kind, std::vector<uint32_t> machines,
                                        uint64_t until_us) {
  if (machines.size() < 2) return "";
  const ChoiceStream choices = choice_stream(kind);
  shuffle(machines, choices);
  Cut cut{cause_of(kind), 0};
  const bool cuts = !is_link_degradation(kind) && kind != FaultKind::kClog;
  if (cuts && choices.chance(Decision::kHoldMessages, kHeldPerMillion))
    cut.held_until_us = until_us;
  const std::string held = cut.held_until_us != 0 ? " (messages are held)" : "";
  const auto draw_position = [&](size_t min) {
    return size_t(choices.between(Decision::kCutPosition, min, machines.size() - 1));
  };
  const auto split = [&](size_t begin, size_t at) {
    const auto middle = machines.begin() + std::ptrdiff_t(at);
    return std::pair(std::vector(machines.begin() + std::ptrdiff_t(begin), middle),
                     std::vector(middle, machines.end()));
  };
  switch (kind) {
    case FaultKind::kLoss:
    case FaultKind::kDuplication:
    case FaultKind::kReordering:
    case FaultKind::kDelay:
    case FaultKind::kReset:
      return degrade_links(kind, machines);
    case FaultKind::kSplit: {
      const auto [first, second] = split(0, draw_position(1));
      cut_between_groups(cut, first, second);
      return "separates" + names(first) + " from" + names(second) + held;
    }
    case FaultKind::kIsolate: {
      for (uint32_t other = 0; other < links_.machine_count(); ++other)
        cut_both_directions(cut, machines[0], other);
      return "n" + std::to_string(machines[0]) + held;
    }
    case FaultKind::kIsolateSite:
      return "separates" + names(isolate_site(cut, links_.site_of(machines[0]))) +
             " from the other sites" + held;
    case FaultKind::kOneWay: {
      const size_t receivers = draw_position(1);
      for (size_t i = 1; i <= receivers; ++i)
        links_.cut(cut.cause, machines[0], machines[i], cut.held_until_us);
      return "n" + std::to_string(machines[0]) + " cannot send to" +
             names(split(1, receivers + 1).first) + held;
    }
    case FaultKind::kBridge: {
      if (machines.size() < 3) return "";
      const auto [first, second] = split(1, draw_position(2));
      cut_between_groups(cut, first, second);
      return "n" + std::to_string(machines[0]) + " bridges" + names(first) + " and" +
             names(second) + held;
    }
    case FaultKind::kRing: {
      if (machines.size() < 4) return "";
      cut_all_but_neighbors(cut, machines);
      return "ring order" + names(machines) + held;
    }
    case FaultKind::kClog: {
      const bool out = choices.chance(Decision::kClogOutbound, 700'000);
      const bool in = !out || choices.chance(Decision::kClogInbound, 500'000);
      for (uint32_t other = 0; other < links_.machine_count(); ++other) {
        if (other == machines[0]) continue;
        if (out) links_.clog(machines[0], other, until_us);
        if (in) links_.clog(other, machines[0], until_us);
      }
      return "n" + std::to_string(machines[0]) + (out && in ? "" : out ? " outbound" : " inbound");
    }
    default:
      return "";
  }
}

std::string NetworkFaultInjector::cut_off(FaultKind kind, const std::vector<uint32_t>& machines) {
  std::vector<uint32_t> others;
  for (uint32_t machine = 0; machine < links_.machine_count(); ++machine) {
    if (!std::ranges::contains(machines, machine)) others.push_back(machine);
  }
  cut_between_groups({cause_of(kind), 0}, machines, others);
  return "separates" + names(machines) + " from all others";
}

void NetworkFaultInjector::end(FaultKind kind) {
  links_.heal(cause_of(kind));
  if (!is_link_degradation(kind)) return;
  for (uint32_t from = 0; from < links_.machine_count(); ++from) {
    for (uint32_t to = 0; to < links_.machine_count(); ++to) {
      rate_of(kind, links_.fault_rates(from, to)) = 0;
    }
  }
}

}  // namespace vordb::sim
