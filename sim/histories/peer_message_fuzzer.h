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

class PeerMessageFuzzer {
 public:
  explicit PeerMessageFuzzer(uint64_t seed) : chooser_(seed) {}

  // Adds the message's submessages to the corpus from which replacements are drawn.
  void add_to_corpus(const pb::PeerMessage& message);
  // Sets the IDs of pending operations. A mutated `op` field sometimes takes one of these values.
  void set_operations(std::vector<uint64_t> operations) { operations_ = std::move(operations); }

  // Applies one to three mutations. Returns false if the result no longer parses.
  bool mutate(pb::PeerMessage* message);

  Chooser& chooser() { return chooser_; }

 private:
  using Message = google::protobuf::Message;
  using Field = google::protobuf::FieldDescriptor;

  bool flip_bytes(pb::PeerMessage* message);
  void mutate_field(Message* message);
  void mutate_submessage(Message* message, const Field* field);
  void mutate_list(Message* message, const Field* field);
  void grow_list(Message* message, const Field* field, size_t count);
  void set_number(Message* message, const Field* field, int index);
  uint64_t mutated_number(const Field* field, uint64_t original);
  std::string mutated_bytes(std::string original);
  const Message* pick_from_corpus(const google::protobuf::Descriptor* type);

  Chooser chooser_;
  std::vector<uint64_t> operations_;
  std::map<std::string, std::vector<std::unique_ptr<Message>>> corpus_;  // by type name
};

}  // namespace vordb::sim
