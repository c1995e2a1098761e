#include "devices/host/host_runner_device.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "devices/device/buffer_content.h"
#include "devices/host/cpu_facts.h"
#include "devices/host/fault_text.h"
#include "devices/host/host_binary.h"
#include "devices/host/host_program.h"

namespace warpsmith {
namespace {

constexpr int kHandOverSamples = 15;
// What a worker takes to go to sleep once its last block is done.
constexpr double kSettleUs = 10;
constexpr double kLeastRunUs = 0.01;  // a run takes some time, whatever the clock says

Failed Internal(std::string detail) {
  return {Infrastructure{InfrastructureKind::kInternal, std::move(detail)}, ""};
}

}  // namespace

HostRunnerDevice::HostRunnerDevice(HostRunnerOptions options)
    : options_(options), flusher_(PrivateCacheBytes()) {
  if (options_.workers <= 0) options_.workers = LaneCores();
}

std::optional<Failed> HostRunnerDevice::Command(const host::Command& command,
                                                std::span<const int> fds) {
  if (process_ == nullptr) return Internal("host device: no module is loaded");
  // A launch whose first blocks take half of the limit would exceed it anyway.
  const auto answer = watch_ != nullptr ? process_->Obey(command, fds, options_.run_limit, watch_,
                                                         watch_->limit() / 2)
                                        : process_->Obey(command, fds, options_.run_limit);
  if (answer && answer->ok != 0) {
    if (clock_) charged_us_ = clock_->Now();
    if (work_) worked_us_ = work_->Now();
    counted_ = {static_cast<double>(answer->work[host::kScalarFlops]),
                static_cast<double>(answer->work[host::kVectorFlops]),
                static_cast<double>(answer->work[host::kAccessedBytes])};
    return std::nullopt;
  }
  std::string output = process_->TakeOutput();
  if (answer && !has_run_) return Internal(fmt::format("host device: {}", answer->text));
  if (answer) {
    process_.reset();
    return Failed{DeviceFault{"the candidate overwrote its runtime's memory"}, std::move(output)};
  }
  const Outcome outcome = DescribeDeath(process_->Death(), plan_, kernels_);
  process_.reset();
  return Failed{outcome, std::move(output)};
}

RunnerDevice::Reply HostRunnerDevice::Load(const LoadModule& module) {
  process_.reset();
  race_checker_.reset();
  clock_.reset();
  work_.reset();
  untimed_runs_ = 0;
  has_run_ = false;
  bound_.clear();
  triton_output_.clear();
  triton_output_taken_ = 0;
  plan_ = module.plan;
  kernels_ = module.kernels;
  if (options_.library)
    options_.library->Begin(plan_);
  else if (LibrarySteps(plan_) > 0)
    return Internal("host device: a plan with library steps, and no library");
  if (OnlyUnloads(module)) return Done{};
  auto triton = TritonLaunches::Load(module);
  if (auto* outcome = std::get_if<Outcome>(&triton)) return Failed{std::move(*outcome), ""};
  triton_ = std::get<TritonLaunches>(std::move(triton));
  auto made = MakeHostProgram(module, options_.workers);
  if (auto* outcome = std::get_if<Outcome>(&made)) return Failed{std::move(*outcome), ""};
  const HostProgram& program = std::get<HostProgram>(made);
  const HostExecutables executables = ExecutablesOf(module.binary);
  if (!executables.racecheck.empty() && !plan_.last_blocks_only) {
    auto checker = RaceChecker::Start(executables.racecheck, program);
    if (!checker) return Internal(checker.error().message);
    race_checker_ = std::move(*checker);
  }
  auto process = CandidateProcess::Start(executables.timed, program.header, program.image);
  if (!process) return Internal(process.error().message);
  process_ = std::move(*process);
  clock_.emplace(options_.workers, process_->pid());
  if (options_.workers > 1) work_.emplace(1, process_->pid());
  has_cold_hand_over_ = false;
  MeasureHandOver(/*cold=*/false);
  return Done{};
}

// CPU time is charged from the last command on. Beside the wall clock, the CPU time of all threads
// tells what was done in between.
double HostRunnerDevice::RunStart() const {
  if (!work_) return charged_us_;
  const double after_answer = work_->Now() - worked_us_ - kSettleUs * options_.workers;
  return clock_->Now() - std::max(after_answer, 0.0);
}

// Before any of the candidate's code has run, so that it has no say in it.
void HostRunnerDevice::MeasureHandOver(bool cold) {
  std::vector<double> samples;
  for (int i = 0; i < kHandOverSamples; ++i) {
    if (cold) flusher_.Flush();
    const double start = RunStart();
    if (Command(host::Command{}, {})) return;
    samples.push_back(charged_us_ - start);
  }
  std::nth_element(samples.begin(), samples.begin() + kHandOverSamples / 2, samples.end());
  hand_over_us_ = samples[kHandOverSamples / 2];
}

RunnerDevice::Reply HostRunnerDevice::Bind(const BindBuffers& buffers, std::span<const int> fds) {
  const auto close_all = [&] {
    for (const int fd : fds) close(fd);
  };
  host::Command command;
  command.kind = host::CommandKind::kBind;
  command.set = buffers.set;
  std::optional<Failed> failed;
  size_t wanted = 0;
  if (buffers.buffers.size() != plan_.buffers.size()) {
    failed = Internal("host device: another number of buffers than the plan's");
  } else {
    for (size_t i = 0; i < buffers.buffers.size(); ++i) {
      const BufferHandle& handle = buffers.buffers[i];
      if (handle.size > 0) ++wanted;
      if (handle.offset > handle.mapping_bytes ||
          handle.mapping_bytes - handle.offset < handle.size)
        failed = Internal("host device: a buffer lies outside its mapping");
      command.mappings[i] = {handle.mapping_bytes, handle.offset, handle.size,
                             handle.access == Access::kReadWrite ? 1u : 0u};
    }
    if (wanted != fds.size())
      failed = Internal("host device: another number of descriptors than buffers");
  }
  if (!failed && race_checker_) race_checker_->Bind(command, fds);
  if (!failed) failed = Command(command, fds);
  Result<LibraryView> view;
  if (!failed && (LibrarySteps(plan_) > 0 || !triton_.empty()))
    view = LibraryView::Map(buffers, fds, plan_.last_blocks_only);
  close_all();
  if (failed) return *failed;
  if (!view) return Failed{Infrastructure{InfrastructureKind::kOutOfMemory, view.error().message}};
  BoundSet& bound = bound_[buffers.set] = {std::move(*view)};
  for (size_t i = 0; i < bound.view.data().size(); ++i)
    bound.buffers.push_back({bound.view.data()[i], buffers.buffers[i].size,
                             buffers.buffers[i].access == Access::kReadWrite});
  if (LibrarySteps(plan_) == 0) return Done{};
  if (auto refused = options_.library->MakeReady(bound.view.data()))
    return Failed{std::move(*refused), ""};
  return Done{};
}

std::optional<Failed> HostRunnerDevice::RunOwnStep(size_t index, const host::Command& command) {
  const BoundSet& set = bound_[command.set];
  if (IsLibraryStep(plan_.launches[index])) {
    if (auto refused = options_.library->Do(index, set.view.data()))
      return Failed{std::move(*refused), ""};
    return std::nullopt;
  }
  const TimePoint began = std::chrono::steady_clock::now();
  const auto fault = triton_.Run(
      index, set.buffers,
      {options_.workers, command.reversed != 0, command.preempted != 0, options_.run_limit, watch_},
      triton_output_);
  if (!fault) return std::nullopt;
  if (fault->kind == ttir::Fault::Kind::kTimeout && watch_ != nullptr &&
      std::chrono::steady_clock::now() < began + options_.run_limit)
    return Failed{TooSlowOnHost(), process_->TakeOutput()};
  return Failed{DescribeTritonFault(*fault, index, plan_, kernels_), process_->TakeOutput()};
}

std::optional<Failed> HostRunnerDevice::RunChecked(host::Command command) {
  for (const uint32_t end = command.end_launch; command.first_launch < end;
       ++command.first_launch) {
    command.end_launch = command.first_launch + 1;
    if (const auto race =
            race_checker_->Check(command, plan_.launches[command.first_launch], watch_))
      return Failed{DescribeDeath(*race, plan_, kernels_), ""};
    if (auto failed = Command(command, {})) return failed;
  }
  return std::nullopt;
}

std::string HostRunnerDevice::TakeTritonOutput() {
  return triton_output_.substr(std::exchange(triton_output_taken_, triton_output_.size()));
}

std::variant<double, Failed> HostRunnerDevice::RunOnce(host::Command command, StepRange range) {
  const auto steps = std::span(plan_.launches).first(range.end);
  double us = 0;
  for (size_t first = range.begin; first == 0 || first < steps.size();) {
    const auto op = std::find_if(steps.begin() + static_cast<std::ptrdiff_t>(first), steps.end(),
                                 [&](const ResolvedLaunch& step) {
                                   return IsLibraryStep(step) || IsTritonLaunch(step, kernels_);
                                 });
    const auto end = static_cast<size_t>(op - steps.begin());
    if (first == 0 || end > first) {
      command.first_launch = static_cast<uint32_t>(first);
      command.end_launch = static_cast<uint32_t>(end);
      const double start = RunStart();
      if (auto failed = race_checker_ && end > first ? RunChecked(command) : Command(command, {}))
        return std::move(*failed);
      us += charged_us_ - start - hand_over_us_;
    }
    if (op != steps.end()) {
      const LaneClock own(options_.workers);
      const double start = own.Now();
      if (auto failed = RunOwnStep(end, command)) return std::move(*failed);
      us += own.Now() - start;
    }
    first = end + 1;
  }
  return us;
}

RunnerDevice::Reply HostRunnerDevice::Run(const RunPlan& run) {
  // A timed run's round trip follows a cache flush. Verification does not need that slow estimate.
  if (run.timed && process_ && !has_run_ && !std::exchange(has_cold_hand_over_, true))
    MeasureHandOver(/*cold=*/true);
  Done done;
  uint32_t dirt = run.dirt;
  std::optional<ProgressWatch> watch;
  if (run.dirty_shared && run.limit > Duration::zero())
    watch.emplace(std::chrono::steady_clock::now(), run.limit);
  for (const uint32_t set : run.sets) {
    if (process_ && !bound_.contains(set))
      return Internal(fmt::format("host device: set {} is not bound", set));
    host::Command command;
    command.kind = host::CommandKind::kRun;
    command.set = set;
    if (run.dirty_shared) command.dirty_shared = SharedDirt(dirt++);
    if (run.timed)
      flusher_.Flush();
    else
      command.reversed = (run.part == PlanPart::kSetup ? setup_runs_ : untimed_runs_)++ % 2;
    // Of a verification's two runs the one that is not reversed; all others take threads in order.
    command.preempted = run.dirty_shared && run.sets.size() > 1 && !command.reversed;
    // Verification is scalar, because it must find races and name the thread of a fault.
    command.vectorized = !run.dirty_shared;
    has_run_ = true;
    if (run.timed || !run.dirty_shared) race_checker_.reset();
    watch_ = watch ? &*watch : nullptr;
    auto ran = RunOnce(command, StepsOf(plan_, run.part));
    watch_ = nullptr;
    if (run.part != PlanPart::kSetup) race_checker_.reset();
    if (auto* failed = std::get_if<Failed>(&ran)) {
      failed->output = done.output + failed->output + TakeTritonOutput();
      return *failed;
    }
    if (run.timed) done.run_us.push_back(std::max(std::get<double>(ran), kLeastRunUs));
    done.output += process_->TakeOutput() + TakeTritonOutput();
  }
  return done;
}

Profiled HostRunnerDevice::Profile(const ProfilePlan& plan) {
  if (!process_ || !bound_.contains(plan.set)) return {.unavailable = "no set is bound"};
  host::Command command;
  command.kind = host::CommandKind::kRun;
  command.set = plan.set;
  command.vectorized = 1;
  has_run_ = true;
  Profiled profiled;
  for (const ResolvedLaunch& step : plan_.launches) {
    const bool is_runners = IsLibraryStep(step) || IsTritonLaunch(step, kernels_);
    command.first_launch = static_cast<uint32_t>(profiled.work.size());
    command.end_launch = command.first_launch + (is_runners ? 0 : 1);
    // The first command also clears the plan's buffers, even if it has no step.
    std::optional<Failed> failed = Command(command, {});
    if (!failed && is_runners) failed = RunOwnStep(command.first_launch, command);
    if (failed) return {.unavailable = Describe(failed->outcome)};
    profiled.work.push_back(counted_);
  }
  return profiled;
}

}  // namespace warpsmith
