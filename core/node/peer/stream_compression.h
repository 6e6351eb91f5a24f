// Zstandard compression of the batches on a connection to a distant peer. All batches of a
// connection form one stream, because small messages mostly repeat the replica IDs and clocks of
// earlier ones.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace vordb {

class StreamCompressor {
 public:
  StreamCompressor();
  // Returns the bytes from which the receiver can restore the concatenation of `chunks`.
  std::string compress(std::span<const std::string> chunks);

 private:
  std::shared_ptr<ZSTD_CCtx_s> context_;
};

class StreamDecompressor {
 public:
  StreamDecompressor();
  // Replaces `output` with the data of the next result of compress(). Returns false if `input` is
  // malformed or expands to more than `max_bytes`; the stream is then unusable.
  bool decompress(std::string_view input, size_t max_bytes, std::string* output);

 private:
  std::shared_ptr<ZSTD_DCtx_s> context_;
};

}  // namespace vordb
