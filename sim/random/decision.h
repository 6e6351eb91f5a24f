// Identifies the random decisions of a simulation. Each decision has a name (its purpose) and
// belongs to a stream (the component that draws it). Every stream has its own generator, so an
// extra or missing draw in one stream does not shift the others. A fault or a client request can
// therefore be removed from a run without changing the remaining decisions.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace vordb::sim {

// The string name of a kind (decision.cc) seeds its streams, so renaming a kind changes every run.
// The order of this list does not matter.
enum class StreamKind : uint8_t {
  kUnnamed,     // tests and harnesses only
  kWorld,       // run-wide settings and start times
  kMachine,     // by machine: restart delays
  kShard,       // by machine and shard: timers, event batching and local message delays
  kRandom,      // by machine and shard: the node's own Random
  kDisk,        // by machine
  kLink,        // by sender and receiver
  kArrival,     // by sender and receiver: whether an arriving message is delivered
  kConnection,  // by client: request and response delays
  kClient,      // by client: timing, target node and timeouts
  kRequests,    // by client: the contents of requests
  kPipeline,    // by client: pipelined requests
  kFault,       // by FaultKind: whether it is enabled, and when it is due
  kInjection,   // by FaultKind: its target and parameters
  kCrashPoint,  // by machine and CrashPoint: whether to crash there
  kOperator,    // by FaultKind: administrative actions
  kKnobs,       // tuning constants; 0: whether to randomize them; from 1, by machine: their values
  kFaultPointSetup,  // from 1, by fault point (rare-behavior hook): whether it is enabled, and its
                     // rate
  kFaultPoint,       // by fault point: whether it fires
  kUsers,            // changes to users
  kPermanentFaults,  // the permanent faults, and the restarts during them
  kOpenLoop,         // the open-loop load
  kRedis,            // by Redis client
};
inline constexpr size_t kStreamKinds = size_t(StreamKind::kRedis) + 1;
const char* to_string(StreamKind kind);

struct Stream {
  StreamKind kind = StreamKind::kUnnamed;
  uint32_t index = 0;
  auto operator<=>(const Stream&) const = default;
};
// Formats a stream, such as "client 3" or "fault one_way".
std::string text_of(Stream stream);

// The purpose of a draw. Verbs and kIs/kHas names are yes/no decisions; nouns are numbers.
enum class Decision : uint8_t {
  kUnnamed,
  kUseBuffered,
  kFirstStartTime,
  kBootstrapFaultsEnd,
  kFirstActionDelay,
  kIsRestartLate,
  kRestartWait,
  kTickDelay,
  kEndTurnImmediately,
  kTurnLength,
  kLocalDelay,
  kCompletionDelay,
  kNodeRandom,
  kWriteTime,
  kReadTime,
  kStallDisk,
  kStallTime,
  kIsReadAsync,
  kReadViewTime,
  kFailWrite,
  kFailRead,
  kCorruptRecord,
  kIsCorruptionSilent,
  kCorruptionPosition,
  kCorruptionBit,
  kCorruptionLength,
  kDetectCorruption,
  kKeepStartCommit,
  kSurvivingGroups,
  kIsGroupTorn,
  kDelay,
  kIsDelayLong,
  kLongDelay,
  kSlowDelay,
  kReorderDelay,
  kLose,
  kResetConnection,
  kDuplicate,
  kDeliver,
  kReorder,
  kRequestDelay,
  kReplyDelay,
  kDisconnectDelay,
  kSendRequest,
  kIsIdleLong,
  kIdleTime,
  kThinkTime,
  kRetryWait,
  kPageWait,
  kDisconnect,
  kHasTimeout,
  kPipelineRequest,
  kResend,
  kSwitchNode,
  kNode,
  kDiscardContext,
  kBucket,
  kIsKeyHot,
  kKey,
  kReuseKey,
  kOperation,
  kElementCount,
  kHasManyElements,
  kElement,
  kHasLimit,
  kLimit,
  kHasCursor,
  kCursor,
  kAmount,
  kRaiseQuorum,
  kHasIdempotencyKey,
  kIdempotencyKey,
  kSendContext,
  kEnableFault,
  kFaultDelay,
  kInjectFault,
  kTarget,
  kDuration,
  kIsDurationLong,
  kIsKill,
  kIsClockStepLarge,
  kClockStep,
  kClockDrift,
  kIsDiskFull,
  kIsBelowHalfReserve,
  kIsCorruptionDetectable,
  kMachineOrder,
  kHoldMessages,
  kRate,
  kAffectAllLinks,
  kCutPosition,
  kClogOutbound,
  kClogInbound,
  kInjectTargetedCrash,
  kCrashImmediately,
  kTargetedCrashDelay,
  kMachine,
  kJoinViaSeeds,
  kStartWait,
  kOperatorWait,
  kTakeBackup,
  kOperatorDelay,
  kRandomizeKnobs,
  kRandomizeKnob,
  kKnob,
  kKnobValue,
  kEnableFaultPoints,
  kEnableFaultPoint,
  kFaultPointRate,
  kFireFaultPoint,
  kChangeTwoAddresses,
  kAddress,
  kSendAsUser,
  kAllowDeletedUser,
  kUser,
  kUserChangeCount,
  kPermissions,
  kIsPrefix,
  kPrefix,
  kGrant,
  kTamperWithContext,
  kTamperingKind,
  kFaultyNodes,
  kPermanentFault,
  kModelCheckerStep,
  kReadAllReplicas,
  kHasExpiry,
  kExpiry,
  kSendRedisRequest,
};
inline constexpr size_t kDecisions = size_t(Decision::kSendRedisRequest) + 1;
const char* to_string(Decision decision);

// The inverses of to_string(); nullopt for an unknown name.
std::optional<StreamKind> stream_kind_of(std::string_view name);
std::optional<Decision> decision_of(std::string_view name);

struct Draw {
  uint64_t number = 0;  // the index among all draws of the run, from 0
  uint64_t event = 0;   // the number of the event during which the draw was made
  Stream stream;
  Decision decision = Decision::kUnnamed;
  uint64_t bound = 0;  // exclusive upper bound of `value`; 0: any 64 bits
  uint64_t value = 0;
  uint64_t time_us = 0;  // of the event; not stored in recording files
  bool operator==(const Draw&) const = default;
};
// Formats a draw, such as "client 3: key 4 of 6".
std::string text_of(const Draw& drawn);

}  // namespace vordb::sim
