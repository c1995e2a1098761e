#include "common/client/report_rows.h"

#include <iterator>
#include <variant>

#include "common/model/outcomes/outcome.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

std::pair<bool, double> RankInReport(const BestRow& row) {
  const Outcome& outcome = (row.confirmation ? *row.confirmation : row.evaluation).outcome;
  return {row.confirmation && IsCorrect(outcome), SpeedupOf(outcome)};
}

Json TrimmedEvaluation(const Evaluation& evaluation) {
  const auto* correct = std::get_if<Correct>(&evaluation.outcome);
  if (correct == nullptr) {
    const char* name = UnionOf<Outcome>::kNames[evaluation.outcome.index()];
    return ObjectOf("outcome", ObjectOf(name, Json::object()));
  }
  Json measurements = Json::array();
  for (const Measurement& measurement : correct->measurements) {
    Json figures = ObjectOf("baseline", measurement.baseline);
    SetMember(figures, "comparison", ToJson(measurement.comparison));
    SetMember(figures, "candidate_us", ToJson(measurement.candidate_us));
    SetMember(figures, "bytes", ToJson(measurement.bytes));
    SetMember(figures, "flops", ToJson(measurement.flops));
    measurements.push_back(std::move(figures));
  }
  Json timed = ObjectOf("speedup", correct->speedup);
  SetMember(timed, "measurements", std::move(measurements));
  Json peaks = ObjectOf("peak_bandwidth_bytes_per_s", evaluation.device.peak_bandwidth_bytes_per_s);
  SetMember(peaks, "peak_flops_per_s", ToJson(evaluation.device.peak_flops_per_s));
  Json json = ObjectOf("outcome", ObjectOf("correct", std::move(timed)));
  SetMember(json, "device", std::move(peaks));
  return json;
}

std::string TrimmedLine(const BestRow& row, const std::string& starter) {
  const std::string source = row.candidate.empty() ? "" : "// This source is not in the report.";
  Json json = ObjectOf("task", ToJson(row.task));
  SetMember(json, "outcomes", ToJson(row.outcomes));
  SetMember(json, "candidate", source);
  SetMember(json, "evaluation", TrimmedEvaluation(row.evaluation));
  SetMember(json, "number", ToJson(row.number));
  SetMember(json, "confirmation", row.confirmation ? TrimmedEvaluation(*row.confirmation) : Json());
  SetMember(json, "starter", starter);
  SetMember(json, "improvements", ToJson(row.improvements));
  SetMember(json, "trimmed", ToJson(true));
  return JsonLine(json);
}

}  // namespace

void ReportRows::Add(BestTable page) {
  for (BestRow& row : page.rows) {
    const auto rank = RankInReport(row);
    whole_.emplace(rank, std::move(row));
    if (whole_.size() <= kMaxWholeRows) continue;
    const auto slowest = std::prev(whole_.end());
    trimmed_[slowest->second.task] = TrimmedLine(slowest->second, "");
    whole_.erase(slowest);
  }
}

void ReportRows::KeepStarter(const BestRow& row) {
  if (IsTrimmed(row.task)) trimmed_[row.task] = TrimmedLine(row, row.starter);
}

std::vector<uint64_t> ReportRows::FastestNumbers() const {
  std::vector<uint64_t> numbers;
  numbers.reserve(whole_.size());
  for (const auto& [rank, row] : whole_) numbers.push_back(row.number);
  return numbers;
}

std::map<TaskId, std::string> ReportRows::TakeLines() && {
  for (const auto& [rank, row] : whole_) trimmed_[row.task] = JsonLine(ToJson(row));
  return std::move(trimmed_);
}

}  // namespace warpsmith
