// A seeded, structure-aware fuzzer for peer messages. It mutates valid messages: it flips bits,
// sets numbers to extreme values, clears, extends and reorders lists, makes strings empty or huge,
// and removes submessages or replaces them with others of the same type.
#pragma once

#include <google/protobuf/message.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "sim/random/chooser.h"

namespace vordb::pb {
class PeerMessage;
}

namespace vordb::sim {

class PeerMutations {
 public:
  explicit PeerMutations(uint64_t seed) : choose_(seed) {}

  // Adds the message's submessages to the corpus from which replacements are drawn.
  void learn(const pb::PeerMessage& message);
  // Sets the IDs of pending operations. A mutated `op` field sometimes takes one of these values.
  void set_operations(std::vector<uint64_t> operations) { operations_ = std::move(operations); }

  // Applies one to three mutations. Returns false if the result no longer parses.
  bool mutate(pb::PeerMessage* message);

  Chooser& choose() { return choose_; }

 private:
  using Message = google::protobuf::Message;
  using Field = google::protobuf::FieldDescriptor;

  bool flip_bytes(pb::PeerMessage* message);
  void change_field(Message* message);
  void change_part(Message* message, const Field* field);
  void change_list(Message* message, const Field* field);
  void grow_list(Message* message, const Field* field, size_t by);
  void set_number(Message* message, const Field* field, int index);
  uint64_t number(const Field* field, uint64_t before);
  std::string bytes(std::string before);
  const Message* known_part(const google::protobuf::Descriptor* type);

  Chooser choose_;
  std::vector<uint64_t> operations_;
  std::map<std::string, std::vector<std::unique_ptr<Message>>> parts_;  // the corpus, by type name
};

}  // namespace vordb::sim
