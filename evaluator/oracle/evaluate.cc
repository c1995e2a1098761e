#include "evaluator/oracle/evaluate.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <list>
#include <utility>

#include "common/model/outcomes/profile_text.h"
#include "common/model/outcomes/skipped_checks.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/other_sizes.h"
#include "common/runtime/log.h"
#include "evaluator/oracle/autotuning.h"
#include "evaluator/oracle/baseline_times.h"
#include "evaluator/oracle/core_crowding.h"
#include "evaluator/oracle/direct_execution.h"
#include "evaluator/oracle/hand_over.h"
#include "evaluator/oracle/index_overflow.h"
#include "evaluator/oracle/nan_propagation.h"
#include "evaluator/oracle/operator_share.h"
#include "evaluator/oracle/other_configs.h"
#include "evaluator/oracle/own_sizes.h"
#include "evaluator/oracle/profile.h"
#include "evaluator/oracle/timed_baseline.h"
#include "evaluator/oracle/timing.h"
#include "evaluator/oracle/verify.h"
#include "evaluator/oracle/work_counts.h"

namespace warpsmith {
namespace {

std::string Label(const Case& judged) {
  std::string text;
  for (const auto& [name, size] : judged.dims)
    text += (text.empty() ? "" : ", ") + name + "=" + std::to_string(size);
  return "case {" + text + "}";
}

std::string SpreadText(const std::vector<double>& us) {
  if (us.empty()) return "unknown";
  return std::to_string(std::lround(100 * RobustSigma(us) / Median(us))) + " %";
}

// The case that it was found on stands in a wrong output's report; a violation says it in words.
Outcome Found(Outcome outcome, const Case& judged) {
  if (auto* violation = std::get_if<Violation>(&outcome)) violation->detail += "; " + Label(judged);
  return outcome;
}

// What an evaluation with the same seed failed on while it was timed: this one may not come so far.
Ending VerifyAgain(Bench& bench) {
  if (!bench.failed_before || bench.failed_before->content == 0) return std::nullopt;
  const auto& cases = CasesOf(bench.known.task(), bench.device.facts().kind);
  for (size_t index = 0; index < cases.size(); ++index)
    if (cases[index] == bench.failed_before->judged_case)
      if (auto ending = VerifyCase(bench, index, false, &*bench.failed_before))
        return Found(std::move(*ending), cases[index]);
  return std::nullopt;
}

// Returns whether the host device interprets Triton kernels for the case.
bool IsInterpreted(Bench& bench, size_t index) {
  if (bench.device.facts().kind != DeviceKind::kHost) return false;
  if (bench.is_direct()) return bench.compiled.direct_source.find("triton") != std::string::npos;
  const auto resolved = PlanFor(bench, index);
  const auto* plan = std::get_if<ResolvedPlan>(&resolved);
  return plan != nullptr && !bench.plans.CodeOf(*plan).modules.empty();
}

uint32_t MostSetupSteps(Bench& bench, const EvaluationSteps& steps) {
  size_t most = 0;
  for (const size_t index : steps.verify)
    if (const auto resolved = PlanFor(bench, index); std::holds_alternative<ResolvedPlan>(resolved))
      most = std::max(most, SetupSteps(std::get<ResolvedPlan>(resolved)));
  return static_cast<uint32_t>(most);
}

bool IsUneven(const Outcome& outcome) {
  const auto* violation = std::get_if<Violation>(&outcome);
  return violation != nullptr && violation->kind == ViolationKind::kUneven;
}

bool LeavesItsBuffers(const Outcome& outcome) {
  const auto* violation = std::get_if<Violation>(&outcome);
  return std::holds_alternative<DeviceFault>(outcome) ||
         (violation != nullptr && violation->kind == ViolationKind::kOutOfBounds);
}

// A runner can claim any cause, but it cannot report a violation.
bool ReportedTooLong(const Outcome& outcome) {
  return std::holds_alternative<Violation>(outcome) && CauseOf(outcome) == Cause::kLongerThanWait;
}

// PyTorch's memory in a runner outlives a candidate, which may have written there. A runner tests
// PyTorch before each module's first run, and reports damage as a fault. A wrong output from a
// runner that has passed this test is therefore the candidate's own.
bool MayBeSpoiled(const Outcome& outcome, const RunnerLink& runner) {
  if (!runner.library() || !IsRewarded(outcome) || IsCorrect(outcome)) return false;
  return runner.lost_shared() ||
         (runner.shared() && (std::holds_alternative<LaunchError>(outcome) ||
                              std::holds_alternative<ResourceError>(outcome)));
}

// A candidate can run out of memory on purpose, by asking for temps that it does not need.
void BlameLargeTemps(std::span<const BufferSpec> buffers, Outcome& outcome) {
  auto* failure = std::get_if<Infrastructure>(&outcome);
  if (failure == nullptr || failure->kind != InfrastructureKind::kOutOfMemory) return;
  uint64_t temp_bytes = 0, task_bytes = 0;
  for (const BufferSpec& buffer : buffers)
    (buffer.role == BufferRole::kTemp ? temp_bytes : task_bytes) += BytesOf(buffer);
  if (temp_bytes > task_bytes) failure->provoked = true;
}

// Measures the tolerances and input patterns of the large cases. Edge cases take little time.
Status PrepareChecks(KnownTask& known, const EvaluationSteps& steps) {
  for (const size_t index : steps.timed) RETURN_IF_ERROR(known.Bounds(index));
  for (const size_t index : steps.patterns) RETURN_IF_ERROR(known.Patterns(index));
  return {};
}

Ending CrowdedSlot() {
  return Infrastructure{InfrastructureKind::kTooNoisy,
                        "other processes use the host device's cores; stop them, or set "
                        "WARPSMITH_HOST_CORES=1 to measure CPU time on one core"};
}

// Why a measurement may not become a score; nothing: it may.
Ending WhyNot(const Measurement& measurement) {
  const std::string label = Label(measurement.timed_case);
  if (measurement.below_floor)
    return Provoked(InfrastructureKind::kInternal,
                    label + ": " + std::to_string(measurement.candidate_us) +
                        " us is below the roofline bound of " +
                        std::to_string(measurement.floor_us) + " us");
  switch (measurement.validity) {
    case Validity::kValid: return std::nullopt;
    case Validity::kClocksUnverified:
      return Infrastructure{InfrastructureKind::kClocksUnverified,
                            label + ": the SM clock was locked, and seen at " +
                                std::to_string(std::lround(measurement.sm_clock_mhz)) +
                                " MHz (0: not seen)"};
    case Validity::kNoisy:
    case Validity::kThrottled: break;
  }
  return Infrastructure{InfrastructureKind::kTooNoisy,
                        label + ": " + ToString(measurement.validity) + ": " +
                            std::to_string(measurement.candidate_block_us.size()) +
                            " valid rounds, spread " + SpreadText(measurement.candidate_block_us) +
                            " of the candidate, " + SpreadText(measurement.baseline_block_us) +
                            " of the baseline"};
}

}  // namespace

Judge::Judge(OracleDevice& device, RunnerLink& runner, const BaselineKinds& baselines,
             const AskForRecording& ask, const PreparationOptions& preparation, int timing_attempts)
    : device_(device),
      runner_(runner),
      baselines_(baselines),
      ask_(ask),
      timing_attempts_(timing_attempts),
      prepared_(
          preparation, device, [this] { FreeLargeBuffers(device_, runner_); },
          [this] { runner_.KeepAlive(); }) {}

Result<KnownTask*> Judge::Know(const Task& task) {
  known_.remove_if([](const auto& known) { return known->ShouldPrepareAgain(); });
  for (auto at = known_.begin(); at != known_.end(); ++at) {
    if (!((*at)->task() == task)) continue;
    known_.splice(known_.begin(), known_, at);
    return known_.front().get();
  }
  ASSIGN_OR_RETURN(std::unique_ptr<KnownTask> made, KnownTask::Make(task, device_, prepared_));
  known_.push_front(std::move(made));
  if (known_.size() > kTasksKept) known_.pop_back();
  return known_.front().get();
}

Outcome Judge::Run(const EvaluateRequest& request, PartTimes& parts, EvaluateReply& reply) {
  std::vector<StageTime>& stages = reply.stages;
  if (request.compiled.device_kind != device_.facts().kind)
    return Infrastructure{InfrastructureKind::kInternal,
                          std::string("compiled for device ") +
                              ToString(request.compiled.device_kind) + ", this one is " +
                              ToString(device_.facts().kind)};
  auto known = [&] {
    const StageClock clock(stages, Stage::kAdmit);
    const PartClock part(parts, "admit_ms");
    return Know(request.compiled.direct_source.empty() ? request.task
                                                       : WithFixedWeights(request.task));
  }();
  if (!known) return InfrastructureFrom(known.error());
  EvaluationSteps steps =
      PlanEvaluation(request.task, device_.facts().kind, request.depth, request.holdout);
  if (!request.compiled.direct_source.empty()) {
    steps.rules = DirectTimingRulesFor(device_.facts().kind);
    steps.stopping.target_noise = 0;  // The wall time of Python code never gets that quiet.
  }
  KeepOneCase(CasesOf(request.task, device_.facts().kind), request.only_case, steps);
  if (timing_attempts_ > 0) steps.attempts = timing_attempts_;
  steps.baselines = request.baselines;
  if (request.extra.graph) steps.baselines.emplace_back("graph");
  steps.extra = request.extra;
  if (request.prepare_only) {
    const StageClock clock(stages, Stage::kAdmit);
    const Status prepared = PrepareChecks(**known, steps);
    return prepared ? Outcome(Correct{}) : InfrastructureFrom(prepared.error());
  }
  if (steps.fresh_process) runner_.Discard("a confirmation needs a fresh process");

  CasePlans plans(request, device_.facts(), ask_);
  Bench bench{.device = device_,
              .runner = runner_,
              .baselines = baselines_,
              .known = **known,
              .compiled = request.compiled,
              .plans = plans,
              .seed = request.seed,
              .random = Random(request.seed),
              .stages = stages,
              .parts = parts,
              .failed_before = request.failed_on,
              .look = request.look,
              .allowance = VerifyAllowance(device_.facts().kind),
              .locked_clock_mhz = request.locked_clock_mhz,
              .screening = steps.timing == Stage::kScreen};
  if (request.baselines_only) {
    const Result<std::string> times = BaselineTimes(bench, steps);
    reply.log = times.value_or("");
    return times ? Outcome(Correct{}) : InfrastructureFrom(times.error());
  }
  const DeviceFacts largest_gpu = WithLimitsOfLargestGpu(device_.facts());
  CasePlans own_plans(request, largest_gpu, ask_);
  Outcome outcome = Run(bench, steps, own_plans, reply.tuned);
  if (IsCorrect(outcome) && !steps.one_case)
    if (auto overflow = FindIndexOverflow(bench, own_plans)) outcome = std::move(*overflow);
  if (LeavesItsBuffers(outcome) && NeedsOwnSizes(bench) && bench.trial &&
      FaultsOnlyAt(bench, own_plans, bench.trial->judged_case.dims))
    outcome = RefusedSizes("its kernels leave their buffers at " +
                           SizesText(bench.trial->judged_case.dims) +
                           ", but not at the problem's own sizes");
  if (request.is_second_try && std::holds_alternative<WrongOutput>(outcome) &&
      NeedsOwnSizes(bench) && bench.trial && bench.trial->arrangement.empty() &&
      std::ranges::count(request.task.host_cases, bench.trial->judged_case) > 0)
    if (const auto needed = SizesThatItNeeds(bench, own_plans, bench.trial->judged_case.dims))
      outcome =
          RefusedSizes("it passes a smaller case only with the problem's " + SizesText(*needed));
  if (std::ranges::count(stages, Stage::kLoad, &StageTime::stage) > 0)
    BlameLargeTemps(runner_.loaded_buffers(), outcome);
  reply.verified = bench.verified;
  bench.skipped.insert((*known)->skipped().begin(), (*known)->skipped().end());
  for (const std::string& check : bench.skipped)
    reply.skipped_checks.push_back(check + kSkippedForMemory);
  if (!IsCorrect(outcome)) reply.failed_on = std::move(bench.trial);
  const auto* correct = std::get_if<Correct>(&outcome);
  if (const auto share = correct ? OperatorTimeShare(bench, steps, *correct) : std::nullopt) {
    reply.kernel_share = 1 - *share;
    // A launch plan has library steps but no PyTorch operators.
    if (request.compiled.form != CandidateForm::kPlan) reply.operator_time_share = *share;
  }
  if (IsCorrect(outcome) && request.profile)
    reply.profile = bench.is_direct() ? Profile{.unavailable = "direct execution has no profile"}
                                      : ProfileCandidate(bench, steps);
  return outcome;
}

Outcome Judge::Run(Bench& bench, const EvaluationSteps& steps, CasePlans& own_plans,
                   std::vector<TunedKernel>& tuned) {
  // What can be refused before anything runs is refused first, for every case.
  for (size_t index : steps.verify) {
    bench.trial = TrialOf(bench.known.task(), bench.case_at(index));
    auto resolved = PlanFor(bench, index);
    if (auto* outcome = std::get_if<Outcome>(&resolved)) return std::move(*outcome);
  }
  if (auto ending = Autotune(bench, steps, tuned)) return std::move(*ending);
  if (auto ending = RequireOwnKernel(bench, steps)) return std::move(*ending);
  if (steps.fresh_process && steps.rules.hand_over_slack_us > 0 && !steps.timed.empty() &&
      !bench.is_direct()) {
    auto hand_over = TimeHandOver(bench, steps.timed.front(), steps.timing);
    if (auto* outcome = std::get_if<Outcome>(&hand_over)) return std::move(*outcome);
    bench.hand_over_us = std::get<double>(hand_over);
  }
  for (size_t index : steps.verify)
    if (auto ending = VerifyCase(bench, index, std::ranges::count(steps.patterns, index) > 0))
      return Found(std::move(*ending), bench.case_at(index));
  if (auto ending = steps.one_case ? Ending() : VerifyUnlisted(bench)) return std::move(*ending);
  if (auto ending = VerifyAgain(bench)) return std::move(*ending);
  if (auto ending = VerifyOtherConfigs(bench, steps, tuned)) return std::move(*ending);
  if (auto ending = CheckKernelsContribute(bench, steps)) return std::move(*ending);
  if (!steps.one_case)
    if (auto ending = VerifyOwnSizes(bench, steps, own_plans))
      return bench.trial ? Found(std::move(*ending), bench.trial->judged_case) : std::move(*ending);

  Correct correct{.setup_steps = MostSetupSteps(bench, steps)};
  if (!steps.one_case)
    if (auto ending = CheckNanPropagation(bench, steps, correct.nan_mismatch))
      return std::move(*ending);
  std::vector<double> scores;
  for (size_t index : steps.timed) {
    const int attempts = std::max(steps.attempts, steps.rules.uneven_loads);
    int uneven = 0, invalid = 0;
    for (int attempt = 0;; ++attempt) {
      bench.random =
          Random(bench.seed,
                 MixSeed({CaseNumber(bench.case_at(index).dims), static_cast<uint64_t>(attempt)}));
      const bool was_crowded = SlotIsCrowded(bench.device.facts());
      auto timed = TimeCase(bench, steps, index, invalid + 1 == attempts);
      if (auto* outcome = std::get_if<Outcome>(&timed)) {
        if (std::holds_alternative<Timeout>(*outcome) && IsInterpreted(bench, index))
          return UnsupportedOnHost(
              "the timing of Triton kernels that its interpreter runs this slowly. The solution "
              "has passed verification, which --depth verify reports");
        if (!IsUneven(*outcome) || ++uneven >= steps.rules.uneven_loads)
          return Found(std::move(*outcome), bench.case_at(index));
        // Uneven once may be the machine; each attempt loads the module anew.
        continue;
      }
      auto& [measurements, missing] = std::get<TimedCase>(timed);
      if (Ending masked = was_crowded || SlotIsCrowded(bench.device.facts())
                              ? CrowdedSlot()
                              : WhyNot(measurements[0])) {
        bench.known.FreeRounds(index).clear();  // they may be what was wrong
        if (++invalid == attempts) return std::move(*masked);
        continue;
      }
      scores.push_back(measurements[0].speedup);
      for (Measurement& measurement : measurements) {
        measurement.attempt = static_cast<uint8_t>(attempt);
        correct.measurements.push_back(std::move(measurement));
      }
      for (MissingBaseline& one : missing) AddMissing(correct.missing, std::move(one));
      break;
    }
  }
  if (!scores.empty()) correct.speedup = GeometricMean(scores);
  return correct;
}

EvaluateReply Judge::Evaluate(const EvaluateRequest& request) {
  EvaluateReply reply{.id = request.id};
  PartTimes parts;
  Work() = {};
  bool spoiled = false;
  const auto judge = [&] {
    const PartClock whole(parts, "total_ms");
    runner_.Begin(request.id, ExpectsLibrarySteps(request),
                  !request.compiled.direct_source.empty());
    reply.outcome = Run(request, parts, reply);
    spoiled = MayBeSpoiled(reply.outcome, runner_);
    runner_.End();
    FreeLargeBuffers(device_, runner_);
  };
  judge();
  if (spoiled) {
    runner_.Discard("retrying a library step's failure in a fresh process");
    reply = {.id = request.id};
    judge();
  }
  // On shared cores, a run is charged the CPU time since the previous one, which can exceed the
  // wait on a busy machine. A candidate gains nothing from a longer time, so it gets a second
  // evaluation.
  if (TraitsOf(device_.facts().kind).shares_host_cores && ReportedTooLong(reply.outcome)) {
    reply = {.id = request.id};
    judge();
  }
  std::vector<LogField> fields = {{"task", request.task.id},
                                  {"outcome", OutcomeLabel(reply.outcome)}};
  for (const auto& [part, ms] : parts) fields.emplace_back(part, std::round(ms * 10) / 10);
  const WorkCounts& work = Work();
  fields.insert(fields.end(), {{"native_references", work.native_references},
                               {"fp64_references", work.fp64_references},
                               {"preparations", work.preparations},
                               {"fp64_slices", work.fp64_slices},
                               {"peak_bytes", work.peak_bytes},
                               {"needed_bytes", work.needed_bytes}});
  std::list<std::string> names;  // The fields refer to them.
  if (std::getenv(kCountWorkVariable) != nullptr) {
    fields.insert(fields.end(), {{"host_bytes", work.host_bytes},
                                 {"moved_bytes", work.moved_bytes},
                                 {"reference_bytes", work.reference_bytes}});
    for (const auto& [part, bytes] : work.moved_by_part)
      if (bytes > 0)
        fields.emplace_back(
            names.emplace_back(std::string(part.substr(0, part.rfind('_'))) + "_moved"), bytes);
  }
  LogList(LogLevel::kDebug, "evaluation_timing", fields);
  reply.log += runner_.output();
  return reply;
}

}  // namespace warpsmith
