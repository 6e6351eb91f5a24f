#include "sim/replay/shrink_edit.h"

#include <algorithm>
#include <utility>

namespace vordb::sim {

namespace {

bool is_one_of(Decision decision, std::span<const Decision> decisions) {
  return std::ranges::contains(decisions, decision);
}

bool is_final_idle(const Draw& drawn) {
  return drawn.decision == Decision::kIdleTime && drawn.value == kMaxIdleUs - 1;
}

// Waits that are measured from the time of their decision.
constexpr Decision kRelativeWaits[] = {Decision::kFaultDelay, Decision::kDuration,
                                       Decision::kRestartWait};

// One call or idle period of a client, from one call decision to the next.
struct CallSpan {
  size_t begin = 0;  // index into the client's call decisions
  size_t end = 0;
  uint64_t first_event = 0;
  uint64_t end_event = UINT64_MAX;  // first event of the next span
  uint64_t at_us = 0;
  bool is_kept = false;
};

std::vector<CallSpan> call_spans_of(const std::vector<Draw>& calls,
                                    const std::set<size_t>& removed) {
  std::vector<CallSpan> spans;
  for (size_t pos = 0; pos < calls.size(); ++pos) {
    if (calls[pos].decision != Decision::kSendRequest) continue;
    if (!spans.empty()) {
      spans.back().end = pos;
      spans.back().end_event = calls[pos].event;
    }
    spans.push_back({pos, calls.size(), calls[pos].event, UINT64_MAX, calls[pos].time_us,
                     calls[pos].value != 0 && !removed.contains(pos)});
  }
  return spans;
}

Draw idle_draw(Draw base, Decision decision, uint64_t bound, uint64_t value) {
  base.decision = decision;
  base.bound = bound;
  base.value = value;
  return base;
}

// Replaces each sequence of removed spans with one idle period that lasts until the next kept span.
std::vector<Draw> kept_calls(const std::vector<Draw>& calls, const std::vector<CallSpan>& spans) {
  std::vector<Draw> kept(calls.begin(), calls.begin() + ptrdiff_t(spans[0].begin));
  for (size_t i = 0; i < spans.size();) {
    const CallSpan& span = spans[i];
    if (span.is_kept) {
      kept.insert(kept.end(), calls.begin() + ptrdiff_t(span.begin),
                  calls.begin() + ptrdiff_t(span.end));
      ++i;
      continue;
    }
    while (i < spans.size() && !spans[i].is_kept) ++i;
    const uint64_t idle_until_us = i == spans.size() ? kMaxIdleUs - 1 : spans[i].at_us;
    const Draw& base = calls[span.begin];
    kept.push_back(idle_draw(base, Decision::kSendRequest, 2, 0));
    kept.push_back(idle_draw(base, Decision::kIsIdleLong, 2, 1));
    kept.push_back(idle_draw(base, Decision::kIdleTime, kMaxIdleUs, idle_until_us));
  }
  return kept;
}

// Removes the decisions that a client and its connection made during removed spans. Disconnect
// delays are kept, because they result from crashes and not from calls.
void drop_draws(std::vector<Draw>& drawn, const std::vector<CallSpan>& spans) {
  std::erase_if(drawn, [&](const Draw& draw) {
    if (draw.decision == Decision::kDisconnectDelay) return false;
    const auto after = std::upper_bound(
        spans.begin(), spans.end(), draw.event,
        [](uint64_t event, const CallSpan& span) { return event < span.first_event; });
    return after != spans.begin() && !std::prev(after)->is_kept;
  });
}

}  // namespace

std::vector<std::string> enabled_fault_settings(const Scenario& scenario) {
  std::vector<std::string> names;
  for (int number = 0; number < kFaultKinds; ++number) {
    const FaultKind kind = FaultKind(number);
    const bool enabled = kind == FaultKind::kTargetedCrash
                             ? scenario.faults.targeted_crash_per_million > 0
                             : scenario.faults.every_ms[size_t(kind)] > 0;
    if (enabled) names.push_back("/faults/" + fault_setting_name(kind));
  }
  if (scenario.faults.max_random_knobs > 0) names.emplace_back("/faults/max_random_knobs");
  if (scenario.faults.fault_points_per_million > 0)
    names.emplace_back("/faults/fault_points_per_million");
  return names;
}

std::vector<DecisionRef> find_decisions(const Script& script, std::span<const Decision> decisions) {
  std::vector<DecisionRef> refs;
  for (const auto& [stream, drawn] : script.streams) {
    for (size_t pos = 0; pos < drawn.size(); ++pos) {
      if (drawn[pos].value != 0 && is_one_of(drawn[pos].decision, decisions) &&
          !is_final_idle(drawn[pos]))
        refs.push_back({stream, pos});
    }
  }
  return refs;
}

void sort_by_time(const Script& script, std::vector<DecisionRef>& refs) {
  const auto number = [&script](const DecisionRef& ref) {
    return script.streams.at(ref.stream)[ref.index].number;
  };
  std::sort(refs.begin(), refs.end(), [&number](const DecisionRef& draw, const DecisionRef& other) {
    return number(draw) < number(other);
  });
}

uint64_t sum_decision_values(const Script& script, std::span<const Decision> decisions) {
  uint64_t sum = 0;
  for (const auto& [stream, drawn] : script.streams) {
    for (const Draw& draw : drawn) {
      if (is_one_of(draw.decision, decisions) && !is_final_idle(draw)) sum += draw.value;
    }
  }
  return sum;
}

uint64_t key_id_of(const Script& script, const DecisionRef& call) {
  const auto stream = script.streams.find({StreamKind::kRequests, call.stream.index});
  if (stream == script.streams.end()) return 0;
  const std::vector<Draw>& calls = stream->second;
  size_t pos = call.index;
  // A pipelined call usually has the same key as the call before it.
  if (call.stream.kind != StreamKind::kRequests) {
    const uint64_t number = script.streams.at(call.stream)[call.index].number;
    pos = size_t(std::partition_point(calls.begin(), calls.end(),
                                      [&](const Draw& draw) { return draw.number < number; }) -
                 calls.begin());
    while (pos > 0 && calls[pos - 1].decision != Decision::kSendRequest) --pos;
  } else {
    ++pos;
  }
  uint64_t bucket = 0, key = 0;
  for (; pos < calls.size() && calls[pos].decision != Decision::kSendRequest; ++pos) {
    if (calls[pos].decision == Decision::kBucket) bucket = calls[pos].value;
    if (calls[pos].decision == Decision::kKey) key = calls[pos].value;
  }
  return bucket << 32 | key;
}

std::shared_ptr<Script> approximate_copy(const Script& script) {
  auto copy = std::make_shared<Script>(script);
  copy->is_complete = false;
  copy->is_approximate = true;
  return copy;
}

std::shared_ptr<Script> with_values(const Script& script, std::span<const DecisionRef> refs,
                                    const std::function<uint64_t(uint64_t)>& transform) {
  std::shared_ptr<Script> copy = approximate_copy(script);
  for (const DecisionRef& ref : refs) {
    uint64_t& value = copy->streams[ref.stream][ref.index].value;
    value = transform(value);
  }
  return copy;
}

std::shared_ptr<Script> without_calls(const Script& script, std::span<const DecisionRef> calls) {
  std::shared_ptr<Script> copy = approximate_copy(script);
  std::map<uint32_t, std::set<size_t>> removed;
  for (const DecisionRef& ref : calls) {
    if (ref.stream.kind == StreamKind::kRequests) {
      removed[ref.stream.index].insert(ref.index);
    } else {
      Draw& sends = copy->streams[ref.stream][ref.index];
      sends.value = 0;
      std::erase_if(copy->streams[{StreamKind::kPipeline, ref.stream.index}],
                    [&sends](const Draw& draw) { return draw.event == sends.event; });
    }
  }
  for (const auto& [client, refs] : removed) {
    std::vector<Draw>& drawn = copy->streams[{StreamKind::kRequests, client}];
    const std::vector<CallSpan> spans = call_spans_of(drawn, refs);
    drawn = kept_calls(drawn, spans);
    for (const StreamKind kind :
         {StreamKind::kClient, StreamKind::kPipeline, StreamKind::kConnection}) {
      const auto stream = copy->streams.find({kind, client});
      if (stream != copy->streams.end()) drop_draws(stream->second, spans);
    }
  }
  return copy;
}

std::shared_ptr<Script> without_redis_calls(const Script& script,
                                            std::span<const DecisionRef> calls) {
  const std::set<DecisionRef> removed(calls.begin(), calls.end());
  std::shared_ptr<Script> edited = approximate_copy(script);
  for (auto& [stream, drawn] : edited->streams) {
    if (stream.kind != StreamKind::kRedis) continue;
    std::vector<Draw> kept;
    bool is_kept = true;
    for (size_t index = 0; index < drawn.size(); ++index) {
      if (drawn[index].decision == Decision::kSendRedisRequest)
        is_kept = drawn[index].value != 0 && !removed.contains({stream, index});
      if (is_kept) kept.push_back(drawn[index]);
    }
    drawn = std::move(kept);
  }
  return edited;
}

std::shared_ptr<Script> without_time(const Script& script, uint64_t begin_us, uint64_t end_us) {
  std::shared_ptr<Script> copy = approximate_copy(script);
  const uint64_t removed_us = end_us - begin_us;
  for (auto& [stream, drawn] : copy->streams) {
    for (Draw& draw : drawn) {
      const bool idles = draw.decision == Decision::kIdleTime && draw.value >= end_us;
      const bool waits = is_one_of(draw.decision, kRelativeWaits) && draw.time_us <= begin_us &&
                         draw.time_us + draw.value >= end_us;
      if ((idles || waits) && !is_final_idle(draw)) draw.value -= removed_us;
      draw.time_us =
          draw.time_us >= end_us ? draw.time_us - removed_us : std::min(draw.time_us, begin_us);
    }
  }
  return copy;
}

std::shared_ptr<Script> with_machines(const Script& script, uint32_t old_count,
                                      uint32_t new_count) {
  std::shared_ptr<Script> copy = approximate_copy(script);
  std::map<Stream, std::vector<Draw>> streams;
  for (auto& [stream, drawn] : copy->streams) {
    Stream moved = stream;
    if (stream.kind == StreamKind::kLink || stream.kind == StreamKind::kArrival) {
      const uint32_t from = stream.index / old_count;
      const uint32_t to = stream.index % old_count;
      if (from >= new_count || to >= new_count) continue;
      moved.index = from * new_count + to;
    }
    streams[moved] = std::move(drawn);
  }
  copy->streams = std::move(streams);
  return copy;
}

std::shared_ptr<Script> without_bucket(const Script& script, uint32_t bucket) {
  std::shared_ptr<Script> copy = approximate_copy(script);
  for (auto& [stream, drawn] : copy->streams) {
    for (Draw& draw : drawn) {
      if (draw.decision != Decision::kBucket) continue;
      if (draw.value > bucket) --draw.value;
    }
  }
  return copy;
}

}  // namespace vordb::sim
