// The container format of a simulation recording: a header with the format version, followed by
// compressed, checksummed frames. Also encodes the varints and strings inside a frame.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vordb::sim {

// The first bytes of every recording.
inline constexpr std::string_view kRecordingMagic = "VORDBREC";

enum class FrameKind : uint8_t { kRun = 1, kBlock = 2, kEnd = 3, kInputs = 4 };

std::string recording_header();
std::string pack_frame(FrameKind kind, std::string_view content);

// Iterates over the frames of a recording.
class FrameReader {
 public:
  explicit FrameReader(std::string_view bytes) : bytes_(bytes) {}

  // Returns InvalidArgument for wrong magic bytes or an unsupported format version, and DataLoss if
  // the header is truncated.
  absl::Status read_header();
  bool at_end() const { return pos_ == bytes_.size(); }
  struct Frame {
    FrameKind kind;
    std::string content;
  };
  // Returns DataLoss if the next frame is corrupt or truncated.
  absl::StatusOr<Frame> next();
  // Returns a DataLoss error for the frame that next() read last.
  absl::Status corruption_error(std::string_view problem) const;

 private:
  std::string_view bytes_;
  size_t pos_ = 0;
  size_t frame_start_ = 0;
};

void append_number(std::string& out, uint64_t number);
void append_string(std::string& out, std::string_view text);

// Decodes the output of append_number() and append_string(). After an error, all reads return 0 or
// an empty string, and ok() returns false.
class ContentReader {
 public:
  explicit ContentReader(std::string_view content) : remaining_(content) {}

  uint64_t read_number();
  std::string read_string();
  // Reads an element count. Fails if it exceeds the number of remaining bytes.
  uint64_t read_count();
  bool ok() const { return ok_; }
  bool at_end() const { return ok_ && remaining_.empty(); }

 private:
  std::string_view remaining_;
  bool ok_ = true;
};

}  // namespace vordb::sim
