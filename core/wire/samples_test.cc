// Format compatibility tests. proto/samples/ has one golden file for each kind of record and
// message. Its bytes must parse, and serialize back unchanged. A kind without a sample fails the
// test. fields.txt fixes the meaning of the bytes: the number, name and type of each field.
//
// VORDB_REWRITE_SAMPLES=1 writes missing files only. Existing files represent the data of older
// versions and are never overwritten.
#include <doctest/doctest.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "core/base/hex.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/consensus/ballot.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/wire/peer_check.h"
#include "core/wire/peer_wire.h"
#include "proto/client.pb.h"
#include "proto/dump.pb.h"
#include "proto/node_report.pb.h"
#include "proto/options.pb.h"
#include "proto/peer.pb.h"

namespace samples_test {

using namespace vordb;
using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using AnyMessage = google::protobuf::Message;

namespace {

const std::string kSamplesDir = std::string(VORDB_SOURCE_DIR) + "/proto/samples/";

struct Sample {
  std::string key;  // only for on-disk records
  std::string bytes;
};

// ---- filling every field of a message with a valid value

constexpr int kMaxDepth = 9;
void fill(AnyMessage* message, int depth, uint32_t round);

std::string sample_text(const FieldDescriptor* field, uint32_t round) {
  const auto& options = field->options();
  if (options.GetExtension(pb::is_subkey)) return std::string(1, '\1') + char('a' + round);
  if (field->name().contains("address")) return absl::StrCat("host:", 7001 + round);
  if (field->name() == "type") return "lww";
  std::string text = absl::StrCat(field->name(), round).substr(0, 16);
  text.resize(std::max<size_t>(text.size(), options.GetExtension(pb::min_bytes)), '.');
  if (options.HasExtension(pb::max_bytes))
    text.resize(std::min<size_t>(text.size(), options.GetExtension(pb::max_bytes)));
  return text;
}

int64_t sample_number(const FieldDescriptor* field, uint32_t round) {
  const auto& options = field->options();
  int64_t number = 1 + round;
  if (options.GetExtension(pb::bound) == pb::HLC) number = 113'600'000'000'000'000 + round;
  if (options.GetExtension(pb::bound) == pb::MS) number = 1'733'400'000'000 + round;
  if (options.HasExtension(pb::max)) number = std::min(number, options.GetExtension(pb::max));
  return number;
}

void fill_field(AnyMessage* message, const FieldDescriptor* field, int depth, uint32_t round) {
  const auto* reflection = message->GetReflection();
  const bool repeated = field->is_repeated();
  const int64_t n = sample_number(field, round);
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      if (depth > 0) {
        fill(repeated ? reflection->AddMessage(message, field)
                      : reflection->MutableMessage(message, field),
             depth - 1, round);
      }
      return;
    case FieldDescriptor::CPPTYPE_STRING:
      return repeated ? reflection->AddString(message, field, sample_text(field, round))
                      : reflection->SetString(message, field, sample_text(field, round));
    case FieldDescriptor::CPPTYPE_UINT32:
      return repeated ? reflection->AddUInt32(message, field, uint32_t(n))
                      : reflection->SetUInt32(message, field, uint32_t(n));
    case FieldDescriptor::CPPTYPE_UINT64:
      return repeated ? reflection->AddUInt64(message, field, uint64_t(n))
                      : reflection->SetUInt64(message, field, uint64_t(n));
    case FieldDescriptor::CPPTYPE_INT64:
      return reflection->SetInt64(message, field, n);
    case FieldDescriptor::CPPTYPE_BOOL:
      return reflection->SetBool(message, field, field->name() != "has_back_refs");
    case FieldDescriptor::CPPTYPE_ENUM:
      return reflection->SetEnumValue(message, field, 1);
    default:
      FAIL("unsupported field type in a sample: " << field->full_name());
  }
}

// Fills all fields except those in a oneof.
void fill(AnyMessage* message, int depth, uint32_t round) {
  const Descriptor* type = message->GetDescriptor();
  for (int i = 0; i < type->field_count(); ++i) {
    const FieldDescriptor* field = type->field(i);
    if (field->real_containing_oneof() != nullptr) continue;
    const uint32_t items = field->is_repeated() ? 2 : 1;
    for (uint32_t item = 0; item < items; ++item) fill_field(message, field, depth, round + item);
  }
}

// ---- files

void write_sample(const std::string& file, const Sample& sample) {
  std::filesystem::create_directories(std::filesystem::path(file).parent_path());
  std::ofstream out(file, std::ios::binary);
  const auto put = [&](const char* section, const std::string& bytes) {
    const std::string hex = absl::BytesToHexString(bytes);
    out << "--- " << section << "\n";
    for (size_t at = 0; at < hex.size(); at += 80) out << hex.substr(at, 80) << "\n";
  };
  if (!sample.key.empty()) put("key", sample.key);
  put("bytes", sample.bytes);
}

Sample read_sample(const std::string& file) {
  std::ifstream stream(file, std::ios::binary);
  Sample sample;
  std::string* part = &sample.bytes;
  for (std::string line; std::getline(stream, line);) {
    if (line.starts_with("--- ")) {
      part = line == "--- key" ? &sample.key : &sample.bytes;
    } else {
      *part += decode_hex(line).value();
    }
  }
  return sample;
}

// The names of the samples read so far, to detect unused files.
std::set<std::string>& seen() {
  static std::set<std::string> names;
  return names;
}

// Reads the named sample. With VORDB_REWRITE_SAMPLES, a missing one is first created.
Sample sample_of(const std::string& name, const std::string& key, const std::string& bytes) {
  const std::string file = kSamplesDir + name + ".txt";
  seen().insert(name + ".txt");
  if (!std::filesystem::exists(file) && std::getenv("VORDB_REWRITE_SAMPLES"))
    write_sample(file, {key, bytes});
  REQUIRE_MESSAGE(std::filesystem::exists(file),
                  "no sample " << name << ": write it with VORDB_REWRITE_SAMPLES=1");
  return read_sample(file);
}

void check_wire(const std::string& name, const AnyMessage& example) {
  INFO(name);
  const Sample sample = sample_of(name, "", example.SerializeAsString());
  std::unique_ptr<AnyMessage> read(example.New());
  REQUIRE(read->ParseFromString(sample.bytes));
  read->DiscardUnknownFields();
  CHECK(read->SerializeAsString() == sample.bytes);
}

void check_record(const std::string& name, const std::string& key, const AnyMessage& example) {
  const Sample sample = sample_of(name, key, encode_record(key, example));
  CHECK_MESSAGE(sample.key == key, name << " has a different record key than its sample");
  std::unique_ptr<AnyMessage> read(example.New());
  REQUIRE_MESSAGE(decode_record(key, sample.bytes, read.get()).ok(), name);
  read->DiscardUnknownFields();
  CHECK_MESSAGE(encode_record(key, *read) == sample.bytes, name);
}

template <typename M>
M filled() {
  M message;
  fill(&message, kMaxDepth, 0);
  return message;
}

// A cluster of three with a leaving member, a user-created bucket and a moving partition.
Configuration sample_configuration() {
  std::vector<Member> members;
  for (NodeNumber node = 1; node <= 3; ++node) {
    Member member;
    member.node = node;
    member.node_id = absl::StrCat("node", node);
    member.address = absl::StrCat("10.0.0.", node, ":7001");
    member.zone = "east";
    member.nonce = 100 + node;
    member.disk_id = std::string(16, char('a' + node));
    members.push_back(member);
  }
  Configuration result = initial_configuration(std::string(16, 'c'), 2, members, BucketConfig{});
  result.has_unchecked_databases = true;
  BucketConfig config;
  config.name = "sessions";
  config.type = BucketType::kOrswot;
  config.ttl_seconds = 60;
  Configuration next = *create_bucket(result, config);
  next.members[2].status = MemberStatus::kLeaving;
  next.partitions[0].sites[0].move_epoch = next.partitions[0].partition_version = next.epoch;
  next.partitions[0].sites[0].next_owners = {1, 2};
  next.partitions[1].draining_owners = {3};
  next.removed_epoch = kFirstEpoch;
  next.recent_operations = {7, 0x0102030405060708};
  return next;
}

Configuration with_features() {
  Configuration result = sample_configuration();
  result.members[0].features = result.members[1].features =
      result.enabled_features = {"short-replicas"};
  return result;
}

// A user in the middle of a secret rotation, and the anonymous user.
Configuration with_users() {
  Configuration result = sample_configuration();
  for (Member& member : result.members) member.features = result.enabled_features = {"users"};
  result.users.push_back(
      {++result.epoch,
       "shop",
       {std::string(32, 'a'), std::string(32, 'b')},
       {*parse_grant("admin"), *parse_grant("read,write:cart*"), *parse_grant("buckets:tmp")}});
  result.users.push_back(
      {++result.epoch, "anonymous", {}, {*parse_grant("monitor"), *parse_grant("read:*")}});
  return result;
}

// A bucket whose level is being raised, in a cluster whose unopened databases are checked.
Configuration with_levels() {
  Configuration result = sample_configuration();
  result.has_unchecked_databases = false;
  Bucket& bucket = result.buckets.at(kDefaultLww);
  bucket.change = {result.epoch, {kMajority, 1}, {kAllOwners, kMajority}};
  bucket.config.set_quorums(bucket.quorums());
  return result;
}

pb::Configuration record_of(const Configuration& configuration) {
  pb::Configuration record;
  to_pb(configuration, &record);
  return record;
}

// Replaces every nested configuration with a valid one.
void set_valid_configurations(AnyMessage* message) {
  const auto* reflection = message->GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection->ListFields(*message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field->message_type() == nullptr || field->is_repeated()) continue;
    AnyMessage* part = reflection->MutableMessage(message, field);
    if (field->message_type() == pb::Configuration::descriptor()) {
      part->CopyFrom(record_of(sample_configuration()));
    } else {
      set_valid_configurations(part);
    }
  }
}

bool is_cluster_body(const FieldDescriptor* body) {
  return body->containing_type() == pb::ClusterMessage::descriptor();
}

// Returns the alternatives for the body of a peer message, with cluster messages expanded.
std::vector<const FieldDescriptor*> peer_bodies() {
  std::vector<const FieldDescriptor*> bodies;
  for (const auto* type : {pb::PeerMessage::descriptor(), pb::ClusterMessage::descriptor()}) {
    const auto* alternatives = type->FindOneofByName("body");
    for (int i = 0; i < alternatives->field_count(); ++i) {
      const FieldDescriptor* body = alternatives->field(i);
      if (body->message_type() != pb::ClusterMessage::descriptor()) bodies.push_back(body);
    }
  }
  return bodies;
}

// Returns a message with this body and all header fields filled.
pb::PeerMessage peer_message(const FieldDescriptor* body) {
  pb::PeerMessage message = filled<pb::PeerMessage>();
  AnyMessage* parent = &message;
  if (is_cluster_body(body)) parent = message.mutable_cluster_message();
  fill(parent->GetReflection()->MutableMessage(parent, body), kMaxDepth, 0);
  message.mutable_from_replica()->set_node(message.from_node());
  message.clear_has_back_refs();
  set_valid_configurations(&message);
  return message;
}

using vnode::Table;

// Returns null for tables whose records have no value.
std::unique_ptr<AnyMessage> record_in(Table table, std::string* name) {
  switch (table) {
    case Table::kEntries:
      *name = "entry";
      return std::make_unique<pb::Entry>(filled<pb::Entry>());
    case Table::kDots:
      *name = "dot";
      return std::make_unique<pb::DotRecord>(filled<pb::DotRecord>());
    case Table::kResults:
      *name = "stored_result";
      return std::make_unique<pb::StoredResult>(filled<pb::StoredResult>());
    case Table::kEntryDots:
    case Table::kPurges:
    case Table::kUnstripped:
    case Table::kGcQueue:
      return nullptr;
  }
  return nullptr;
}

// The fields of each message as NUMBER:NAME:TYPE, and the values of each enum as NUMBER:NAME. A
// type ends with [] if the field is repeated, ? if it is optional, or | and the name of its oneof.
using Schema = std::map<std::string, std::vector<std::string>>;

void add_to_schema(const Descriptor* type, Schema* schema) {
  const auto name_of = [](const auto* named) {
    return named->full_name().substr(named->file()->package().size() + 1);
  };
  const auto [fields, is_new] = schema->try_emplace(name_of(type));
  for (int i = 0; is_new && i < type->field_count(); ++i) {
    const FieldDescriptor* field = type->field(i);
    std::string field_type = field->type_name();
    if (const Descriptor* message = field->message_type()) {
      field_type = name_of(message);
      add_to_schema(message, schema);
    } else if (const auto* values = field->enum_type()) {
      field_type = name_of(values);
      auto& recorded = (*schema)[field_type];
      for (int v = int(recorded.size()); v < values->value_count(); ++v)
        recorded.push_back(absl::StrCat(values->value(v)->number(), ":", values->value(v)->name()));
    }
    if (field->is_repeated()) field_type += "[]";
    if (const auto* oneof = field->real_containing_oneof()) {
      field_type += "|" + oneof->name();
    } else if (field->has_presence() && !field->message_type()) {
      field_type += "?";
    }
    fields->second.push_back(absl::StrCat(field->number(), ":", field->name(), ":", field_type));
  }
}

}  // namespace

// A sample has only the fields that existed when it was written.
TEST_CASE("samples: every field keeps its number and type") {
  Schema schema;
  for (const Descriptor* root : {pb::Request::descriptor(), pb::NodeRecord::descriptor(),
                                 pb::PeerMessage::descriptor(), pb::ClusterMessage::descriptor(),
                                 pb::NodeReport::descriptor(), pb::DumpFrame::descriptor()}) {
    for (int i = 0; i < root->file()->message_type_count(); ++i)
      add_to_schema(root->file()->message_type(i), &schema);
  }
  const std::string file = kSamplesDir + "fields.txt";
  std::ifstream stream(file);
  for (std::string line; std::getline(stream, line);) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    for (size_t i = 1; i < words.size(); ++i) {
      CHECK_MESSAGE(std::erase(schema[words[0]], words[i]) == 1,
                    words[0] << " has lost " << words[i] << ", which older versions use");
    }
  }
  for (const auto& [type, added] : schema) {
    if (added.empty()) continue;
    const std::string line = absl::StrCat(type, " ", absl::StrJoin(added, " "));
    if (std::getenv("VORDB_REWRITE_SAMPLES")) {
      std::ofstream(file, std::ios::app) << line << "\n";
    } else {
      FAIL_CHECK("fields.txt lacks '" << line << "': add it with VORDB_REWRITE_SAMPLES=1");
    }
  }
}

static void check_peer_messages() {
  for (const FieldDescriptor* body : peer_bodies()) {
    const std::string name = "peer/" + body->name();
    check_wire(name, peer_message(body));
    pb::PeerMessage read;
    REQUIRE(read_peer_message(read_sample(kSamplesDir + name + ".txt").bytes, &read).ok());
    CHECK_MESSAGE(check_peer_message(read) == absl::OkStatus(), name);
    if (!is_cluster_body(body)) CHECK_MESSAGE(int(read.body_case()) == body->number(), name);
  }
  check_wire("peer/hello", filled<pb::PeerHello>());
  check_wire("peer/welcome", filled<pb::PeerWelcome>());
}

// The short form of a message expands to its full sample.
static void check_short_forms() {
  for (const FieldDescriptor* body : peer_bodies()) {
    pb::PeerMessage compact = peer_message(body);
    convert_to_form(WireForm::kShort, &compact);
    if (!compact.has_back_refs()) continue;
    const std::string name = "peer/" + body->name() + ".short";
    const Sample sample = sample_of(name, "", compact.SerializeAsString());
    pb::PeerMessage read;
    REQUIRE(read_peer_message(sample.bytes, &read).ok());
    CHECK(read.SerializeAsString() ==
          read_sample(kSamplesDir + "peer/" + body->name() + ".txt").bytes);
    convert_to_form(WireForm::kShort, &read);
    CHECK(read.SerializeAsString() == sample.bytes);
  }
}

static void check_client_messages() {
  for (const Descriptor* type : {pb::Request::descriptor(), pb::Response::descriptor()}) {
    const auto* bodies = type->FindOneofByName("body");
    for (int i = 0; i < bodies->field_count(); ++i) {
      std::unique_ptr<AnyMessage> message(
          google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
      fill(message.get(), kMaxDepth, 0);
      fill(message->GetReflection()->MutableMessage(message.get(), bodies->field(i)), kMaxDepth, 0);
      check_wire("client/" + type->name() + "." + bodies->field(i)->name(), *message);
    }
  }
  check_wire("client/CausalToken", filled<pb::CausalToken>());
}

static void check_records() {
  const PlacementId id{3, 5};
  const crdt::ReplicaId replica{1, 16, 0x100000001};
  pb::NodeRecord node = filled<pb::NodeRecord>();
  pb::AcceptorRecord acceptor = filled<pb::AcceptorRecord>();
  set_valid_configurations(&node);
  set_valid_configurations(&acceptor);
  check_record("disk/node", vnode::node_record_key(), node);
  check_record("disk/acceptor", vnode::acceptor_record_key(), acceptor);
  check_record("disk/vnode_state", vnode::vnode_state_key(id), filled<pb::VnodeState>());
  check_record("disk/clock_row", vnode::clock_row_key(id, replica), filled<pb::ReplicaClock>());
  check_record("disk/hlc_upper_bound", vnode::hlc_upper_bound_key(2),
               filled<pb::HlcUpperBoundRecord>());
  check_record("disk/journal", vnode::journal_key(2, 7), filled<pb::JournalRecord>());
  for (const char table : std::string("edtpxga")) {
    std::string name;
    const std::unique_ptr<AnyMessage> example = record_in(Table(table), &name);
    if (!example) continue;
    check_record("disk/" + name, vnode::record_key(id, Table(table), "name"), *example);
  }
}

static void check_configurations() {
  const std::string key = vnode::configuration_record_key();
  for (const auto& [name, example] : {std::pair{"disk/configuration", sample_configuration()},
                                      std::pair{"disk/configuration.features", with_features()},
                                      std::pair{"disk/configuration.levels", with_levels()},
                                      std::pair{"disk/configuration.users", with_users()}}) {
    check_record(name, key, record_of(example));
    pb::Configuration record;
    REQUIRE(decode_record(key, read_sample(kSamplesDir + name + ".txt").bytes, &record).ok());
    const absl::StatusOr<Configuration> read = from_pb(record);
    REQUIRE(read.status() == absl::OkStatus());
    CHECK(*read == example);
    CHECK(record_of(*read).SerializeAsString() == record.SerializeAsString());
  }
}

// One test case, because only all checks together show that a file is unused.
TEST_CASE("samples: every record and message round-trips, and no sample is unused") {
  check_peer_messages();
  check_short_forms();
  check_client_messages();
  check_records();
  check_configurations();
  for (const auto& file : std::filesystem::recursive_directory_iterator(kSamplesDir)) {
    if (!file.is_regular_file()) continue;
    const std::string name = std::filesystem::relative(file.path(), kSamplesDir).string();
    CHECK_MESSAGE((name == "README.md" || name == "fields.txt" || seen().contains(name)), name);
  }
}

}  // namespace samples_test
