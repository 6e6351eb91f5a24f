#include "sim/random/chooser.h"

#include <xxhash.h>

#include <algorithm>
#include <cstring>

#include "core/base/assert.h"
#include "core/base/split_mix.h"

namespace vordb::sim {

namespace {

// The search window in a loose script; more than the draws of any one client call.
constexpr size_t kLookAhead = 64;
// A draw still matches a scripted decision that was due this much earlier.
constexpr uint64_t kMaxLateUs = 100;
// A scripted fault may be applied this much before its recorded time.
constexpr uint64_t kMaxEarlyUs = 1000;

// Streams that are shared by the messages, writes or turns of many operations. Removing an
// operation leaves gaps in them, so their decisions are matched by time. Other streams are matched
// by order.
bool is_matched_by_time(StreamKind kind) {
  switch (kind) {
    case StreamKind::kShard:
    case StreamKind::kRandom:
    case StreamKind::kDisk:
    case StreamKind::kLink:
    case StreamKind::kArrival:
    case StreamKind::kConnection:
    case StreamKind::kCrashPoint:
    case StreamKind::kFaultPoint:
      return true;
    default:
      return false;
  }
}

uint64_t rotate_left(uint64_t word, int by) { return (word << by) | (word >> (64 - by)); }

// The salt is the name of the stream kind. Renamed kinds keep their first name, because a different
// salt would change the run of every seed.
const char* seed_salt(StreamKind kind) {
  switch (kind) {
    case StreamKind::kRequests:
      return "calls";
    case StreamKind::kPipeline:
      return "behind";
    case StreamKind::kInjection:
      return "strike";
    case StreamKind::kCrashPoint:
      return "moment";
    case StreamKind::kFaultPointSetup:
      return "sites";
    case StreamKind::kFaultPoint:
      return "site";
    default:
      return to_string(kind);
  }
}

uint64_t seed_of(uint64_t seed, Stream stream) {
  if (stream.kind == StreamKind::kUnnamed) return seed + stream.index;
  const char* salt = seed_salt(stream.kind);
  const uint64_t of_kind = XXH3_64bits_withSeed(salt, std::strlen(salt), seed);
  const uint64_t index = stream.index;
  return XXH3_64bits_withSeed(&index, sizeof index, of_kind);
}

// The high half of a 128-bit product: uniform enough for bounds far below 2^64, and the same on
// every compiler.
uint64_t scaled(uint64_t bits, uint64_t bound) {
  if (bound == 0) return bits;
  return uint64_t((static_cast<unsigned __int128>(bits) * bound) >> 64);
}

std::string describe_draw(const Draw& drawn) {
  const std::string name = to_string(drawn.decision);
  return drawn.bound == 0 ? name : name + " in [0, " + std::to_string(drawn.bound) + ")";
}

}  // namespace

Generator::Generator(uint64_t seed) {
  for (uint64_t& word : state_) word = split_mix(seed);
}

// xoshiro256** (Blackman and Vigna, "Scrambled linear pseudorandom number generators", 2021).
uint64_t Generator::next() {
  const uint64_t result = rotate_left(state_[1] * 5, 7) * 9;
  const uint64_t shifted = state_[1] << 17;
  state_[2] ^= state_[0];
  state_[3] ^= state_[1];
  state_[1] ^= state_[2];
  state_[0] ^= state_[3];
  state_[2] ^= shifted;
  state_[3] = rotate_left(state_[3], 45);
  return result;
}

std::string text_of(const Divergence& divergence) {
  const Draw& actual = divergence.actual;
  const std::string where =
      "decision " +
      std::to_string(divergence.recorded ? divergence.recorded->number : actual.number) + " (" +
      text_of(actual.stream) + ", event " + std::to_string(actual.event) + "): ";
  if (!divergence.recorded)
    return where + "the recording has no more decisions in this stream, but the run drew " +
           describe_draw(actual);
  return where + "the recording has " + describe_draw(*divergence.recorded) +
         ", but the run drew " + describe_draw(actual);
}

Chooser::Chooser(uint64_t seed) : seed_(seed) {}

void Chooser::init_stream(Stream stream, StreamState& state) const {
  state.generator = Generator(seed_of(seed_, stream));
  state.script = nullptr;
  state.script_position = 0;
  if (script_ == nullptr) return;
  static const std::vector<Draw> kNone;
  const auto found = script_->streams.find(stream);
  if (found != script_->streams.end()) {
    state.script = &found->second;
  } else if (script_->is_complete || script_->is_approximate) {
    state.script = &kNone;
  }
}

void Chooser::grow(Stream stream) {
  std::vector<StreamState>& states = streams_[size_t(stream.kind)];
  for (uint32_t index = uint32_t(states.size()); index <= stream.index; ++index) {
    states.push_back({Generator(0)});
    init_stream({stream.kind, index}, states.back());
  }
}

Chooser::StreamState& Chooser::state_of(Stream stream) {
  std::vector<StreamState>& states = streams_[size_t(stream.kind)];
  if (stream.index >= states.size()) grow(stream);
  return states[stream.index];
}

void Chooser::replay_script(std::shared_ptr<const Script> script) {
  script_ = std::move(script);
  divergence_.reset();
  for (size_t kind = 0; kind < kStreamKinds; ++kind) {
    for (uint32_t index = 0; index < streams_[kind].size(); ++index)
      init_stream({StreamKind(kind), index}, streams_[kind][index]);
  }
}

void Chooser::reseed(uint64_t seed, std::shared_ptr<const Script> prefix) {
  seed_ = seed;
  replay_script(std::move(prefix));
}

uint64_t Chooser::unused_decisions() const {
  if (script_ == nullptr) return 0;
  uint64_t left = 0;
  for (const auto& [stream, drawn] : script_->streams) {
    const std::vector<StreamState>& states = streams_[size_t(stream.kind)];
    left +=
        drawn.size() - (stream.index < states.size() ? states[stream.index].script_position : 0);
  }
  return left;
}

void Chooser::look_ahead(StreamState& state, Draw& drawn) {
  const std::vector<Draw>& script = *state.script;
  const bool timed = is_matched_by_time(drawn.stream.kind);
  // A fault applies to the first message, disk operation or crash point once it is due.
  const auto is_due = [&](const Draw& one) {
    return one.time_us < drawn.time_us + kMaxEarlyUs && one.value != 0 &&
           std::ranges::contains(kFaultDecisions, one.decision);
  };
  while (timed && state.script_position < script.size() &&
         script[state.script_position].time_us + kMaxLateUs < drawn.time_us &&
         !is_due(script[state.script_position]))
    ++state.script_position;
  const size_t end = std::min(script.size(), state.script_position + kLookAhead);
  size_t found = end;
  for (size_t at = state.script_position; at < end; ++at) {
    // A Redis client decides every few milliseconds whether to send, and must not do so early.
    if ((timed || drawn.decision == Decision::kSendRedisRequest) &&
        script[at].time_us > drawn.time_us + kMaxEarlyUs)
      break;
    if (script[at].decision != drawn.decision) continue;
    if (timed && script[at].time_us > drawn.time_us && !is_due(script[at])) continue;
    const bool exact = script[at].time_us == drawn.time_us || (timed && is_due(script[at]));
    if (found == end || exact) found = at;
    if (exact) break;
  }
  if (found < end) {
    state.script_position = found + 1;
    const uint64_t value = script[found].value;
    drawn.value = drawn.bound == 0 ? value : value % drawn.bound;
  } else if (drawn.bound == 0) {
    // 64-bit values serve as identifiers and must not repeat. The generator's value may also occur
    // later in the script, so rehash it.
    drawn.value = XXH3_64bits_withSeed(&drawn.value, sizeof drawn.value, drawn.time_us + 1);
  } else if (drawn.decision != Decision::kDeliver && (drawn.bound == 2 || timed)) {
    drawn.value = 0;
  }
}

void Chooser::look_up(StreamState& state, Draw& drawn) {
  if (script_->is_approximate) return look_ahead(state, drawn);
  if (state.script_position < state.script->size()) {
    const Draw& recorded = (*state.script)[state.script_position];
    if (recorded.decision == drawn.decision && recorded.bound == drawn.bound) {
      ++state.script_position;
      drawn.value = recorded.value;
      return;
    }
    if (!divergence_) divergence_ = Divergence{drawn, recorded};
  } else if (script_->is_complete && !divergence_) {
    divergence_ = Divergence{drawn, std::nullopt};
  }
  state.script = nullptr;
}

uint64_t Chooser::finish_draw(StreamState& state, Draw drawn) {
  drawn.number = draws_++;
  drawn.event = event_;
  drawn.time_us = time_us_;
  if (state.script != nullptr) look_up(state, drawn);
  if (forced_draw_ && forced_draw_->first == drawn.decision)
    drawn.value = std::exchange(forced_draw_, {})->second;
  if (sink_ != nullptr) sink_->on_draw(drawn);
  return drawn.value;
}

// The generator advances even while a script is followed, so a run continues unchanged after the
// end of its own recording.
uint64_t Chooser::draw(Stream stream, Decision decision, uint64_t bound) {
  StreamState& state = state_of(stream);
  const uint64_t value = scaled(state.generator.next(), bound);
  return finish_draw(state, {0, 0, stream, decision, bound, value});
}

bool Chooser::draw_chance(Stream stream, Decision decision, uint32_t per_million) {
  StreamState& state = state_of(stream);
  const bool happens = scaled(state.generator.next(), 1'000'000) < per_million;
  return finish_draw(state, {0, 0, stream, decision, 2, happens}) != 0;
}

bool Chooser::draw_yes(Stream stream, Decision decision) {
  return finish_draw(state_of(stream), {0, 0, stream, decision, 2, 1}) != 0;
}

uint64_t Chooser::below(uint64_t bound) {
  VORDB_ASSERT(bound >= 1, "bound must be at least 1");
  return draw({}, Decision::kUnnamed, bound);
}

}  // namespace vordb::sim
