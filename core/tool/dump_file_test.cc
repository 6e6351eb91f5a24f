#include "core/tool/dump_file.h"

#include <doctest/doctest.h>

#include <limits>
#include <sstream>
#include <string>
#include <vector>

#include "core/tool/command_error.h"

namespace vordb::dump_file_test {
namespace {

pb::DumpRecord record(const std::string& key) {
  pb::DumpRecord result;
  result.set_key(key);
  return result;
}

std::string sample_dump(DumpFormat format, int elements = 2) {
  std::ostringstream out;
  DumpWriter writer(out, format);
  pb::DumpHeader header;
  header.set_version(kDumpVersion);
  header.add_buckets()->set_name("registers");
  header.mutable_buckets(0)->set_ttl_seconds(60);
  header.set_includes_users(true);
  header.add_users()->set_name("app");
  writer.write_header(header);
  pb::DumpRecord value = record("binary");
  value.set_value(std::string("\0\xff\n", 3));
  value.set_expires_at(1'800'000'000'000);
  writer.add("registers", std::move(value));
  pb::DumpRecord counter = record("minimum");
  counter.set_counter(std::numeric_limits<int64_t>::min());
  writer.add("counters", std::move(counter));
  pb::DumpRecord set = record("set");
  for (int i = 0; i < elements; ++i) set.add_elements(std::string(size_t(i % 7), 'x'));
  writer.add("sets", std::move(set));
  writer.write_trailer({});
  return out.str();
}

std::vector<pb::DumpData> read_all(const std::string& bytes) {
  std::istringstream in(bytes);
  DumpReader reader(in);
  std::vector<pb::DumpData> frames;
  for (pb::DumpFrame frame; reader.next(&frame);) frames.push_back(frame.data());
  return frames;
}

std::string error_of(const std::string& bytes) {
  try {
    read_all(bytes);
  } catch (const CommandError& error) {
    return error.what();
  }
  return "";
}

}  // namespace

TEST_CASE("dump file: both formats preserve the header and all types, and split large sets") {
  for (const DumpFormat format : {DumpFormat::kBinary, DumpFormat::kJsonLines}) {
    const std::string bytes = sample_dump(format, 2500);
    std::istringstream in(bytes);
    const DumpReader reader(in);
    CHECK(reader.buckets().at("registers").ttl_seconds() == 60);
    CHECK(reader.header().includes_users());
    CHECK(reader.header().users(0).name() == "app");
    const std::vector<pb::DumpData> frames = read_all(bytes);
    REQUIRE(frames.size() == 5);
    CHECK(frames[0].records(0).value() == std::string("\0\xff\n", 3));
    CHECK(frames[0].records(0).expires_at() == 1'800'000'000'000);
    CHECK(frames[1].records(0).counter() == std::numeric_limits<int64_t>::min());
    CHECK(frames[2].records(0).elements_size() == 1000);
    CHECK(frames[4].records(0).elements_size() == 500);
    CHECK(frames[4].records(0).key() == "set");
  }
}

TEST_CASE("dump file: lists keep their order across frames, and scores their text") {
  for (const DumpFormat format : {DumpFormat::kBinary, DumpFormat::kJsonLines}) {
    std::ostringstream out;
    DumpWriter writer(out, format);
    pb::DumpHeader header;
    header.set_version(kDumpVersion);
    writer.write_header(header);
    pb::DumpRecord ranks = record("ranks"), list = record("long"), other = record("short");
    ranks.add_scores()->set_name("\xff");
    ranks.mutable_scores(0)->set_value("-inf");
    for (int i = 0; i < 1500; ++i) list.add_list(std::to_string(i) + "\xff");
    other.add_list("");
    for (pb::DumpRecord* added : {&ranks, &list, &other}) writer.add("db", std::move(*added));
    writer.write_trailer({});
    const std::vector<pb::DumpData> frames = read_all(out.str());
    REQUIRE(frames.size() == 2);
    CHECK(frames[0].records(0).scores(0).name() == "\xff");
    CHECK(frames[0].records(0).scores(0).value() == "-inf");
    CHECK(frames[1].records(0).list(0) == "999\xff");
    CHECK(frames[1].records(0).list_offset() == 999);
    CHECK(frames[1].records(1).list_offset() == 0);
  }
}

TEST_CASE("dump file: the lines of a list must be consecutive, and scores must be numbers") {
  const auto line = [](const std::string& key, const std::string& contents) {
    return R"({"bucket":"b","key":")" + key + "\"," + contents + "}\n";
  };
  const std::string list = line("l", R"("list":["a"])");
  const std::string scores = line("z", R"("scores":{"a":1.5,"b":"inf"})");
  CHECK(error_of(list + list + scores + scores) == "");
  CHECK(error_of(list + scores + list).contains("more than once"));
  CHECK(error_of(line("z", R"("scores":{"a":"nan"})")).contains("a score"));
}

TEST_CASE("dump file: every truncation, changed byte and appended byte is detected") {
  const std::string bytes = sample_dump(DumpFormat::kBinary);
  REQUIRE(error_of(bytes) == "");
  for (size_t i = 0; i < bytes.size(); ++i) {
    CAPTURE(i);
    CHECK(error_of(bytes.substr(0, i)) != "");
    std::string changed = bytes;
    changed[i] = char(changed[i] ^ 0x10);
    CHECK(error_of(changed) != "");
  }
  CHECK(error_of(bytes + "x") != "");
  const std::string lines = sample_dump(DumpFormat::kJsonLines);
  for (size_t i = 0; i + 1 < lines.size(); ++i) CHECK(error_of(lines.substr(0, i)) != "");
}

TEST_CASE("dump file: JSON Lines need no header, and an invalid line is reported with its number") {
  const std::string good =
      R"({"bucket":"b","key":"g","value":")" + std::string(50'000, 'v') + "\"}\n\n";
  CHECK(read_all("{\"bucket\":\"b\",\"key\":\"a\",\"value\":\"\"}\n" + good)
            .at(0)
            .records(1)
            .value()
            .size() == 50'000);
  for (const std::string& bad : std::vector<std::string>{
           R"({"bucket":"b","key":"k"})", R"({"bucket":"b","key":"","value":""})",
           R"({"bucket":"b","key":"k","counter":1})", R"({"bucket":"b","key":"k","value":1})",
           R"({"bucket":"b","key":"k","vaule":""})",
           R"({"bucket":"b","key":"k","value_base64":"*"})",
           R"({"bucket":"c","key":"k","counter":9223372036854775808})",
           R"({"bucket":"s","key":"k","elements":[]})", R"({"bucket":"","key":"k","value":""})",
           good, R"({"header":{"buckets":7}})", R"({"key":)" + std::string(100'000, '[')}) {
    CAPTURE(bad.substr(0, 60));
    CHECK(error_of(good + bad).contains("in line 3"));
  }
}

}  // namespace vordb::dump_file_test
