// The profiles of random histories: the weights of their actions and target keys.
#include "sim/histories/vnode_history.h"

namespace vordb::sim {

namespace {

using Action = HistoryAction;
using Target = HistoryTarget;
using Actions = HistoryProfile::Weights<HistoryAction>;
using Targets = HistoryProfile::Weights<HistoryTarget>;

// The weights common to all profiles, which total about 1000, plus `more`.
Actions actions(Actions more) {
  Actions all{{Action::kMutate, 400},      {Action::kSettle, 150},   {Action::kFlush, 50},
              {Action::kNetworkStep, 200}, {Action::kAdvance, 100},  {Action::kAdvancePastTtl, 5},
              {Action::kStepClock, 17},    {Action::kRestart, 17},   {Action::kRepair, 17},
              {Action::kSweep, 20},        {Action::kSlowReads, 30}, {Action::kFailReads, 20}};
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

Targets targets(Targets more) {
  Targets all{{Target::kRegister, 10},   {Target::kDeletedRegister, 10},
              {Target::kSet, 20},        {Target::kContendedSet, 15},
              {Target::kCounter, 10},    {Target::kResetCounter, 10},
              {Target::kTtlRegister, 5}, {Target::kTtlSet, 10},
              {Target::kTtlCounter, 5},  {Target::kRenewedSet, 5}};
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

std::vector<HistoryProfile> make_profiles() {
  return {
      {"plain", actions({}), targets({})},
      {"wipes",
       actions({{Action::kWipe, 10},
                {Action::kWipeTwo, 5},
                {Action::kApplyConfig, 10},
                {Action::kSync, 10},
                {Action::kAdvancePastTtl, 5},
                {Action::kPurge, 10},
                {Action::kPurgeAlone, 10},
                {Action::kSyncWithSlowOwner, 20}}),
       targets({{Target::kTtlSet, 20}})},
      {"restores", actions({{Action::kCloneDisk, 15}, {Action::kRestoreDisk, 12}}), targets({})},
      {"skews",
       actions({{Action::kStepClock, 30}, {Action::kStepClockFar, 20}, {Action::kSweep, 30}}),
       targets({{Target::kDeletedRegister, 20},
                {Target::kResetCounter, 20},
                {Target::kTtlRegister, 20},
                {Target::kTtlCounter, 20}})},
      {"laggard", actions({{Action::kSyncWithSlowOwner, 60}, {Action::kDropEntry, 20}}),
       targets({{Target::kDeletedRegister, 40},
                {Target::kResetCounter, 40},
                {Target::kTtlRegister, 10},
                {Target::kTtlCounter, 10}})},
      {"drops",
       actions(
           {{Action::kCreateBucket, 20}, {Action::kDropBucket, 15}, {Action::kApplyConfig, 60}}),
       targets({{Target::kTransientBucket, 60}})},
      {"drops_wipes",
       actions({{Action::kCreateBucket, 20},
                {Action::kDropBucket, 15},
                {Action::kApplyConfig, 60},
                {Action::kWipe, 10}}),
       targets({{Target::kTransientBucket, 60}})},
      {"late",
       actions({{Action::kSaveMessage, 60},
                {Action::kDeliverSaved, 40},
                {Action::kDeliverFuzzed, 20},
                {Action::kWipe, 6},
                {Action::kApplyConfig, 10},
                {Action::kSyncWithSlowOwner, 15},
                {Action::kRestart, 15}}),
       targets({})},
      {"purges",
       actions({{Action::kAdvancePastTtl, 25},
                {Action::kSweep, 20},
                {Action::kPurge, 40},
                {Action::kPurgeAlone, 10},
                {Action::kSyncWithSlowOwner, 20}}),
       targets({{Target::kTtlSet, 60}, {Target::kRenewedSet, 60}, {Target::kTtlCounter, 30}})},
  };
}

}  // namespace

const std::vector<HistoryProfile>& history_profiles() {
  static const std::vector<HistoryProfile> kProfiles = make_profiles();
  return kProfiles;
}

}  // namespace vordb::sim
