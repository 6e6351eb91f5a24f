#include "server/bench/bench_report.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "server/cli/text_table.h"

namespace vordb::server {
namespace {

using nlohmann::ordered_json;

std::string micros(const Histogram& histogram, double fraction) {
  return histogram.count() == 0
             ? ""
             : fmt::format("{:.0f}", double(histogram.quantile(fraction)) / 1000);
}

ordered_json latency_json(const Histogram& histogram) {
  if (histogram.count() == 0) return nullptr;
  const auto us = [&](double fraction) { return double(histogram.quantile(fraction)) / 1000; };
  return {{"count", histogram.count()},
          {"mean", histogram.mean() / 1000},
          {"p50", us(0.5)},
          {"p90", us(0.9)},
          {"p99", us(0.99)},
          {"p999", us(0.999)},
          {"max", double(histogram.max()) / 1000}};
}

// Formats the value size or set size of a load.
std::string size_text(const LoadSpec& spec) {
  if (spec.type == BucketType::kLww) return fmt::format("{} B", spec.value_bytes);
  return spec.type == BucketType::kOrswot ? fmt::format("{} elements", spec.elements) : "";
}

}  // namespace

std::string bench_table(const std::vector<BenchRow>& rows) {
  TextTable table({"run", "protocol", "type", ">size", ">clients", ">depth", ">reads %", ">ops/s",
                   ">read p50 us", ">p99", ">write p50 us", ">p99", ">errors"});
  for (const BenchRow& row : rows) {
    const LoadSpec& spec = row.spec;
    const LoadResult& result = row.result;
    table.add({row.run, to_string(spec.protocol), vordb::to_string(spec.type), size_text(spec),
               std::to_string(spec.clients), std::to_string(spec.depth),
               std::to_string(spec.read_percent),
               fmt::format("{:.0f}", result.operations_per_second()), micros(result.read_ns, 0.5),
               micros(result.read_ns, 0.99), micros(result.write_ns, 0.5),
               micros(result.write_ns, 0.99), std::to_string(result.errors())});
  }
  return table.to_string();
}

std::string quantile_ms(const Histogram& latency_ns, double fraction) {
  const double ms = double(latency_ns.quantile(fraction)) / 1e6;
  return latency_ns.count() == 0 ? "" : fmt::format("{:.{}f}", ms, ms < 10 ? 2 : ms < 100 ? 1 : 0);
}

std::vector<std::string> open_loop_titles() {
  return {">offered/s", ">goodput/s", ">rejected", ">unknown", ">unsent",
          ">p50 ms",    ">p99 ms",    ">p99.9 ms", ">max ms"};
}

std::vector<std::string> open_loop_cells(const LoadSpec& spec, const LoadResult& result) {
  std::vector<std::string> cells = {std::to_string(spec.rate),
                                    fmt::format("{:.0f}", result.goodput)};
  const uint64_t offered = result.latency_ns.count() + result.rejected;
  for (const uint64_t count : {result.rejected, result.unknown, result.unsent}) {
    const double percent = count == 0 ? 0 : 100 * double(count) / double(offered);
    cells.push_back(count > 0 && percent < 0.1 ? "<0.1%" : fmt::format("{:.3g}%", percent));
  }
  for (const double fraction : {0.5, 0.99, 0.999, 1.0})
    cells.push_back(quantile_ms(result.latency_ns, fraction));
  return cells;
}

std::string open_loop_table(const std::vector<BenchRow>& rows) {
  std::vector<std::string> titles = open_loop_titles();
  titles.insert(titles.begin(), "protocol");
  TextTable table(titles);
  for (const BenchRow& row : rows) {
    std::vector<std::string> cells = open_loop_cells(row.spec, row.result);
    cells.insert(cells.begin(), to_string(row.spec.protocol));
    table.add(cells);
  }
  return table.to_string();
}

std::string balance_table(const BalanceRow& row) {
  TextTable table({">keys", ">partitions", ">min", ">mean", ">max", ">stddev"});
  table.add({std::to_string(row.keys), std::to_string(row.partitions), std::to_string(row.min),
             fmt::format("{:.1f}", row.mean), std::to_string(row.max),
             fmt::format("{:.1f}", row.stddev)});
  return table.to_string();
}

std::string bench_json(const BenchRow& row) {
  const LoadSpec& spec = row.spec;
  const LoadResult& result = row.result;
  const ordered_json json = {{"run", row.run},
                             {"protocol", to_string(spec.protocol)},
                             {"type", vordb::to_string(spec.type)},
                             {"clients", spec.clients},
                             {"depth", spec.depth},
                             {"threads", spec.threads},
                             {"read_percent", spec.read_percent},
                             {"keys", spec.keys},
                             {"zipfian", spec.is_zipfian},
                             {"nodes", spec.nodes.size()},
                             {"offered_per_s", spec.rate},
                             {"value_bytes", spec.value_bytes},
                             {"elements", spec.elements},
                             {"operations", result.operations()},
                             {"seconds", result.seconds},
                             {"ops_per_s", result.operations_per_second()},
                             {"client_cpu_seconds", result.cpu_seconds},
                             {"not_found", result.not_found},
                             {"errors", result.errors()},
                             {"rejected", result.rejected},
                             {"unknown", result.unknown},
                             {"unsent", result.unsent},
                             {"goodput_per_s", result.goodput},
                             {"latency_us", latency_json(result.latency_ns)},
                             {"first_error", result.first_error},
                             {"read_us", latency_json(result.read_ns)},
                             {"write_us", latency_json(result.write_ns)}};
  return json.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

std::string balance_json(const BalanceRow& row) {
  return ordered_json({{"run", "balance"},
                       {"keys", row.keys},
                       {"partitions", row.partitions},
                       {"least", row.min},
                       {"mean", row.mean},
                       {"most", row.max},
                       {"deviation", row.stddev}})
      .dump();
}

}  // namespace vordb::server
