#include "sim/random/knob_randomization.h"

#include <string>

#include "core/env/knobs.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kRandomizePerMillion = 500'000;

}  // namespace

const std::vector<KnobSpec>& knob_specs() {
  static const std::vector<KnobSpec> kRows = {
      {"list_parallelism", &Knobs::list_parallelism, {1, 2}},
      {"list_failover_us", &Knobs::list_failover_us, {50'000, 1'500'000}},
      {"read_failover_us", &Knobs::read_failover_us, {20'000, 1'500'000}},
      {"max_retry_rounds", &Knobs::max_retry_rounds, {1, 8}},
      {"avoid_local_us", &Knobs::avoid_local_us, {1, 10'000'000}},
      {"retry_us", &Knobs::retry_us, {60'000, 700'000}},
      {"max_retry_us", &Knobs::max_retry_us, {250'000, 2'000'000}},
      {"retries_per_tick", &Knobs::retries_per_tick, {4, 1000}},
      {"queue_timeout_us", &Knobs::queue_timeout_us, {500'000, 2'000'000}},
      {"initial_reads", &Knobs::initial_reads, {1, UINT32_MAX}},
      {"digest_resend_intervals", &Knobs::digest_resend_intervals, {1, 20}},
      {"report_ticks", &Knobs::report_ticks, {1, 30}},
      {"report_check_ticks", &Knobs::report_check_ticks, {1, 7}},
      {"config_update_us", &Knobs::config_update_us, {10'000, 600'000}},
      {"max_missed_heartbeats", &Knobs::max_missed_heartbeats, {3, 12}},
      {"start_wait_intervals", &Knobs::start_wait_intervals, {1, 10}},
      {"join_retry_us", &Knobs::join_retry_us, {100'000, 1'500'000}},
      {"join_empty_reports", &Knobs::join_empty_reports, {3, 6}},
      {"move_report_us", &Knobs::move_report_us, {50'000, 1'500'000}},
      {"move_propose_us", &Knobs::move_propose_us, {50'000, 2'000'000}},
      {"move_failover_us", &Knobs::move_failover_us, {1'000'000, 8'000'000}},
      {"rebuild_exclusive_us", &Knobs::rebuild_exclusive_us, {0, 40'000'000}},
      {"move_cutover_wait_us", &Knobs::move_cutover_wait_us, {2'000'000, 20'000'000}},
      {"paxos_resend_us", &Knobs::paxos_resend_us, {20'000, 600'000}},
      {"paxos_timeout_us", &Knobs::paxos_timeout_us, {300'000, 3'000'000}},
      {"paxos_backoff_us", &Knobs::paxos_backoff_us, {1'000, 500'000}},
      {"hlc_bound_lead_ms", &Knobs::hlc_bound_lead_ms, {200, 2000}},
      {"hlc_bound_lead_ahead_ms", &Knobs::hlc_bound_lead_ahead_ms, {50, 2000}},
      {"own_clock_lead", &Knobs::own_clock_lead, {1, 9}},
      {"journal_segment_bytes", &Knobs::journal_segment_bytes, {1, 2000}},
      {"journal_segment_intervals", &Knobs::journal_segment_intervals, {0, 6}},
      {"max_journaled_bytes", &Knobs::max_journaled_bytes, {0, 20}},
      {"home_wait_us", &Knobs::home_wait_us, {0, 1'000'000}},
      {"comparison_wait_us", &Knobs::comparison_wait_us, {100'000, 1'000'000}},
      {"max_strips", &Knobs::max_strips, {1, 10}},
      {"max_waiting_merge_bytes", &Knobs::max_waiting_merge_bytes, {1000, 10'000}},
      {"max_body_bytes", &Knobs::max_body_bytes, {1, 2000}},
      {"max_body_dots", &Knobs::max_body_dots, {1, 7}},
      {"max_body_requested", &Knobs::max_body_requested, {1, 8}},
      {"max_gossip_dots", &Knobs::max_gossip_dots, {1, 17}},
      {"catch_up_timeout_intervals", &Knobs::catch_up_timeout_intervals, {1, 8}},
      {"catch_up_threshold", &Knobs::catch_up_threshold, {1, 1000}},
      {"max_entry_dots", &Knobs::max_entry_dots, {1, 2}},
      {"max_catch_ups", &Knobs::max_catch_ups, {1, 2}},
      {"max_distant_transfers", &Knobs::max_distant_transfers, {2, 8}},
      {"fast_page_records", &Knobs::fast_page_records, {1, 5}},
      {"max_fast_scans", &Knobs::max_fast_scans, {1, 100}},
      {"max_push_entries", &Knobs::max_push_entries, {20, 200}},
      {"max_key_delta_bytes", &Knobs::max_key_delta_bytes, {300, 1500}},
      {"max_fetches", &Knobs::max_fetches, {1, 2}},
      {"fetch_retry_us", &Knobs::fetch_retry_us, {300'000, 6'000'000}},
      {"max_fetch_attempts", &Knobs::max_fetch_attempts, {1, 20}},
      {"fetch_scan_records", &Knobs::fetch_scan_records, {1, 10}},
      {"part_records", &Knobs::part_records, {1, 9}},
      {"part_bytes", &Knobs::part_bytes, {1, 3000}},
      {"snapshot_idle_timeout_us", &Knobs::snapshot_idle_timeout_us, {3'000'000, 100'000'000}},
      {"list_page_records", &Knobs::list_page_records, {1, 3}},
      {"sweep_page_records", &Knobs::sweep_page_records, {1, 3}},
      {"max_step_entries", &Knobs::max_step_entries, {2, 20}},
      {"max_purge_steps", &Knobs::max_purge_steps, {1, 4}},
      {"purge_stagger_ms", &Knobs::purge_stagger_ms, {1, 2000}},
      {"max_early_acks", &Knobs::max_early_acks, {0, 1}},
      {"scrub_records", &Knobs::scrub_records, {1, 10}},
      {"scrub_timeout_us", &Knobs::scrub_timeout_us, {500'000, 10'000'000}},
      {"scrub_records_per_s", &Knobs::scrub_records_per_s, {5'000, 1'000'000}},
  };
  return kRows;
}

const KnobSpec* find_knob(std::string_view name) {
  for (const KnobSpec& row : knob_specs()) {
    if (name == row.name) return &row;
  }
  return nullptr;
}

Knobs draw_knobs(const ChoiceStream& choices, uint32_t max_count) {
  Knobs knobs;
  for (uint32_t one = 0; one < max_count; ++one) {
    if (!choices.chance(Decision::kRandomizeKnob, kRandomizePerMillion)) continue;
    const KnobSpec& row = knob_specs()[choices.below(Decision::kKnob, knob_specs().size())];
    knobs.*row.value = row.extremes[choices.below(Decision::kKnobValue, row.extremes.size())];
  }
  return knobs;
}

std::string text_of(const Knobs& knobs) {
  std::string text;
  for (const KnobSpec& row : knob_specs()) {
    if (knobs.*row.value == kDefaultKnobs.*row.value) continue;
    if (!text.empty()) text += ", ";
    text += std::string(row.name) + "=" + std::to_string(knobs.*row.value);
  }
  return text;
}

}  // namespace vordb::sim
