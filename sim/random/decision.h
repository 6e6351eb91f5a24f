// Labels the random choices of a simulation, so that a run can be recorded, replayed and minimized.
//
// A *draw* is one random number. It is labeled with a Decision, which says what the number decides,
// and is taken from a Stream, the random sequence of one component such as a disk or a client.
// Every stream has its own generator, so an extra or missing draw in one stream does not shift the
// others. A fault or a client request can therefore be removed from a run without changing the
// rest.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace vordb::sim {

// The kind of component that owns a stream. Streams are seeded from the name of their kind (see
// seed_salt() in chooser.cc), so reordering the kinds does not change any run.
enum class StreamKind : uint8_t {
  kUnnamed,     // tests and harnesses only
  kWorld,       // run-wide settings and start times
  kMachine,     // each machine's delays of restarts and of admin responses
  kShard,       // each shard's timers, event batching and delays of local messages
  kRandom,      // the random numbers that each shard's production code requests
  kDisk,        // each disk's latencies and failures
  kLink,        // each network link's delays, losses, duplicates and reorderings
  kArrival,     // whether each link delivers a message that has reached its end
  kConnection,  // the network delays of each client's requests and responses
  kClient,      // each client's timing, timeouts and choice of node
  kRequests,    // the contents of each client's requests
  kPipeline,    // the contents of each client's pipelined requests
  kFault,       // whether each FaultKind is enabled, and when it occurs
  kInjection,   // the targets and parameters of each FaultKind
  kCrashPoint,  // whether each machine crashes at each CrashPoint
  kOperator,    // the simulated administrator's choices for each FaultKind
  // Knobs are internal tuning constants. Stream 0 decides whether the run randomizes them, and
  // stream i + 1 chooses their values for machine i.
  kKnobs,
  // Fault points are hooks that trigger rare but legal behavior. Stream 0 decides whether the run
  // uses them, and stream i + 1 decides whether fault point i is enabled and how often it fires.
  kFaultPointSetup,
  kFaultPoint,       // whether each fault point fires when it is reached
  kUsers,            // changes to user accounts
  kPermanentFaults,  // the choices of PermanentFaultInjector
  kOpenLoop,         // the choices of OpenLoopLoad, the fixed-rate write load
  kRedis,            // the requests of each Redis client
  kBucketChange,     // the choices of BucketChangeLoad
  kSubscribers,      // the subscribers of each machine
  kMonitor,          // the requests for readiness and health
  kBackup,
  kHostileClients,
  kJobQueue,  // stream 0 chooses the database, and stream i + 1 the actions of client i
};
inline constexpr size_t kStreamKinds = size_t(StreamKind::kJobQueue) + 1;
const char* to_string(StreamKind kind);

struct Stream {
  StreamKind kind = StreamKind::kUnnamed;
  uint32_t index = 0;  // selects the machine, link, client or other component of that kind
  auto operator<=>(const Stream&) const = default;
};
// Formats a stream, such as "client 3" or "fault one_way".
std::string text_of(Stream stream);

// What a draw decides. A name that starts with a verb, kIs or kHas is a yes/no choice. Any other
// name is a quantity, such as a delay, or a selection from a list. Recordings identify a decision
// by the result of to_string(). A few decisions are also used outside the section that lists them.
enum class Decision : uint8_t {
  kUnnamed,

  // Setup of the run, and restarts of nodes.
  kUseBufferedDurability,  // nodes acknowledge writes before fsync
  kFirstStartTime,         // when a machine first boots
  kBootstrapFaultsEnd,     // how long faults continue while the cluster forms
  kFirstActionDelay,       // a client's wait at the start of a phase
  kIsRestartLate,
  kRestartWait,

  // A shard's event loop. A turn is one iteration, whose writes are committed together.
  kTickDelay,  // jitter of the periodic timer
  kEndTurnImmediately,
  kTurnLength,
  kPreempt,  // the thread loses the CPU
  kPreemptionTime,
  kLocalDelay,       // delay of a message between two shards of one node
  kCompletionDelay,  // delay until a shard learns that a disk operation has completed
  kNodeRandom,       // a random number that the production code requested

  // Disks. A commit group is one atomic write to the log.
  kWriteTime,
  kReadTime,
  kStallDisk,
  kStallTime,
  kIsReadAsync,
  kReadAtCompletion,  // an asynchronous read sees the data as of its end, not its start
  kFailWrite,
  kFailRead,
  kCorruptRecord,
  kIsCorruptionSilent,
  kCorruptionPosition,
  kCorruptionBit,
  kCorruptionLength,
  kDetectCorruption,      // the store notices the corruption before any read does
  kLoseStartupCommit,     // a commit that fails during startup does not reach the disk
  kGroupsSurvivingCrash,  // how many of the unsynced commit groups survive a crash
  kIsLogTailClean,        // the crash leaves no partly written commit group

  // Messages between nodes.
  kDelay,
  kIsDelayLong,
  kLongDelay,  // extra delay if kIsDelayLong
  kSlowDelay,  // extra delay on a link that a fault has slowed down
  kReorderDelay,
  kLose,
  kResetConnection,
  kDuplicate,
  kDeliver,  // always yes, unless an edited recording drops the message
  kReorder,
  kRetransmit,  // a packet between two sites is lost

  // Clients and their connections.
  kRequestDelay,
  kReplyDelay,
  kDisconnectDelay,
  kSendRequest,  // always yes, unless an edited recording skips the request
  kIsIdleLong,   // after a skipped request, the client sleeps until kIdleTime
  kIdleTime,
  kThinkTime,
  kRetryWait,
  kPageWait,  // wait before the request for the next page of a listing
  kDisconnect,
  kHasTimeout,
  kPipelineRequest,
  kResend,  // repeat a request that was already acknowledged
  kSwitchNode,
  kNode,
  kDiscardContext,  // forget a saved causal context

  // The contents of a request.
  kBucket,
  kIsKeyHot,
  kKey,
  kReuseKey,  // a pipelined request uses the key of the preceding request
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
  kSendContext,  // attach a saved causal context

  // Fault injection.
  kEnableFault,
  kFaultDelay,
  kInjectFault,  // always yes, unless an edited recording skips the fault
  kTarget,
  kDuration,
  kIsDurationLong,
  kIsKill,  // the crash is a kill -9 rather than a power loss
  kIsClockStepLarge,
  kClockStep,
  kClockDrift,
  kIsDiskFull,
  kIsBelowHalfReserve,  // free space falls below half of the node's disk reserve
  kIsCorruptionDetectable,
  kMachineOrder,  // one step of shuffling the machines before a network fault
  kHoldMessages,  // a cut link buffers messages until it heals, instead of dropping them
  kRate,          // the severity of a network fault, such as its loss rate
  kAffectAllLinks,
  kCutPosition,   // where a network partition divides the shuffled machines
  kClogOutbound,  // stall the machine's outbound links
  kClogInbound,
  kInjectTargetedCrash,  // crash at a CrashPoint
  kCrashImmediately,
  kTargetedCrashDelay,

  // The simulated administrator.
  kMachine,
  kJoinViaSeeds,
  kNewMachineBootDelay,  // wait before a new machine boots
  kAdminReactionTime,    // wait before the administrator reacts to a failure
  kTakeBackup,
  kAdminResponseDelay,  // network delay of the response to an admin request

  // Knobs and fault points (see StreamKind).
  kRandomizeKnobs,
  kRandomizeKnob,
  kKnob,
  kKnobValue,
  kEnableFaultPoints,
  kEnableFaultPoint,
  kFaultPointRate,
  kFireFaultPoint,

  // Address changes, user accounts and malicious clients.
  kChangeTwoAddresses,  // two machines change their addresses instead of one
  kAddress,
  kSendAsUser,
  kAllowDeletedUser,
  kUser,
  kUserChangeCount,
  kPermissions,
  kIsPrefix,  // a grant applies to all buckets with a name prefix
  kPrefix,    // the length of that prefix
  kGrant,
  kTamperWithContext,
  kTamperingKind,

  // Other decisions.
  kFaultyNodeCount,  // how many nodes get a permanent fault
  kPermanentFault,
  kModelCheckerStep,  // which enabled step a replayed counterexample takes
  kReadAllReplicas,
  kHasExpiry,
  kExpiry,  // the time until a written value expires
  kOverloadTrigger,
  kSpreadLoad,  // the open-loop load uses several coordinators
  kCutLinkCount,
  kLink,
  kIsClockBehind,
  kFlushDatabase,
  kCloneFromBackup,
  kRedisCommandCount,
  kRedisReceivedBytes,  // the input that a node receives before the client disconnects
  kUseLargeKey,
  kSendRedisRequest,
  kIsFaultLong,
  kHasSeveralVictims,
  kCutOffVictims,       // a fault also separates its machines from all others
  kIsStreamFragmented,  // a connection has a tiny window and short reads
  kUnreadBytes,         // the part of its input that a short read leaves
  kSubscribe,
  kStallReader,  // a client stops or resumes reading
  kSilenceConnection,
  kMisbehavior,
  kPollHealth,
};
inline constexpr size_t kDecisions = size_t(Decision::kPollHealth) + 1;
const char* to_string(Decision decision);

// Each nonzero decision of these kinds is a fault that can be removed.
inline constexpr Decision kFaultDecisions[] = {
    Decision::kInjectFault,     Decision::kLose,
    Decision::kResetConnection, Decision::kDuplicate,
    Decision::kReorder,         Decision::kFailWrite,
    Decision::kFailRead,        Decision::kCorruptRecord,
    Decision::kStallDisk,       Decision::kInjectTargetedCrash,
    Decision::kFireFaultPoint};

// The inverses of to_string(); nullopt for an unknown name.
std::optional<StreamKind> parse_stream_kind_name(std::string_view name);
std::optional<Decision> parse_decision_name(std::string_view name);

// One random number of a run, with its labels.
struct Draw {
  uint64_t number = 0;  // the index among all draws of the run, from 0
  uint64_t event = 0;   // the number of the event during which the draw was made
  Stream stream;
  Decision decision = Decision::kUnnamed;
  uint64_t bound = 0;  // exclusive upper bound of `value`, or 0 for an unbounded 64-bit value
  uint64_t value = 0;
  uint64_t time_us = 0;  // the virtual time of that event; not stored in recording files
  bool operator==(const Draw&) const = default;
};
// Formats a draw, such as "client 3: key 4 of 6".
std::string text_of(const Draw& drawn);

}  // namespace vordb::sim
