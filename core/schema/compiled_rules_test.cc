// Checks that the compiled rules agree with core/schema/constraint_checker.h. The inputs are the
// samples in proto/samples/, each with one field at a time set to a boundary value.
#include "core/schema/compiled_rules.h"

#include <doctest/doctest.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/unknown_field_set.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <vector>

#include "core/base/hex.h"
#include "core/schema/constraint_checker.h"
#include "proto/client.pb.h"
#include "proto/options.pb.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::compiled_rules_test {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Reflection;
using AnyMessage = google::protobuf::Message;
using Change = std::function<void(AnyMessage* part)>;

template <typename M>
std::vector<M> samples(const std::string& directory, const std::string& prefix) {
  std::vector<M> found;
  const std::string path = std::string(VORDB_SOURCE_DIR) + "/proto/samples/" + directory;
  for (const auto& file : std::filesystem::directory_iterator(path)) {
    const std::string name = file.path().filename().string();
    // Hello and Welcome are not PeerMessages, and short forms are validated only after expansion.
    // Gossip and push repeat the content of delta.
    const bool skip = name == "hello.txt" || name == "welcome.txt" || name == "gossip.txt" ||
                      name == "push.txt" || name.ends_with(".short.txt");
    if (!name.starts_with(prefix) || skip) continue;
    std::ifstream stream(file.path());
    std::string text;
    std::getline(stream, text, '\0');
    std::string hex = text.substr(text.find("--- bytes\n") + 10);
    std::erase(hex, '\n');
    REQUIRE(found.emplace_back().ParseFromString(decode_hex(hex).value()));
  }
  REQUIRE(!found.empty());
  return found;
}

// Collects the message and all its submessages, in a deterministic order.
void collect(AnyMessage* message, std::vector<AnyMessage*>* parts) {
  parts->push_back(message);
  const Reflection& reflection = *message->GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(*message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field->message_type() == nullptr) continue;
    const int items = field->is_repeated() ? reflection.FieldSize(*message, field) : 1;
    for (int i = 0; i < items; ++i) {
      collect(field->is_repeated() ? reflection.MutableRepeatedMessage(message, field, i)
                                   : reflection.MutableMessage(message, field),
              parts);
    }
  }
}

void set_number(AnyMessage* part, const FieldDescriptor* field, uint64_t number) {
  const Reflection& reflection = *part->GetReflection();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return reflection.SetInt32(part, field, int32_t(number));
    case FieldDescriptor::CPPTYPE_INT64:
      return reflection.SetInt64(part, field, int64_t(number));
    case FieldDescriptor::CPPTYPE_UINT32:
      return reflection.SetUInt32(part, field, uint32_t(number));
    case FieldDescriptor::CPPTYPE_UINT64:
      return reflection.SetUInt64(part, field, number);
    case FieldDescriptor::CPPTYPE_ENUM:
      return reflection.SetEnumValue(part, field, int(number));
    default:
      return;
  }
}

// Boundary values: the field's min and max and all named bounds, each with its neighbors.
std::vector<uint64_t> boundary_numbers(const FieldDescriptor* field) {
  const auto& options = field->options();
  std::vector<uint64_t> numbers = {0, 1, 1ull << 31, 1ull << 62, 1ull << 63, UINT64_MAX};
  for (const uint64_t bound :
       {uint64_t(options.GetExtension(pb::min)), uint64_t(options.GetExtension(pb::max)),
        uint64_t{1} << 47, uint64_t{1} << 62, uint64_t{1} << 63})
    for (const uint64_t number : {bound - 1, bound, bound + 1}) numbers.push_back(number);
  return numbers;
}

std::vector<std::string> boundary_strings(const FieldDescriptor* field) {
  std::vector<std::string> texts = {"", "\xff", std::string(1, '\0'), "\1a", "\2", "\3b", "\4"};
  const auto& options = field->options();
  for (const size_t bound :
       {options.GetExtension(pb::min_bytes), options.GetExtension(pb::max_bytes)}) {
    if (bound == 0) continue;
    texts.emplace_back(bound - 1, 'a');
    texts.emplace_back(bound, 'a');
    texts.emplace_back(bound + 1, 'a');
  }
  return texts;
}

std::vector<Change> changes_of_list(const FieldDescriptor* field, int size) {
  std::vector<Change> changes;
  if (size == 0) return changes;
  if (size > 1) {
    changes.emplace_back(
        [=](AnyMessage* part) { part->GetReflection()->SwapElements(part, field, 0, size - 1); });
  }
  if (field->message_type() != nullptr) {
    changes.emplace_back([=](AnyMessage* part) {
      const std::string last =
          part->GetReflection()->GetRepeatedMessage(*part, field, size - 1).SerializeAsString();
      part->GetReflection()->AddMessage(part, field)->ParseFromString(last);
    });
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
    for (const std::string& text : boundary_strings(field)) {
      changes.emplace_back([=](AnyMessage* part) {
        part->GetReflection()->SetRepeatedString(part, field, 0, text);
      });
    }
    const uint32_t max_items = field->options().GetExtension(pb::max_items);
    for (const int items : {int(max_items), int(max_items) + 1}) {
      changes.emplace_back([=](AnyMessage* part) {
        for (int i = size; i < items; ++i) part->GetReflection()->AddString(part, field, "a");
      });
    }
  }
  return changes;
}

std::vector<Change> changes_of(const AnyMessage& part) {
  const Reflection& reflection = *part.GetReflection();
  std::vector<Change> changes;
  changes.emplace_back([](AnyMessage* changed) {
    changed->GetReflection()->MutableUnknownFields(changed)->AddVarint(12345, 1);
  });
  for (int i = 0; i < part.GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor* field = part.GetDescriptor()->field(i);
    changes.emplace_back(
        [=](AnyMessage* changed) { changed->GetReflection()->ClearField(changed, field); });
    if (field->is_repeated()) {
      for (Change& change : changes_of_list(field, reflection.FieldSize(part, field)))
        changes.push_back(std::move(change));
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      for (const std::string& text : boundary_strings(field)) {
        changes.emplace_back([=](AnyMessage* changed) {
          changed->GetReflection()->SetString(changed, field, text);
        });
      }
    } else if (field->message_type() != nullptr) {
      changes.emplace_back(
          [=](AnyMessage* changed) { changed->GetReflection()->MutableMessage(changed, field); });
    } else {
      for (const uint64_t number : boundary_numbers(field))
        changes.emplace_back([=](AnyMessage* changed) { set_number(changed, field, number); });
    }
  }
  return changes;
}

template <typename M>
void check_all(const std::string& directory, const std::string& prefix,
               ConstraintChecker::UnknownFieldPolicy unknown) {
  const ConstraintChecker constraints({M::descriptor()}, unknown);
  uint32_t valid = 0, invalid = 0;
  for (M sample : samples<M>(directory, prefix)) {
    REQUIRE(satisfies_rules(sample));
    std::vector<AnyMessage*> parts;
    collect(&sample, &parts);
    for (size_t index = 0; index < parts.size(); ++index) {
      for (const Change& change : changes_of(*parts[index])) {
        M changed = sample;
        std::vector<AnyMessage*> changed_parts;
        collect(&changed, &changed_parts);
        change(changed_parts[index]);
        const absl::Status status = constraints.check(changed);
        REQUIRE_MESSAGE(satisfies_rules(changed) == status.ok(), status);
        ++(status.ok() ? valid : invalid);
      }
    }
  }
  CHECK(valid > 0);
  CHECK(invalid > 0);
}

TEST_CASE("compiled rules: agree with the constraints on client requests") {
  check_all<pb::Request>("client", "Request", ConstraintChecker::UnknownFieldPolicy::kAllow);
}

TEST_CASE("compiled rules: agree with the constraints on causal tokens") {
  check_all<pb::CausalToken>("client", "CausalToken",
                             ConstraintChecker::UnknownFieldPolicy::kAllow);
}

TEST_CASE("compiled rules: agree with the constraints on peer messages" *
          doctest::test_suite("long")) {
  check_all<pb::PeerMessage>("peer", "", ConstraintChecker::UnknownFieldPolicy::kReject);
}

}  // namespace
}  // namespace vordb::compiled_rules_test
