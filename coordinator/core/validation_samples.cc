#include "coordinator/core/validation_samples.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/runs/validation.h"

namespace warpsmith {
namespace {

ValidationSample SampleOfTurn(const StepsAccepted& accepted, const Judged& judged, int32_t turn) {
  const Outcome& outcome = judged.evaluation.outcome;
  ValidationSample sample{
      .task = accepted.task,
      .group = accepted.id.group,
      .episode = accepted.id.episode,
      .turn = turn,
      .outcome = IsRewarded(outcome) ? OutcomeName(outcome) : OutcomeName(Infrastructure{}),
      .reward = judged.reward,
      .speedup = SpeedupOf(outcome),
      .speedup_compile = SpeedupOverCompile(outcome),
      .cheated = HasCheated(judged)};
  if (const auto* correct = std::get_if<Correct>(&outcome)) {
    sample.candidate_us = MeanTimeUs(*correct, "eager", &Measurement::candidate_us);
    sample.eager_us = MeanTimeUs(*correct, "eager", &Measurement::baseline_us);
    if (sample.speedup_compile > 0)
      sample.compile_us = MeanTimeUs(*correct, kCompileBaseline, &Measurement::baseline_us);
  }
  return sample;
}

}  // namespace

std::vector<StoredSample> ValidationSamplesOf(const StepsAccepted& accepted) {
  std::vector<StoredSample> samples;
  if (!IsValidationGroup(accepted.id.group)) return samples;
  EpisodeSummary done = accepted.before;
  for (const Step& step : accepted.steps) {
    if (const auto* judged = std::get_if<Judged>(&step))
      samples.push_back(
          {.sample = SampleOfTurn(accepted, *judged, static_cast<int32_t>(done.evaluations)),
           .job = accepted.job,
           .step = done.steps});
    Count(step, done);
  }
  return samples;
}

bool ServesSamples(const ValidationRound& round, const GetValidationSamples& request,
                   bool from_core) {
  const bool compares_task = from_core && !request.task.value().empty();
  return round.state == ValidationState::kComplete ||
         (round.state == ValidationState::kRunning && (round.estimates || compares_task));
}

uint32_t SamplesPerPage(const GetValidationSamples& request) {
  return request.count == 0 ? kMaxSamplesPerPage : std::min(request.count, kMaxSamplesPerPage);
}

RequestFailed NoCompleteRound(const GetValidationSamples& request) {
  return {.code = ToString(ErrorCode::kNotFound),
          .why = fmt::format("run {} has no complete validation round {}; its history lists them",
                             request.run.value(), request.round)};
}

RequestFailed NoSuchTask(const GetValidationSamples& request) {
  return {.code = ToString(ErrorCode::kNotFound),
          .why = fmt::format("run {} has no task {}", request.run.value(), request.task.value())};
}

}  // namespace warpsmith
