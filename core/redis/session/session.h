// The state of one Redis connection, without its I/O. A session translates commands into requests
// to the coordinator, and the coordinator's replies into RESP, the Redis wire format.
//
// Most commands become a single request for one key. Such requests are pipelined, and the
// coordinator keeps those on the same key in order. Any other command runs as a job (job.h), which
// may send several rounds of requests. While a job is active, later commands wait, unless both they
// and all active jobs are read-only.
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
  std::string commands;  // encoded with append_command()
  size_t count = 0;
  bool has_failed = false;  // a command could not be queued
};

class Session {
 public:
  // The significant bits of a command ID. They must be unique among the commands in flight.
  static constexpr uint32_t kCommandIdMask = UINT32_MAX >> 1;

  Session(SessionHost& host, ClientInfo client);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Whether the command may start now. If not, check again after the next reply has arrived.
  bool can_start(Arguments arguments) const;
  // Executes a command. `encoded` must equal encode_command(arguments). Both need to be
  // valid only during the call.
  void start(uint32_t command_id, Arguments arguments, std::string_view encoded);
  // Handles the reply to a SessionHost::submit() call. Never submits another request.
  void complete(uint32_t tag, ClientReply&& reply);

  // Whether a job has received the replies that it waits for. resume_jobs() then continues it.
  bool has_ready_jobs() const;
  void resume_jobs();
  // Ends the ready jobs with an empty reply instead of resuming them. For a closed connection.
  void cancel_ready_jobs();

  // The approximate memory usage of the jobs and the queued transaction.
  uint64_t held_bytes() const;

  // ---- used by jobs and their procedures
  SessionHost& host;
  ClientInfo client;
  std::optional<Transaction> transaction;

  // Whether a command is sent as one request, rather than run by its procedure.
  static bool is_single_request(const Command& command, Arguments arguments);
  ClientRequest database_request(Operation operation) const;
  ClientRequest key_request(const Command& command, Arguments arguments, std::string encoded);
  // Whether the selected database is a numbered one that does not exist yet.
  bool must_create_database() const;
  // Passes a reply to the audit log. If it is an error, stores the RESP-encoded error in `value`.
  void finish_reply(const std::string& bucket, ClientReply* reply);
  void submit_job_request(Job& job, size_t index, ClientRequest&& request);
  void publish_client();

 private:
  std::string admission_error(const Command& command, Arguments arguments, size_t bytes);
  void respond_error(uint32_t command_id, std::string_view error);
  void finish_job(uint32_t command_id);

  uint32_t single_requests_ = 0;                   // in flight
  std::map<uint32_t, std::unique_ptr<Job>> jobs_;  // by command ID
  // Maps the tag of a job's request to the job and the request's index in the current round. Jobs
  // use odd tags, and single requests use even ones.
  std::map<uint32_t, std::pair<Job*, size_t>> job_requests_;
  uint32_t next_job_tag_ = 1;
};

// Returns the Redis error message for a failed request. Its first word is the error code.
std::string error_text(const ClientError& error, Operation operation);

}  // namespace vordb::redis
