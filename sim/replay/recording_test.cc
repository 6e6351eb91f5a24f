// Tests of the recording format: round trips, and the errors for truncated, corrupt and invalid
// files.
#include "sim/replay/recording.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "sim/replay/recording_frame.h"

namespace vordb::sim::recording_test {
namespace {

constexpr Stream kStreams[] = {
    {StreamKind::kClient, 3}, {StreamKind::kWorld, 0}, {StreamKind::kLink, 4'000'000}};

struct Written {
  std::vector<Draw> drawn;
  std::vector<size_t> ends;  // byte offset after each call of `out`
  std::string bytes;
};

// Writes a recording with `decisions` decisions in three streams, one mark, and an end frame.
Written written(uint64_t decisions) {
  Written written;
  RecordingWriter writer({R"({"name": "x"})", UINT64_MAX}, [&](std::string_view frame) {
    written.bytes += frame;
    written.ends.push_back(written.bytes.size());
  });
  Chooser chooser(1);
  for (uint64_t number = 0; number < decisions; ++number) {
    Draw drawn{number, number / 3, kStreams[number % 3], Decision::kNodeRandom, 0, chooser.bits()};
    if (number % 3 != 0) {
      drawn.bound = 1 + chooser.below(1000);
      drawn.value = chooser.below(drawn.bound);
      drawn.decision = Decision::kAdminResponseDelay;
    }
    written.drawn.push_back(drawn);
    writer.on_draw(drawn);
  }
  writer.add_mark({1000, {5, UINT64_MAX}});
  writer.finish({1234, decisions, {UINT64_MAX, 7}, RunOutcome::kUnderTested});
  return written;
}

std::string read_error(std::string_view bytes) {
  const auto recording = read_recording(bytes);
  return recording.ok() ? "" : std::string(recording.status().message());
}

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

TEST_CASE("recording: round-trips through the writer and the reader") {
  for (const uint64_t decisions : {0, 1, 20, 100'000}) {
    const Written run = written(decisions);
    const auto recording = read_recording(run.bytes);
    REQUIRE_MESSAGE(recording.ok(), recording.status().ToString());
    CHECK(recording->run.scenario == R"({"name": "x"})");
    CHECK(recording->run.seed == UINT64_MAX);
    CHECK(recording->marks == std::vector<RecordedMark>{{1000, {5, UINT64_MAX}}});
    CHECK(recording->end ==
          RecordedEnd{1234, decisions, {UINT64_MAX, 7}, RunOutcome::kUnderTested});
    CHECK(recording->script->is_complete);
    uint64_t found = 0;
    for (const auto& [stream, drawn] : recording->script->streams) {
      for (const Draw& draw : drawn) {
        REQUIRE(draw == run.drawn[size_t(draw.number)]);
        ++found;
      }
    }
    CHECK(found == decisions);
    CHECK(write_recording(*recording) == run.bytes);
  }
}

TEST_CASE("recording: truncation is rejected except at a frame boundary") {
  const Written run = written(20);
  REQUIRE(run.ends.size() == 3);
  for (size_t size = 0; size < run.bytes.size(); ++size) {
    CAPTURE(size);
    const std::string_view truncated = std::string_view(run.bytes).substr(0, size);
    if (size == run.ends[0] || size == run.ends[1]) {
      const auto recording = read_recording(truncated);
      REQUIRE(recording.ok());
      CHECK_FALSE(recording->end.has_value());
      CHECK_FALSE(recording->script->is_complete);
      CHECK(recording->script->streams.size() == (size == run.ends[0] ? 0 : 3));
      CHECK(write_recording(*recording) == truncated);
      continue;
    }
    const std::string error = read_error(truncated);
    if (size < 8) {
      CHECK_MESSAGE(contains(error, "not a recording"), error);
    } else {
      CHECK_MESSAGE(contains(error, "is truncated"), error);
      if (size > 12) CHECK_MESSAGE(contains(error, "at byte " + std::to_string(size)), error);
    }
  }
}

TEST_CASE("recording: every single-bit flip is detected") {
  const Written run = written(20);
  for (size_t pos = 0; pos < run.bytes.size(); ++pos) {
    for (int bit = 0; bit < 8; ++bit) {
      std::string corrupt = run.bytes;
      corrupt[pos] = char(uint8_t(corrupt[pos]) ^ (1u << bit));
      const std::string error = read_error(corrupt);
      CAPTURE(pos);
      CAPTURE(error);
      if (pos < 8) {
        CHECK(contains(error, "not a recording"));
      } else if (pos < 12) {
        CHECK(contains(error, "unsupported recording format "));
      } else {
        CHECK((contains(error, "is corrupt in the frame that starts at byte ") ||
               contains(error, "is truncated at byte ")));
      }
    }
  }
}

TEST_CASE("recording: invalid content is rejected even if its checksums match") {
  CHECK(contains(read_error(""), "not a recording"));
  CHECK(contains(read_error("1 n0/0 boot life=0\n"), "not a recording"));
  const std::string header = recording_header();
  CHECK(contains(read_error(header), "is truncated before its first frame"));
  const Written run = written(4);
  const std::string prefix = run.bytes.substr(0, run.ends[0]);
  const std::string end = run.bytes.substr(run.ends[1]);
  const auto content = [](const std::vector<uint64_t>& numbers) {
    std::string content;
    for (const uint64_t number : numbers) append_number(content, number);
    return content;
  };
  const auto block = [&](const std::vector<uint64_t>& numbers) {
    return read_error(prefix + pack_frame(FrameKind::kBlock, content(numbers)));
  };
  // An empty block: no streams, no decisions, event 0, no marks.
  CHECK(block({0, 0, 0, 0}).empty());
  CHECK(contains(block({0, 0, 0}), "wrong content length"));
  CHECK(contains(block({0, 0, 0, 0, 0}), "wrong content length"));
  CHECK(contains(block({1, 999, 0, 0, 0, 0}), "invalid stream reference"));
  CHECK(contains(block({0, 1, 0, 0, 0, 0, 0, 0, 0}), "invalid stream reference"));
  CHECK(contains(block({1, 1, 0, 1, 0, 0, 9999, 0, 0, 0, 0}), "invalid decision reference"));
  CHECK(contains(block({1, 1, 0, 1, 0, 0, 3, 6, 6, 0, 0}), "decision 0 is not below its bound"));
  CHECK(block({1, 1, 0, 1, 0, 0, 3, 6, 5, 0, 0}).empty());
  CHECK(contains(read_error(prefix + end), "decision count does not match"));
  CHECK(contains(read_error(run.bytes + end), "a frame follows the end frame"));
  CHECK(contains(read_error(prefix + prefix.substr(header.size())), "frames are out of order"));
  CHECK(contains(read_error(header + end), "frames are out of order"));
  CHECK(contains(read_error(prefix + pack_frame(FrameKind(9), "")), "unknown frame kind"));

  // A recording from a build with other stream kinds.
  std::string other;
  append_string(other, "{}");
  for (const uint64_t number : {1, 1}) append_number(other, number);
  append_string(other, "luck");
  CHECK(contains(read_error(header + pack_frame(FrameKind::kRun, other)),
                 "unknown stream kind luck"));
}

TEST_CASE("recording: stream kinds and decisions are resolved by name, not by number") {
  std::string run;
  append_string(run, "{}");
  append_number(run, 1);
  append_number(run, 1);
  append_string(run, "disk");
  append_number(run, 2);
  append_string(run, "key");
  append_string(run, "corrupt_record");
  std::string block;
  for (const uint64_t number : {1, 0, 7, 1, 40, 0, 1, 2, 1, 0, 0}) append_number(block, number);
  const auto recording = read_recording(recording_header() + pack_frame(FrameKind::kRun, run) +
                                        pack_frame(FrameKind::kBlock, block));
  REQUIRE_MESSAGE(recording.ok(), recording.status().ToString());
  const Stream disk{StreamKind::kDisk, 7};
  CHECK(recording->script->streams.at(disk) ==
        std::vector<Draw>{{0, 40, disk, Decision::kCorruptRecord, 2, 1}});
}

}  // namespace
}  // namespace vordb::sim::recording_test
