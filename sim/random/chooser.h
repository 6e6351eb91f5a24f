// The only source of randomness in a simulation. Every random decision, including those of faults
// and of the nodes themselves, is drawn from one of the Chooser's streams (sim/random/decision.h),
// so the sequence of draws determines the run. For a replay, the Chooser takes the values from a
// recording instead, stream by stream, and reports the first divergence.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "sim/random/decision.h"

namespace vordb::sim {

// The pseudorandom number generator of one stream: xoshiro256**.
class Generator {
 public:
  explicit Generator(uint64_t seed);
  uint64_t next();

 private:
  uint64_t state_[4];
};

// Receives every draw, in order.
class DecisionSink {
 public:
  virtual ~DecisionSink() = default;
  virtual void on_draw(const Draw& drawn) = 0;
};

// Recorded decisions to replay, by stream.
struct Script {
  std::map<Stream, std::vector<Draw>> streams;
  // True if the script has all decisions of its run. If false, later draws use the generators.
  bool is_complete = true;
  // Enables approximate matching, for replaying a run from which decisions were removed. A draw is
  // matched by name against the next few decisions of its stream, regardless of the bound. A
  // decision made at the same virtual time is preferred; in shared streams such as links, the times
  // must be close. If nothing matches, a yes/no decision is no (but an arriving message is
  // delivered), a delay is minimal, a 64-bit value is fresh, and any other value comes from the
  // generator.
  bool is_approximate = false;
};

// The first draw of a run that does not match its recording.
struct Divergence {
  Draw actual;                   // the draw that the run made
  std::optional<Draw> recorded;  // nullopt: the recorded stream was exhausted
};
// Formats a divergence, such as "decision 12 (client 3, event 40): the recording has ...".
std::string text_of(const Divergence& divergence);

class ChoiceStream;

class Chooser {
 public:
  explicit Chooser(uint64_t seed);

  // Returns a value below `bound`, or 64 random bits if `bound` is 0. Draw at most once per
  // expression, because the evaluation order of arguments depends on the compiler.
  uint64_t draw(Stream stream, Decision decision, uint64_t bound);
  bool draw_chance(Stream stream, Decision decision, uint32_t per_million);
  // Returns true unless a script overrides the decision. Lets an edited recording skip an action.
  bool draw_yes(Stream stream, Decision decision);
  // Forces the value of the next draw of `decision` in any stream. Takes precedence over a script.
  void force_next(Decision decision, uint64_t value) { forced_draw_ = {decision, value}; }

  ChoiceStream stream(StreamKind kind, uint32_t index = 0);

  // These draw from the unnamed stream, for tests and harnesses.
  uint64_t below(uint64_t bound);
  bool chance(uint32_t per_million) { return draw_chance({}, Decision::kUnnamed, per_million); }
  uint64_t between(uint64_t low, uint64_t high) { return low + below(high - low + 1); }
  uint64_t bits() { return draw({}, Decision::kUnnamed, 0); }

  uint64_t seed() const { return seed_; }
  // The number of draws so far. It is part of the trace, so a stray draw is detected immediately.
  uint64_t draws() const { return draws_; }
  // Sets the event number and virtual time that are recorded with later draws.
  void set_event(uint64_t event, uint64_t time_us = 0) {
    event_ = event;
    time_us_ = time_us;
  }

  // `sink` may be null. It must outlive the Chooser and its copies, or be removed from them first.
  void record_to(DecisionSink* sink) { sink_ = sink; }
  // Takes later decisions from `script` where it has them. A stream that diverges continues with
  // its generator, while the other streams keep following the script.
  void replay_script(std::shared_ptr<const Script> script);
  const std::optional<Divergence>& divergence() const { return divergence_; }
  // The number of scripted decisions that have not been consumed.
  uint64_t unused_decisions() const;
  // Restarts all streams from `seed`. If `prefix` is not null, its decisions are replayed first.
  void reseed(uint64_t seed, std::shared_ptr<const Script> prefix = nullptr);

 private:
  struct StreamState {
    Generator generator;
    const std::vector<Draw>* script = nullptr;  // null: only the generator is used
    size_t script_position = 0;
  };

  StreamState& state_of(Stream stream);
  void init_stream(Stream stream, StreamState& state) const;
  void grow(Stream stream);
  // Both replace the generated value in `drawn` with the value from the script. look_ahead()
  // implements Script::is_approximate.
  void look_up(StreamState& state, Draw& drawn);
  static void look_ahead(StreamState& state, Draw& drawn);
  uint64_t finish_draw(StreamState& state, Draw drawn);

  uint64_t seed_;
  std::array<std::vector<StreamState>, kStreamKinds> streams_;
  uint64_t draws_ = 0;
  uint64_t event_ = 0;
  uint64_t time_us_ = 0;
  DecisionSink* sink_ = nullptr;
  std::shared_ptr<const Script> script_;
  std::optional<Divergence> divergence_;
  std::optional<std::pair<Decision, uint64_t>> forced_draw_;
};

// A handle to one stream of a Chooser.
class ChoiceStream {
 public:
  ChoiceStream(Chooser& chooser, Stream stream) : chooser_(&chooser), stream_(stream) {}

  // A uniform number in [0, bound), bound >= 1.
  uint64_t below(Decision decision, uint64_t bound) const {
    VORDB_ASSERT(bound >= 1, "bound must be at least 1");
    return chooser_->draw(stream_, decision, bound);
  }
  // A uniform number in [low, high].
  uint64_t between(Decision decision, uint64_t low, uint64_t high) const {
    return low + below(decision, high - low + 1);
  }
  // True with probability `per_million` / 1,000,000.
  bool chance(Decision decision, uint32_t per_million) const {
    return chooser_->draw_chance(stream_, decision, per_million);
  }
  // See Chooser::draw_yes().
  bool yes(Decision decision) const { return chooser_->draw_yes(stream_, decision); }
  // 64 uniform bits.
  uint64_t bits(Decision decision) const { return chooser_->draw(stream_, decision, 0); }

 private:
  Chooser* chooser_;
  Stream stream_;
};

inline ChoiceStream Chooser::stream(StreamKind kind, uint32_t index) {
  return ChoiceStream(*this, {kind, index});
}

}  // namespace vordb::sim
