#include "core/base/field_codec.h"

#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/box.h"

namespace vordb::field_codec_test {
namespace {

struct Inner {
  int64_t offset = 0;
  std::vector<int> defaults = {1, 2};
  VORDB_FIELDS(Inner, offset, defaults)
};

struct Outer {
  std::map<std::string, Inner> by_name;
  std::set<uint64_t> numbers;
  std::optional<std::string> text = "default";
  std::variant<std::monostate, Inner, std::string> choice;
  std::shared_ptr<const Inner> shared;
  Box<Inner> boxed;
  Cow<Inner> cow;
  absl::Status status;
  VORDB_FIELDS(Outer, by_name, numbers, text, choice, shared, boxed, cow, status)
};

Outer sample(size_t text_bytes) {
  return {{{"a", {-5, {}}}, {"", {}}},
          {0, UINT64_MAX},
          std::nullopt,
          std::string(text_bytes, 'x'),
          std::make_shared<const Inner>(Inner{1, {3}}),
          Box<Inner>({2, {}}),
          Cow<Inner>({INT64_MIN, {}}),
          absl::DataLossError("lost")};
}

std::string encoded(const Outer& value) {
  ByteWriter out;
  encode_fields(value, out);
  return std::string(out.bytes());
}

}  // namespace

TEST_CASE("field codec: decoding restores the value, and rejects every truncation") {
  const std::string bytes = encoded(sample(200));
  ByteReader in(bytes);
  CHECK(same_fields(decode_as<Outer>(in), sample(200)));
  CHECK((in.ok() && in.rest().empty()));
  for (size_t size = 0; size < bytes.size(); ++size) {
    ByteReader truncated(std::string_view(bytes).substr(0, size));
    decode_as<Outer>(truncated);
    CHECK(!truncated.ok());
  }
}

TEST_CASE("field codec: a sink receives the same bytes in chunks") {
  std::string joined;
  size_t chunks = 0;
  ByteWriter out([&](std::string_view chunk) {
    joined += chunk;
    ++chunks;
  });
  for (int i = 0; i < 3; ++i) encode_fields(sample(400'000), out);
  out.flush();
  const std::string one = encoded(sample(400'000));
  CHECK((joined == one + one + one));
  CHECK(chunks >= 3);
}

TEST_CASE("field codec: the schema reflects names, widths and shapes") {
  CHECK(kSchemaHash<std::pair<int64_t, std::vector<int>>> != kSchemaHash<Inner>);
  CHECK(kSchemaHash<std::vector<uint32_t>> != kSchemaHash<std::vector<uint64_t>>);
  CHECK(kSchemaHash<std::optional<Inner>> != kSchemaHash<std::vector<Inner>>);
}

}  // namespace vordb::field_codec_test
