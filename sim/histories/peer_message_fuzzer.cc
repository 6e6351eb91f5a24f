#include "sim/histories/peer_message_fuzzer.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <utility>

#include "proto/peer.pb.h"

namespace vordb::sim {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using AnyMessage = google::protobuf::Message;
using google::protobuf::Reflection;

namespace {

constexpr size_t kMaxCorpus = 64;  // corpus entries per type
constexpr size_t kHugeBytes = 70'000;

constexpr uint64_t kExtremes[] = {0,
                                  1,
                                  2,
                                  127,
                                  UINT16_MAX,
                                  UINT16_MAX + 1,
                                  INT32_MAX,
                                  UINT32_MAX - 1,
                                  UINT32_MAX,
                                  (uint64_t{1} << 47) - 1,
                                  uint64_t{1} << 47,
                                  (uint64_t{1} << 62) - 1,
                                  uint64_t{1} << 62,
                                  (uint64_t{1} << 62) + 1,
                                  INT64_MAX,
                                  uint64_t{1} << 63,
                                  UINT64_MAX - 1,
                                  UINT64_MAX};

// Appends `message` and all its submessages to `all`, in preorder.
void collect(AnyMessage* message, std::vector<AnyMessage*>& all) {
  all.push_back(message);
  const Reflection& reflection = *message->GetReflection();
  std::vector<const FieldDescriptor*> set;
  reflection.ListFields(*message, &set);
  for (const FieldDescriptor* field : set) {
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) continue;
    if (!field->is_repeated()) {
      collect(reflection.MutableMessage(message, field), all);
      continue;
    }
    for (int i = 0; i < reflection.FieldSize(*message, field); ++i) {
      collect(reflection.MutableRepeatedMessage(message, field, i), all);
    }
  }
}

}  // namespace

void PeerMessageFuzzer::add_to_corpus(const pb::PeerMessage& message) {
  pb::PeerMessage copy = message;
  std::vector<AnyMessage*> all;
  collect(&copy, all);
  for (AnyMessage* part : all) {
    auto& known = corpus_[part->GetDescriptor()->full_name()];
    std::unique_ptr<AnyMessage> kept(part->New());
    kept->CopyFrom(*part);
    if (known.size() < kMaxCorpus) {
      known.push_back(std::move(kept));
    } else {
      known[chooser_.below(kMaxCorpus)] = std::move(kept);
    }
  }
}

const AnyMessage* PeerMessageFuzzer::pick_from_corpus(const Descriptor* type) {
  const auto known = corpus_.find(type->full_name());
  return known == corpus_.end() ? nullptr
                                : known->second[chooser_.below(known->second.size())].get();
}

bool PeerMessageFuzzer::mutate(pb::PeerMessage* message) {
  if (chooser_.below(8) == 0) return flip_bytes(message);
  for (uint64_t changes = 1 + chooser_.below(3); changes > 0; --changes) {
    std::vector<AnyMessage*> all;
    collect(message, all);
    mutate_field(all[chooser_.below(all.size())]);
  }
  // Round-trip through the wire format, which rejects strings that are not valid UTF-8.
  return message->ParseFromString(message->SerializeAsString());
}

bool PeerMessageFuzzer::flip_bytes(pb::PeerMessage* message) {
  std::string encoded = message->SerializeAsString();
  if (encoded.empty()) return false;
  for (uint64_t flips = 1 + chooser_.below(3); flips > 0; --flips) {
    const size_t at = chooser_.below(encoded.size());
    encoded[at] = char(encoded[at] ^ (1 << chooser_.below(8)));
  }
  return message->ParseFromString(encoded);
}

void PeerMessageFuzzer::mutate_field(AnyMessage* message) {
  const Descriptor* type = message->GetDescriptor();
  if (type->field_count() == 0) return;
  const FieldDescriptor* field = type->field(int(chooser_.below(uint64_t(type->field_count()))));
  // In a oneof, prefer the field that is set.
  if (field->containing_oneof() && chooser_.below(8) != 0) {
    const FieldDescriptor* set =
        message->GetReflection()->GetOneofFieldDescriptor(*message, field->containing_oneof());
    if (set) field = set;
  }
  if (field->is_repeated()) return mutate_list(message, field);
  const Reflection& reflection = *message->GetReflection();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return mutate_submessage(message, field);
    case FieldDescriptor::CPPTYPE_BOOL:
      return reflection.SetBool(message, field, !reflection.GetBool(*message, field));
    case FieldDescriptor::CPPTYPE_STRING:
      return reflection.SetString(message, field,
                                  mutated_bytes(reflection.GetString(*message, field)));
    default:
      return set_number(message, field, -1);
  }
}

void PeerMessageFuzzer::mutate_submessage(AnyMessage* message, const FieldDescriptor* field) {
  const Reflection& reflection = *message->GetReflection();
  const AnyMessage* other = pick_from_corpus(field->message_type());
  if (other == nullptr || chooser_.below(3) == 0) return reflection.ClearField(message, field);
  reflection.MutableMessage(message, field)->CopyFrom(*other);
}

void PeerMessageFuzzer::mutate_list(AnyMessage* message, const FieldDescriptor* field) {
  const Reflection& reflection = *message->GetReflection();
  const int size = reflection.FieldSize(*message, field);
  const auto some = [&] { return int(chooser_.below(uint64_t(size))); };
  if (size == 0 || chooser_.below(6) == 0) return grow_list(message, field, 1);
  switch (chooser_.below(6)) {
    case 0:
      return reflection.ClearField(message, field);
    case 1:
      return reflection.RemoveLast(message, field);
    case 2: {
      const int a = some();
      const int b = some();
      return reflection.SwapElements(message, field, a, b);
    }
    case 3:
      return grow_list(message, field, chooser_.below(40) == 0 ? 2000 : 30);
    default:
      break;
  }
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return mutate_field(reflection.MutableRepeatedMessage(message, field, some()));
    case FieldDescriptor::CPPTYPE_STRING: {
      const int at = some();
      std::string changed = mutated_bytes(reflection.GetRepeatedString(*message, field, at));
      return reflection.SetRepeatedString(message, field, at, std::move(changed));
    }
    default:
      return set_number(message, field, some());
  }
}

// Appends `by` elements: copies of the last one, corpus entries or mutated numbers.
void PeerMessageFuzzer::grow_list(AnyMessage* message, const FieldDescriptor* field, size_t count) {
  const Reflection& reflection = *message->GetReflection();
  const int size = reflection.FieldSize(*message, field);
  for (size_t i = 0; i < count; ++i) {
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_MESSAGE: {
        const AnyMessage* part = size == 0 || chooser_.below(2) == 0
                                     ? pick_from_corpus(field->message_type())
                                     : &reflection.GetRepeatedMessage(*message, field, size - 1);
        if (part == nullptr) return;
        std::unique_ptr<AnyMessage> copy(part->New());  // growth may invalidate `part`
        copy->CopyFrom(*part);
        reflection.AddMessage(message, field)->CopyFrom(*copy);
        break;
      }
      case FieldDescriptor::CPPTYPE_STRING:
        reflection.AddString(message, field,
                             size == 0 ? mutated_bytes("")
                                       : reflection.GetRepeatedString(*message, field, size - 1));
        break;
      case FieldDescriptor::CPPTYPE_UINT32:
        reflection.AddUInt32(message, field, 0);
        set_number(message, field, size + int(i));
        break;
      case FieldDescriptor::CPPTYPE_UINT64:
        reflection.AddUInt64(message, field, 0);
        set_number(message, field, size + int(i));
        break;
      default:
        return;
    }
  }
}

// Mutates element `index` of a repeated field, or a singular field if `index` is negative.
void PeerMessageFuzzer::set_number(AnyMessage* message, const FieldDescriptor* field, int index) {
  const Reflection& r = *message->GetReflection();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_UINT32:
      if (index < 0) {
        const uint64_t now = mutated_number(field, r.GetUInt32(*message, field));
        return r.SetUInt32(message, field, uint32_t(now));
      }
      return r.SetRepeatedUInt32(
          message, field, index,
          uint32_t(mutated_number(field, r.GetRepeatedUInt32(*message, field, index))));
    case FieldDescriptor::CPPTYPE_UINT64:
      if (index < 0) {
        return r.SetUInt64(message, field, mutated_number(field, r.GetUInt64(*message, field)));
      }
      return r.SetRepeatedUInt64(
          message, field, index,
          mutated_number(field, r.GetRepeatedUInt64(*message, field, index)));
    case FieldDescriptor::CPPTYPE_INT64:
      if (index < 0) {
        const uint64_t now = mutated_number(field, uint64_t(r.GetInt64(*message, field)));
        r.SetInt64(message, field, int64_t(now));
      }
      return;
    default:
      return;
  }
}

uint64_t PeerMessageFuzzer::mutated_number(const FieldDescriptor* field, uint64_t original) {
  if (field->name() == "op" && !operations_.empty() && chooser_.below(2) == 0) {
    return operations_[chooser_.below(operations_.size())];
  }
  switch (chooser_.below(8)) {
    case 0:
      return original + 1;
    case 1:
      return original - 1;
    case 2:
      return chooser_.below(20);
    case 3:
      return chooser_.bits();
    default:
      return kExtremes[chooser_.below(std::size(kExtremes))];
  }
}

std::string PeerMessageFuzzer::mutated_bytes(std::string original) {
  switch (chooser_.below(7)) {
    case 0:
      return "";
    case 1:
      return std::string(chooser_.below(4) == 0 ? kHugeBytes * 16 : kHugeBytes, 'x');
    case 2:
      return original + original;
    case 3:
      return std::string(1, char(chooser_.below(4)));
    case 4:
      return std::string(1, char(chooser_.below(4))) + original;
    case 5:
      return original.substr(0, original.size() / 2);
    default: {
      if (original.empty()) return std::string(1, '\xff');
      const uint64_t mask = 1 + chooser_.below(255);
      char& byte = original[chooser_.below(original.size())];
      byte = char(uint8_t(byte) ^ mask);
      return original;
    }
  }
}

}  // namespace vordb::sim
