// The state of one Redis connection, without its I/O. A session turns commands into requests to the
// coordinator and their replies into RESP.
//
// Most commands are one request for one key. They are pipelined, and the coordinator keeps those on
// the same key in order. Any other command is a job (job.h), which may send requests in several
// rounds. While a job is active, later commands wait, unless they and all active jobs only read.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/redis/commands/command_table.h"
#include "core/redis/session/session_host.h"

namespace vordb::redis {

// The commands between MULTI and EXEC.
struct Transaction {
  std::string commands;  // as by append_command()
  size_t count = 0;
  bool has_failed = false;  // a command could not be queued
};

class Session {
 public:
  // Command IDs must be unique among the unanswered commands in these bits; others are ignored.
  static constexpr uint32_t kCommandIdMask = UINT32_MAX >> 1;

  Session(SessionHost& host, ClientInfo client);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Whether the command may start now. If not, it may once a reply has arrived.
  bool can_start(Arguments arguments) const;
  // Executes a command, whose form as by encode_command() is `encoded`. Both arguments need to be
  // valid only during the call.
  void start(uint32_t command_id, Arguments arguments, std::string_view encoded);
  // Takes the reply to SessionHost::submit(). It never submits a request.
  void complete(uint32_t tag, ClientReply&& reply);

  // Whether a job has received the replies that it waits for. resume_jobs() then continues it.
  bool has_ready_jobs() const;
  void resume_jobs();
  // For a closed connection: ends such jobs with an empty reply instead.
  void cancel_ready_jobs();

  // The approximate memory of jobs and queued commands.
  uint64_t held_bytes() const;

  // ---- for procedures
  SessionHost& host;
  ClientInfo client;
  std::optional<Transaction> transaction;

  // Whether a command is sent as one request, rather than run by its procedure.
  static bool is_single_request(const Command& command, Arguments arguments);
  ClientRequest database_request(Operation operation) const;
  ClientRequest key_request(const Command& command, Arguments arguments, std::string encoded);
  // Whether the selected database is a numbered one that does not exist yet.
  bool needs_database() const;
  // Audits a reply and, if it is an error, stores the error's RESP form in its `value`.
  void finish_reply(const std::string& bucket, ClientReply* reply);
  void submit_for(Job& job, size_t index, ClientRequest&& request);
  void publish_client();

 private:
  std::string admission_error(const Command& command, Arguments arguments, size_t bytes);
  void respond_error(uint32_t command_id, std::string_view error);
  void finish_job(uint32_t command_id);

  uint32_t single_requests_ = 0;                   // in flight
  std::map<uint32_t, std::unique_ptr<Job>> jobs_;  // by command ID
  // The job and the index in its round, by tag. These tags are odd, and all others are even.
  std::map<uint32_t, std::pair<Job*, size_t>> job_requests_;
  uint32_t next_job_tag_ = 1;
};

// Returns the Redis error for a failed request. Clients act on its first word.
std::string error_text(const ClientError& error, Operation operation);

}  // namespace vordb::redis
