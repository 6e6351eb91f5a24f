#include "core/node/peer/stream_compression.h"

#include <zstd.h>

#include <algorithm>

#include "core/base/assert.h"

namespace vordb {

namespace {

constexpr int kCompressionLevel = 1;
constexpr int kWindowLog = 20;  // 1 MiB of history on each side

}  // namespace

StreamCompressor::StreamCompressor() : context_(ZSTD_createCCtx(), ZSTD_freeCCtx) {
  VORDB_ASSERT(context_ != nullptr, "out of memory");
  ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kCompressionLevel);
  ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_windowLog, kWindowLog);
}

std::string StreamCompressor::compress(std::span<const std::string> chunks) {
  size_t bytes = 0;
  for (const std::string& chunk : chunks) bytes += chunk.size();
  std::string output(ZSTD_compressBound(bytes), '\0');
  ZSTD_outBuffer out{output.data(), output.size(), 0};
  for (const std::string& chunk : chunks) {
    const ZSTD_EndDirective mode = &chunk == &chunks.back() ? ZSTD_e_flush : ZSTD_e_continue;
    ZSTD_inBuffer in{chunk.data(), chunk.size(), 0};
    for (;;) {
      const size_t unflushed = ZSTD_compressStream2(context_.get(), &out, &in, mode);
      VORDB_ASSERT(!ZSTD_isError(unflushed), "compression failed");
      if (in.pos == in.size && (mode == ZSTD_e_continue || unflushed == 0)) break;
      if (out.pos < out.size) continue;
      output.resize(2 * output.size());
      out = {output.data(), output.size(), out.pos};
    }
  }
  output.resize(out.pos);
  return output;
}

StreamDecompressor::StreamDecompressor() : context_(ZSTD_createDCtx(), ZSTD_freeDCtx) {
  VORDB_ASSERT(context_ != nullptr, "out of memory");
  ZSTD_DCtx_setParameter(context_.get(), ZSTD_d_windowLogMax, kWindowLog);
}

bool StreamDecompressor::decompress(std::string_view input, size_t max_bytes, std::string* output) {
  ZSTD_inBuffer in{input.data(), input.size(), 0};
  size_t used = 0;
  // The decoder has flushed everything once it leaves room in the output.
  for (size_t size = 4 * input.size() + 64;; size *= 2) {
    output->resize(std::min(size, max_bytes + 1));
    ZSTD_outBuffer out{output->data(), output->size(), used};
    do {
      if (ZSTD_isError(ZSTD_decompressStream(context_.get(), &out, &in))) return false;
    } while (in.pos < in.size && out.pos < out.size);
    used = out.pos;
    if (used > max_bytes) return false;
    if (used < out.size) break;
  }
  output->resize(used);
  return true;
}

}  // namespace vordb
