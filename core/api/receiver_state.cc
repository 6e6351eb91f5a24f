#include "core/api/receiver_state.h"

#include <array>

namespace vordb {

namespace {

constexpr std::array<const char*, kReceiverStateCount> kNames = {"ill-formed",
                                                                 "from itself",
                                                                 "misplaced",
                                                                 "held",
                                                                 "no cluster",
                                                                 "foreign",
                                                                 "misaddressed",
                                                                 "non-member",
                                                                 "unknown sender",
                                                                 "unaccepted sender",
                                                                 "unrelated sender",
                                                                 "retired sender",
                                                                 "future dots",
                                                                 "absent",
                                                                 "not created",
                                                                 "dropped",
                                                                 "dropping",
                                                                 "corrupt",
                                                                 "superseded",
                                                                 "unfenced",
                                                                 "draining",
                                                                 "former owner",
                                                                 "receiving",
                                                                 "caught up",
                                                                 "incomplete",
                                                                 "owner",
                                                                 "shard",
                                                                 "no operation",
                                                                 "local",
                                                                 "listing",
                                                                 "broadcaster",
                                                                 "reading one",
                                                                 "reading quorum",
                                                                 "repairing an owner",
                                                                 "waiting",
                                                                 "mutating",
                                                                 "collecting",
                                                                 "writing back",
                                                                 "requesting join",
                                                                 "bootstrapping",
                                                                 "storing",
                                                                 "switching cluster",
                                                                 "rejoining",
                                                                 "joining",
                                                                 "up",
                                                                 "leaving",
                                                                 "down",
                                                                 "removed"};
static_assert(kNames.back() != nullptr, "kNames must have an entry for every state");

}  // namespace

const char* to_string(ReceiverState state) { return kNames[size_t(state)]; }

}  // namespace vordb
