// Reproduces the execution of a production shard from its flight recording (shard_recording.h). The
// replay loads a checkpoint, repeats the recorded calls (inputs such as requests, messages and
// timer ticks), and compares the outputs and later checkpoints with the recording.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/recorder/recorded_call.h"
#include "core/shard/shard.h"
#include "sim/flight/disk_contract.h"
#include "sim/flight/shard_recording.h"

namespace vordb::sim {

// Receives each call of a replay, and the outputs of that call.
class ReplayObserver {
 public:
  virtual ~ReplayObserver() = default;
  // Returns false to end the replay before this call.
  virtual bool before_call(const recorder::RecordedCall&, const Shard&) { return true; }
  // Not called if the call fails.
  virtual void after_call(const Shard&) {}
  // `to` is 0 if the receiver is identified by its address.
  virtual void on_send(NodeNumber /*to*/, const pb::PeerMessage&) {}
  virtual void on_send_local(const Envelope&) {}
  virtual void on_reply(ClientId, const ClientReply&) {}
  virtual void on_commit(ActorId, OpId, const Batch&) {}
  // `result` is null if the read completes in a later call.
  virtual void on_read(ActorId, OpId, const ReadRequest&, const ReadResult* /*result*/) {}
  virtual void on_log(std::string_view) {}
};

struct ShardReplayOptions {
  // The replay begins at the last checkpoint that precedes call number `from_call` or the time
  // `from_wall_ms`. If both are 0, it begins at the first checkpoint.
  uint64_t from_call = 0;
  uint64_t from_wall_ms = 0;
  ReplayObserver* observer = nullptr;
  // If false, a failed assertion aborts the process, so that a debugger stops there.
  bool catch_assertions = true;
  // The last call of a recording may be the one that killed the node. If this function is set, the
  // replay first passes that call to it. The function must run the call in isolation, and return a
  // description of the crash or hang, or an empty string if the call returned.
  std::function<std::string(const std::function<void()>& call)> probe_last_call;
};

struct ShardReplayResult {
  uint64_t calls = 0;            // the number of calls started, including one that failed
  recorder::CallPosition first;  // the position of the first replayed call
  recorder::CallPosition last;   // the position of the last replayed call
  std::string last_call;         // describes the last call; valid if it failed or was interrupted
  uint32_t matched_checkpoints = 0;
  std::string failure;                 // how the last call failed, such as the text of an assertion
  std::string divergence;              // the first difference from the recording
  bool last_call_interrupted = false;  // the node was stopped during the last call
  std::vector<std::string> corruption;  // one message per corrupt, truncated or missing file
  DiskContractResult disk;
};

// Replays the recording. If part of it is corrupt, resumes at the next intact checkpoint.
ShardReplayResult replay_shard(const ShardRecording& recording, const ShardReplayOptions& options);

// Returns a short description, such as `put "k"` or `gossip from node2`. `shard` supplies the names
// of the members.
std::string describe_call(const recorder::RecordedCall& call, const Shard& shard);
// Returns the node ID of a member, or "member N" if the shard does not know it.
std::string member_name(NodeNumber member, const Shard& shard);

}  // namespace vordb::sim
