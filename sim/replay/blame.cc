#include "sim/replay/blame.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/replay/replay.h"

namespace vordb::sim {

namespace {

// The initial sample points divide the run into this many parts.
constexpr uint64_t kInitialSpans = 8;
constexpr uint64_t kForkTimeFactor =
    2;  // time limit of a fork, as a multiple of the run's duration

class Recorder : public DecisionSink {
 public:
  void on_draw(const Draw& drawn) override { decisions.push_back(drawn); }
  std::vector<Draw> decisions;
};

class Blamer {
 public:
  Blamer(const Recording& recording, const Scenario& scenario, const BlameOptions& options)
      : recording_(recording), scenario_(scenario), options_(options) {}

  absl::StatusOr<BlameResult> run() {
    if (absl::Status status = replay_all(); !status.ok()) return status;
    blame_.forks = options_.forks;
    blame_.decisions = decisions_.size();
    uint64_t span = 0;
    while (span < kInitialSpans && try_sample(decisions_.size() * span / kInitialSpans)) ++span;
    try_sample(decisions_.size());
    blame_.is_complete = span == kInitialSpans && bisect_jumps();
    for (const auto& [kept, point] : points_) blame_.curve.push_back(point);
    for (size_t i = 0; i + 1 < blame_.curve.size(); ++i) {
      const BlamePoint& before = blame_.curve[i];
      const BlamePoint& after = blame_.curve[i + 1];
      if (after.failed_forks >= before.failed_forks + min_rise(options_.forks))
        blame_.jumps.push_back({before, after, decisions_[after.prefix_length - 1]});
    }
    std::stable_sort(blame_.jumps.begin(), blame_.jumps.end(),
                     [](const BlameJump& a, const BlameJump& b) { return a.rise() > b.rise(); });
    return std::move(blame_);
  }

 private:
  // Replays the whole recording, collecting its decisions and event times.
  absl::Status replay_all() {
    Recorder recorder;
    Replay replay(recording_, scenario_, &recorder);
    times_us_.push_back(0);
    while (replay.advance()) {
      times_us_.push_back(replay.world().now_us());
    }
    const RunResult result = replay.result();
    const Replay::Verdict verdict = replay.verdict();
    if (!verdict.is_match) return absl::FailedPreconditionError(verdict.text);
    if (result.findings.has_no_violations())
      return absl::FailedPreconditionError("the recorded run has no violation to analyze");
    blame_.property = result.findings.violations()[0].property;
    decisions_ = std::move(recorder.decisions);
    return absl::OkStatus();
  }

  // Bisects the largest inexact jump until all jumps are exact. Returns false if time ran out.
  bool bisect_jumps() {
    for (;;) {
      const BlamePoint* before = nullptr;
      const BlamePoint* after = nullptr;
      for (auto next = std::next(points_.begin()); next != points_.end(); ++next) {
        const BlamePoint& low = std::prev(next)->second;
        const BlamePoint& high = next->second;
        if (high.prefix_length - low.prefix_length < 2 ||
            high.failed_forks < low.failed_forks + min_rise(options_.forks))
          continue;
        if (before != nullptr &&
            high.failed_forks - low.failed_forks <= after->failed_forks - before->failed_forks)
          continue;
        before = &low;
        after = &high;
      }
      if (before == nullptr) return true;
      if (!try_sample(before->prefix_length + (after->prefix_length - before->prefix_length) / 2))
        return false;
    }
  }

  // Returns false, and discards the point, if time ran out before all forks had ended.
  bool try_sample(uint64_t kept) {
    if (points_.contains(kept)) return true;
    BlamePoint point{kept, event_of(kept)};
    point.time_us = times_us_[point.event];
    if (kept == decisions_.size()) {
      // A fork that keeps all decisions is the failing run itself.
      point.failed_forks = options_.forks;
    } else {
      point.failed_forks = count_failures(point);
      if (!options_.has_time()) return false;
    }
    points_[kept] = point;
    if (options_.progress) options_.progress(points_.size());
    return true;
  }

  // Returns the event during which the decision after the first `kept` was made.
  uint64_t event_of(uint64_t kept) const {
    return kept < decisions_.size() ? decisions_[kept].event : times_us_.size() - 1;
  }

  uint32_t count_failures(const BlamePoint& point) {
    const std::shared_ptr<const Script> kept = kept_decisions(point);
    const auto fails = [&](uint32_t fork) { return fork_fails(point.event, kept, fork); };
    if (options_.run_isolated) return options_.run_isolated(options_.forks, fails);
    uint32_t failed = 0;
    for (uint32_t fork = 0; fork < options_.forks; ++fork) failed += fails(fork);
    return failed;
  }

  // Returns the kept decisions of the event during which the forks diverge from the run.
  std::shared_ptr<const Script> kept_decisions(const BlamePoint& point) const {
    auto script = std::make_shared<Script>();
    script->is_complete = false;
    for (uint64_t pos = point.prefix_length; pos > 0 && decisions_[pos - 1].event == point.event;
         --pos)
      script->streams[decisions_[pos - 1].stream].push_back(decisions_[pos - 1]);
    for (auto& [stream, drawn] : script->streams) std::reverse(drawn.begin(), drawn.end());
    return script;
  }

  // Fork i uses the same seed at every point, so that adjacent points differ only in the kept
  // decisions.
  bool fork_fails(uint64_t event, const std::shared_ptr<const Script>& kept, uint32_t fork) const {
    if (!options_.has_time()) return false;
    // The decisions of event 0 are made while the world is constructed.
    Chooser chooser(event == 0 ? fork + 1 : recording_.run.seed);
    chooser.replay_script(event == 0 ? kept : recording_.script);
    const auto world = std::make_unique<World>(scenario_, std::move(chooser));
    world->start();
    while (world->event_count() + 1 < event && world->advance()) {
    }
    if (event != 0) world->reseed(fork + 1, kept);
    while (world->now_us() <= kForkTimeFactor * times_us_.back() && world->advance()) {
    }
    const RunResult result = world->result();
    return !result.findings.has_no_violations() &&
           result.findings.violations()[0].property == blame_.property;
  }

  const Recording& recording_;
  const Scenario& scenario_;
  const BlameOptions& options_;
  std::vector<Draw> decisions_;     // all decisions of the run
  std::vector<uint64_t> times_us_;  // by event
  std::map<uint64_t, BlamePoint> points_;
  BlameResult blame_;
};

}  // namespace

std::string describe_jump(const BlameResult& blame, const BlameJump& jump) {
  const std::string rise = absl::StrCat(100 * jump.before.failed_forks / blame.forks, "% -> ",
                                        100 * jump.after.failed_forks / blame.forks, "%: ");
  if (jump.is_exact())
    return absl::StrCat(rise, "decision ", jump.last_decision.number, ", ",
                        text_of(jump.last_decision));
  return absl::StrCat(rise, "one of decisions ", jump.before.prefix_length, " to ",
                      jump.after.prefix_length - 1, ", events ", jump.before.event, " to ",
                      jump.after.event);
}

uint32_t min_rise(uint32_t forks) { return std::max<uint32_t>(1, (forks + 7) / 8); }

absl::StatusOr<BlameResult> blame(const Recording& recording, const Scenario& scenario,
                                  const BlameOptions& options) {
  return Blamer(recording, scenario, options).run();
}

}  // namespace vordb::sim
