// The state of one Redis connection, without its I/O. A session translates commands into requests
// to the coordinator, and the coordinator's replies into RESP, the Redis wire format.
//
// Most commands become a single request for one key. Such requests are pipelined, and the
// coordinator keeps those on the same key in order. Any other command, such as MGET or PING, is
// implemented by a coroutine that may send any number of requests. A running instance of such a
// coroutine is a job (job.h). A command waits for the earlier jobs that it conflicts with. Two
// commands conflict unless both are read-only, or each is confined to one key and the keys differ.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/redis/session_host.h"
#include "core/types/redis/commands/command_table.h"

namespace vordb::redis {

// The commands between MULTI and EXEC.
struct Transaction {
  std::string commands;  // encoded with append_command()
  std::string database;  // as selected after the queued commands
  size_t count = 0;
  size_t arguments = 0;     // of all commands, including their names
  bool has_failed = false;  // a command could not be queued
};

// The result of WATCH.
struct Watch {
  std::string database;
  std::string key;
  std::string token;  // for the owner of the key, to determine whether it has changed
};

// A push must follow the connection's earlier writes, which may hold the data of the job that it
// adds (B3 in docs/internals/redis.md). This records the writes that have not finished.
class PendingWrites {
 public:
  // Whether the command is a push that must wait for them.
  bool delays(const Command& command, Arguments arguments) const {
    return command.has(Command::kPushes) && group_ != kNone &&
           group_ != group_of(command, arguments);
  }
  void add(const Command& command, Arguments arguments) {
    if (!command.has(Command::kWrites)) return;
    const uint64_t group = command.has(Command::kPushes) ? group_of(command, arguments) : kMixed;
    group_ = group_ == kNone || group_ == group ? group : kMixed;
  }

 private:
  static constexpr uint64_t kNone = 0, kMixed = 1;
  // Pushes of one group do not wait for each other: those on one list, or all ZADD commands.
  static uint64_t group_of(const Command& push, Arguments arguments);

  uint64_t group_ = kNone;
};

// The data that a command may access.
struct CommandScope {
  bool is_read_only = false;
  std::optional<std::string_view> key;  // nullopt: any key, and the state of the session

  bool conflicts_with(const CommandScope& other) const {
    return !(is_read_only && other.is_read_only) && (!key || !other.key || key == other.key);
  }
};

class Session {
 public:
  // Only these bits of a command ID are used. They must be unique among the commands in flight.
  static constexpr uint32_t kCommandIdMask = UINT32_MAX >> 1;

  Session(SessionHost& host, ClientInfo client);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Whether the command may start now. If not, check again after the next reply has arrived.
  bool can_start(Arguments arguments) const;
  // Executes a command. Its reply goes to SessionHost::respond() with `command_id`. `encoded` must
  // equal encode_command(arguments). Neither needs to outlive the call.
  void start(uint32_t command_id, Arguments arguments, std::string_view encoded);
  // Handles the coordinator's reply to the request that was submitted with `tag`. Never submits
  // another request.
  void complete(uint32_t tag, ClientReply&& reply);

  // Returns the command whose only request has this tag, or nullopt for the request of a job.
  static std::optional<uint32_t> command_of(uint32_t tag) {
    return tag % 2 == 0 ? std::optional(tag >> 1) : std::nullopt;
  }
  // Whether any job has received all replies that it waits for. resume_jobs() continues such jobs.
  bool has_ready_jobs() const;
  void resume_jobs();
  // Whether a request has outlived all commands. The host must still deliver its reply.
  bool has_detached_requests() const { return jobs_.empty() && !job_requests_.empty(); }
  // Reports that the client can no longer receive replies. Read-only jobs then end early with an
  // empty reply, and transactions without writes send no more requests. All others run to their
  // end, so the host must keep calling resume_jobs().
  void disconnect() { is_disconnected_ = true; }
  // Reports that the node is shutting down. The remaining reads of transactions without writes
  // fail.
  void drain() { is_draining_ = true; }
  // Reports that the client will send nothing more. It has probably closed the connection.
  void end_input() { has_input_ended_ = true; }
  // Whether a command such as BLPOP is running. No other can start, but the host must keep reading,
  // or it would not notice that the client is gone. The three functions above end the command, as
  // its timeout does, once resume_jobs() is called and a pop in flight has finished.
  bool is_blocking() const;
  // The monotonic time at which a command last stopped waiting for elements.
  uint64_t unblocked_us() const { return unblocked_us_; }

  // Calls Broker::take_messages(), and updates `awaits_messages`. Returns the reason if the
  // connection must be closed instead, and otherwise null.
  const char* take_messages(bool is_idle, bool has_memory, std::string* out);
  // Must be called before a session with a `subscriber` is destroyed.
  void end_subscriptions();

  // The approximate memory usage of the jobs and the queued transaction.
  uint64_t held_bytes() const;

  // ---- used by jobs
  SessionHost& host;
  ClientInfo client;
  // For WAIT: by database, the partitions with writes that a replica may still lack.
  using WrittenPartitions = std::map<std::string, std::vector<bool>>;
  WrittenPartitions written_partitions;
  bool has_failed_write = false;  // one of those writes may not have reached its quorum
  // For PUBLISH: the latest count of a channel's receivers on the other nodes of this site.
  struct RemoteReceivers {
    std::string channel;
    uint64_t received_bytes = 0;  // the connection's input when the count began
    uint64_t expires_us = 0;
    int64_t count = 0;
  } remote_receivers;
  std::optional<Transaction> transaction;  // set between MULTI and EXEC
  std::optional<Watch> watch;              // set between WATCH and EXEC
  Broker::SubscriberId subscriber = 0;     // 0: the broker does not know this session
  // No command may start before the next take_messages(), because its reply would be misplaced.
  bool awaits_messages = false;

  // Whether disconnect() or drain() has been called.
  bool is_ending() const { return is_disconnected_ || is_draining_; }
  bool may_block() const { return !is_ending() && !has_input_ended_; }
  // Bracket the wait of a blocked command, whose first waiter has this ID
  // (core/api/key_interest.h).
  void begin_blocking(uint64_t waiter);
  void end_blocking();
  // Returns the request that suspends the blocked command for at most `limit_ms`.
  ClientRequest make_wait_request(uint64_t waiter, uint32_t limit_ms) const;
  // Whether the command certainly fits into one request to the coordinator, and needs no coroutine.
  static bool is_single_request(const Command& command, Arguments arguments);
  // The result points into `arguments`.
  CommandScope scope_of(const Command& command, Arguments arguments) const;
  // Returns a request for `operation` on the selected database, on behalf of the session's user.
  ClientRequest make_database_request(Operation operation) const;
  // Returns the request that runs a single-key command. `encoded` is the command in RESP.
  ClientRequest key_request(const Command& command, Arguments arguments, std::string encoded);
  // Whether the selected database has yet to be created. Numbered databases are created by their
  // first write.
  bool must_create_database() const;
  // Passes a reply to the audit log. If it is an error, stores the RESP-encoded error in `value`.
  void finish_reply(const std::string& bucket, ClientReply* reply);
  // Sends a request for `job`. The reply is passed to Job::store_reply() with `index`.
  void submit_job_request(Job& job, size_t index, ClientRequest&& request);
  // Sends a request whose reply is ignored.
  void submit_detached(ClientRequest&& request);
  // Updates this connection's row in the output of CLIENT LIST. Call after changing `client`.
  void update_client_list();

 private:
  // Returns the error if the command fails an authentication, permission or size check, and
  // otherwise an empty string.
  std::string admission_error(const Command& command, Arguments arguments, size_t bytes);
  // Returns the error if the user may not run a command that is about to be queued. Checking only
  // at EXEC would apply a part of a transaction on several keys.
  std::optional<ClientError> authorize_queued(const Command& command, Arguments arguments);
  // Starts EVALSHA as EVAL. Returns false if the script is not cached.
  bool try_start_cached_script(uint32_t command_id, const Command& command, Arguments arguments);
  void cache_script(std::string_view source);
  void respond_error(uint32_t command_id, std::string_view error);
  // Counts a pipelined write. Returns true if it should become a job, because further writes to its
  // key are likely to follow and can then form a batch.
  bool record_pipelined_write(const Command& command, Arguments arguments);
  // Returns the last job before `end` that conflicts with `scope`, or null.
  Job* last_conflict(const CommandScope& scope, std::list<Job>::iterator end);
  // Starts or resumes the job, and sends its reply if it finishes.
  void advance(std::list<Job>::iterator job);

  bool is_disconnected_ = false;
  bool is_draining_ = false;
  bool has_input_ended_ = false;
  uint64_t waiter_ = 0;  // of the blocked command; 0 if there is none, or it was interrupted
  uint64_t unblocked_us_ = 0;
  PendingWrites pending_writes_;   // since no command was in flight
  bool is_script_cached_ = false;  // set within try_start_cached_script()
  uint32_t single_requests_ = 0;   // requests in flight that belong to no job
  // The tags of those among them that are writes with a possibly large reply. Unlike the reply to a
  // read, it cannot be dropped for lack of memory, so their number is limited.
  std::vector<uint32_t> large_reply_tags_;
  std::list<Job> jobs_;  // in the order of their commands
  // Maps the tag of each job's request in flight to the arguments of submit_job_request(). Jobs use
  // odd tags, and other requests use even ones. The job of a detached request is null.
  std::map<uint32_t, std::pair<Job*, size_t>> job_requests_;
  uint32_t next_job_tag_ = 1;
  struct RecentKey {
    uint16_t tag = 0;  // part of the key's hash
    uint16_t writes = 0;
  };
  std::array<RecentKey, 32> recent_keys_;  // of pipelined writes, indexed by hash
};

// Returns the Redis error message for a failed request. Its first word is the error code.
std::string error_text(const ClientError& error, Operation operation);

}  // namespace vordb::redis
