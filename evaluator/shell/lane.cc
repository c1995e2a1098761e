// An oracle that dies, or is silent for 180 s between stages, is restarted with backoff. After
// three deaths without an evaluation, a fresh oracle runs a trivial control task. If that fails
// too, the device is quarantined for 60 s, doubling up to 10 minutes. Otherwise, a task with three
// deaths in a row is quarantined for 10 minutes, and its evaluations end as `bad_task`. A reference
// that fails a device-side assertion is quarantined at once, and its oracle is replaced.
#include "evaluator/shell/lane.h"

#include <fmt/format.h>
#include <signal.h>

#include <algorithm>
#include <utility>

#include "common/runtime/device_lock.h"
#include "common/runtime/log.h"
#include "common/runtime/suspension.h"
#include "common/wire/known.h"
#include "evaluator/core/compiled.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxWaiting = 65536;
constexpr Duration kSendLimit = std::chrono::seconds(30);
constexpr Duration kLongestStage = std::chrono::minutes(10);
constexpr Duration kLongestBackoff = std::chrono::seconds(10);
constexpr int kLongestQuarantineFactor = 10;
constexpr size_t kTasksGiven = 64;  // that an oracle keeps
// The rlimits of the host device's runner and of its kernel's process add up to this.
constexpr uint64_t kHostRunnerRlimitBytes = uint64_t{12} << 30;

EvaluateReply Lost(InfrastructureKind kind, std::string why) {
  return {.outcome = Infrastructure{kind, std::move(why)}};
}

// Recorded host code never reaches the oracle or a runner.
CompiledCandidate WithoutHostCode(CompiledCandidate compiled) {
  compiled.host_code.clear();
  compiled.device_source.clear();
  compiled.device_kernels.clear();
  compiled.launched_kernels.clear();
  return compiled;
}

TimePoint Now() { return RunningClock().Now(); }

}  // namespace

Lane::Lane(LaneOptions options)
    : options_(std::move(options)), queue_(kMaxWaiting), thread_([this] { Run(); }) {}

Lane::~Lane() {
  stopping_ = true;
  queue_.Close();
  {
    std::lock_guard lock(mutex_);
    if (socket_.valid()) socket_.Shutdown();
  }
  stopped_.notify_all();
  thread_.join();
}

std::vector<int> Lane::ChildPids() const {
  std::lock_guard lock(mutex_);
  std::vector<int> pids;
  for (int pid : {oracle_pid_, active_pid_, spare_pid_}) {
    if (pid > 0) pids.push_back(pid);
  }
  return pids;
}

EvaluateReply Lane::JudgeAlone(const LaneOrder& order) {
  // PyTorch takes seconds to load, for which the device need not be locked.
  if (order.library_steps && oracle_ && !(active_ && active_->library())) EnsureSpare(true);
  const auto lock = LockDevice(DeviceLockStem(uuid_, options_.own_locks),
                               [this] { return Sleep(std::chrono::milliseconds(1)); });
  if (stopping_) return Lost(InfrastructureKind::kWorkerLost, "the evaluator stops");
  if (!lock) return Lost(InfrastructureKind::kInternal, lock.error().message);
  const uint64_t started = last_runner_ + oracles_started_;
  EvaluateReply reply = Judge(order);
  LogDebug("device_released", {{"device", options_.index},
                               {"processes_started", last_runner_ + oracles_started_ - started}});
  return reply;
}

void Lane::Run() {
  Status started = StartOracle();
  if (started) {
    EnsureSpare();
  } else {
    ready_.set_value(tl::unexpected(started.error()));
  }
  while (std::optional<LaneOrder> order = queue_.Pop()) {
    const uint64_t runner = active_ ? active_->number() : 0;
    EvaluateReply reply = JudgeAlone(*order);
    reply.log = CutLog(std::move(reply.log), options_.limits.log_bytes);
    order->done(std::move(reply), clock_.TakeState());
    // A runner takes as long to start as several evaluations. So whoever waits behind a fault has
    // the spare first, and only then does the next one start.
    const bool lost = !active_ || active_->number() != runner;
    if (!lost || queue_.size() == 0) EnsureSpare();
  }
  EndOracle();
  KillRunner(spare_);
}

// ---- one order

EvaluateReply Lane::Judge(const LaneOrder& order) {
  if (std::string why = HeldBack(); !why.empty()) {
    return Lost(InfrastructureKind::kDeviceSick, "the device is in quarantine: " + why);
  }
  if (auto why = tasks_.WhyHeld(*order.task, Now()))
    return Lost(InfrastructureKind::kBadTask, *why);
  if (Status up = EnsureOracle(); !up) {
    return Lost(InfrastructureKind::kDeviceSick, up.error().message);
  }
  if (!active_) {
    if (Status attached = AttachRunner(); !attached) {
      Died(attached.error().message);
      return Lost(InfrastructureKind::kInternal, attached.error().message);
    }
  }
  const uint32_t locked_clock_mhz = order.depth == Depth::kVerify ? 0 : clock_.Begin(Now());
  GuardRunnerMemory();
  EvaluateReply reply = Converse(order, locked_clock_mhz);
  FinishMemoryGuard();
  if (const uint64_t killed = std::exchange(killed_for_memory_, 0); killed != 0) {
    // An oracle that has not noticed the runner's death would blame the next candidate for it.
    if (active_ && active_->number() == killed) EndOracle();
    reply = {.outcome = ResourceError{fmt::format(
                 "the solution exceeded its host memory limit of {} MiB on this worker",
                 options_.solution_bytes >> 20)},
             .stages = std::move(reply.stages),
             .log = std::move(reply.log)};
  }
  const bool held = clock_.End(reply.outcome, Now());
  if (stopping_) return Lost(InfrastructureKind::kWorkerLost, "the evaluator stops");
  if (!held) return Judge(order);  // this time the clock is observed
  return reply;
}

Result<uint64_t> Lane::NumberOf(const SharedTask& task) {
  auto place = std::find(given_.begin(), given_.end(), task);
  if (place == given_.end()) {
    if (given_.size() < kTasksGiven) {
      place = given_.insert(place, task);
    } else {
      place = given_.begin() + static_cast<std::ptrdiff_t>(next_given_++ % kTasksGiven);
      *place = task;
    }
    const auto number = static_cast<uint64_t>(place - given_.begin()) + 1;
    RETURN_IF_ERROR(Send(GiveTask{number, *task}));
  }
  return static_cast<uint64_t>(place - given_.begin()) + 1;
}

EvaluateReply Lane::Converse(const LaneOrder& order, uint32_t locked_clock_mhz) {
  const uint64_t id = ++last_id_;
  auto failed = [&](const std::string& why) {
    Died(why);
    return Lost(InfrastructureKind::kInternal, why);
  };
  // Whatever the candidate did: beside a runner that still holds the device nothing can be judged.
  auto held = [&] {
    EndOracle();
    return Lost(InfrastructureKind::kDeviceSick, quarantine_why_);
  };
  const Result<uint64_t> task = NumberOf(order.task);
  if (!task || !Send(EvaluateRequest{.id = id,
                                     .compiled = WithoutHostCode(*order.compiled),
                                     .depth = order.depth,
                                     .task_number = *task,
                                     .locked_clock_mhz = locked_clock_mhz,
                                     .seed = order.seed,
                                     .failed_on = order.failed_on,
                                     .profile = order.profile,
                                     .look = order.look,
                                     .holdout = order.holdout,
                                     .recorded = order.recorded,
                                     .baselines = order.baselines,
                                     .extra = order.extra,
                                     .only_case = order.only_case,
                                     .baselines_only = order.baselines_only,
                                     .prepare_only = order.prepare_only,
                                     .is_second_try = order.is_second_try})) {
    return failed("the oracle does not accept requests");
  }
  bool in_stage = false;
  TimePoint limit = Now() + options_.limits.oracle_silence;
  for (;;) {
    Result<Frame> frame = socket_.Receive(std::max(limit - Now(), Duration::zero()));
    if (!frame && frame.error().code == ErrorCode::kTimeout) {
      if (Now() < limit) continue;  // The process was suspended.
      if (!in_stage) return DiedDuring(order, "the oracle timed out");
      LogInfo("runner_late", {{"device", options_.index}});
      if (!KillRunner(active_)) return held();
      in_stage = false;
      limit = Now() + options_.limits.oracle_silence;
      continue;
    }
    if (!frame) return DiedDuring(order, "the oracle died: " + frame.error().message);
    Result<FromOracle> message = DecodeKnown<FromOracle>(frame->bytes);
    if (!message) return failed("the oracle sent an invalid message: " + message.error().message);

    if (auto* reply = std::get_if<EvaluateReply>(&*message)) {
      if (reply->id != id) continue;
      deaths_ = 0;
      quarantines_ = 0;
      // A failed assertion leaves the oracle's CUDA context unusable for every task.
      if (const auto* failure = std::get_if<Infrastructure>(&reply->outcome);
          failure != nullptr && failure->kind == InfrastructureKind::kBadTask &&
          failure->cause == Cause::kDeviceAssertion) {
        EndOracle();
        return QuarantineTask(order.task, failure->detail);
      }
      tasks_.Clear(*order.task);
      return std::move(*reply);
    }
    if (auto* began = std::get_if<StageBegan>(&*message)) {
      in_stage = active_ && began->runner == active_->number();
      limit = Now() + (in_stage ? std::clamp(began->limit, Duration::zero(), kLongestStage)
                                : options_.limits.oracle_silence);
    } else if (std::holds_alternative<StageEnded>(*message)) {
      in_stage = false;
      limit = Now() + options_.limits.oracle_silence;
    } else if (auto* discard = std::get_if<DiscardRunner>(&*message)) {
      LogInfo("runner_discarded", {{"device", options_.index}, {"why", discard->why}});
      in_stage = false;
      if (discard->library && active_ && active_->library() && !discard->profiler)
        library_runner_lost_ = true;
      if (active_ && active_->number() == discard->runner && !KillRunner(active_)) return held();
      if (!active_) {
        Status attached = AttachRunner(discard->profiler  ? "--profiler"
                                       : discard->direct  ? "--direct"
                                       : discard->library ? "--library"
                                                          : "");
        if (!attached) return failed(attached.error().message);
        GuardRunnerMemory();
      }
      limit = Now() + options_.limits.oracle_silence;
    } else if (auto* request = std::get_if<RecordRequest>(&*message)) {
      if (!order.recorder)
        return failed("the oracle asked to record a candidate without host code");
      if (!Send(order.recorder->Record(*request)))
        return failed("the oracle does not accept a recording");
      limit = Now() + options_.limits.oracle_silence;
    } else if (auto* gone = std::get_if<OracleFailed>(&*message)) {
      EndOracle();
      Quarantine(gone->why);
      return Lost(gone->kind, gone->why);
    }
  }
}

// ---- the children

Status Lane::StartOracle() {
  ASSIGN_OR_RETURN(auto ends, FrameSocket::MakePair());
  SubprocessOptions start =
      LaneChild(options_, options_.programs.oracle, "oracle", ends.second.fd(), last_runner_ == 0);
  if (!options_.baselines.empty())
    start.argv.insert(start.argv.end(), {"--baselines", options_.baselines.string()});
  if (!options_.prepared.empty())
    start.argv.insert(start.argv.end(), {"--prepared", options_.prepared.string()});
  if (options_.allow_direct) start.argv.emplace_back("--python-references");
  ASSIGN_OR_RETURN(Subprocess child, Subprocess::Start(start));
  ends.second.Release().Reset();
  {
    std::lock_guard lock(mutex_);
    socket_ = std::move(ends.first);
    oracle_pid_ = child.pid();
    if (stopping_) socket_.Shutdown();
  }
  oracle_ = std::move(child);
  ++oracles_started_;
  auto failed = [&](ErrorCode code, const std::string& why) {
    EndOracle();
    return Fail(code, why);
  };
  Result<Frame> frame = socket_.Receive(options_.limits.oracle_start);
  if (!frame) {
    return failed(ErrorCode::kUnavailable, std::string("the oracle of device ") +
                                               ToString(options_.kind) + " " +
                                               std::to_string(options_.index) + " did not start (" +
                                               frame.error().message + "); see its log");
  }
  Result<FromOracle> message = DecodeKnown<FromOracle>(frame->bytes);
  if (!message) return failed(ErrorCode::kInternal, "the oracle sent an invalid message");
  if (auto* gone = std::get_if<OracleFailed>(&*message)) {
    return failed(ErrorCode::kMissing, gone->why);
  }
  auto* ready = std::get_if<OracleReady>(&*message);
  if (!ready) return failed(ErrorCode::kInternal, "the oracle did not report that it is ready");
  if (last_runner_ == 0) {
    Status attached = AttachRunner();
    if (!attached) return failed(attached.error().code, attached.error().message);
    ready->device.index = options_.index;
    if (options_.clock_lock && !ready->device.uuid.empty())
      clock_ = MeasuringClock(options_.clock_lock(ready->device));
    uuid_ = ready->device.uuid;
    ready_.set_value(ready->device);
    return {};
  }
  return AttachRunner();
}

Status Lane::EnsureOracle() {
  if (oracle_) return {};
  Duration delay = options_.limits.restart_backoff * (1 << std::min(deaths_, 10));
  if (deaths_ > 0 && !Sleep(std::min(delay, kLongestBackoff))) {
    return Fail(ErrorCode::kUnavailable, "the evaluator stops");
  }
  Status started = StartOracle();
  if (!started) Died(started.error().message);
  return started;
}

Status Lane::AttachRunner(const std::string& flag) {
  if (!flag.empty() && !(flag == "--library" && spare_ && spare_->library())) {
    Result<RunnerChild> special = RunnerChild::Start(options_, ++last_runner_, stopping_, flag);
    if (special)
      active_ = *std::move(special);
    else  // another takes its place, and says what it cannot do
      LogWarn("no_runner",
              {{"device", options_.index}, {"for", flag}, {"why", special.error().message}});
  }
  if (!active_) {
    if (!spare_) {
      Result<RunnerChild> fresh = RunnerChild::Start(options_, ++last_runner_, stopping_);
      if (!fresh) return tl::unexpected(fresh.error());
      spare_ = *std::move(fresh);
    }
    active_ = std::exchange(spare_, std::nullopt);
    Note(&spare_pid_, -1);
  }
  Note(&active_pid_, active_->pid());
  Status sent = Send(RunnerAttached{active_->number(), active_->library(), active_->direct()},
                     {active_->oracle_end()});
  active_->HandedOver();
  return sent;
}

void Lane::GuardRunnerMemory() {
  FinishMemoryGuard();
  const bool on_host = options_.kind == DeviceKind::kHost;
  if (!active_->direct() && !(on_host && options_.solution_bytes < kHostRunnerRlimitBytes)) return;
  guarded_runner_ = active_->number();
  // The shared mappings of the host device's runner are the oracle's buffers.
  memory_guard_.emplace(memory_watch_, active_->pid(),
                        MemoryLimit{.bytes = options_.solution_bytes, .counts_shared = !on_host});
}

void Lane::FinishMemoryGuard() {
  if (memory_guard_ && memory_guard_->Finish()) killed_for_memory_ = guarded_runner_;
  memory_guard_.reset();
}

void Lane::EnsureSpare(bool library) {
  if (library && spare_ && !spare_->library()) KillRunner(spare_);
  if (spare_ || stopping_) return;
  Result<RunnerChild> fresh = RunnerChild::Start(
      options_, ++last_runner_, stopping_, library || library_runner_lost_ ? "--library" : "");
  if (!fresh && stopping_) return;
  if (!fresh) {
    // Without a spare the lane still works; the next need of a runner tells the whole story.
    LogWarn("no_spare_runner", {{"device", options_.index}, {"why", fresh.error().message}});
    return;
  }
  spare_ = *std::move(fresh);
  Note(&spare_pid_, spare_->pid());
}

void Lane::EndOracle() {
  // The runner's socket ends in the oracle that goes.
  KillRunner(active_);
  if (oracle_) {
    oracle_->Signal(SIGKILL);
    if (!oracle_->Wait(options_.limits.death)) {
      KeepUndead(*std::move(oracle_), "its oracle cannot be killed");
    }
  }
  oracle_.reset();
  given_.clear();
  std::lock_guard lock(mutex_);
  oracle_pid_ = -1;
  socket_ = FrameSocket();
}

bool Lane::KillRunner(std::optional<RunnerChild>& runner) {
  if (!runner) return true;
  std::optional<Subprocess> undead = runner->Kill(options_.limits.death);
  Note(&runner == &spare_ ? &spare_pid_ : &active_pid_, -1);
  runner.reset();
  if (!undead) return true;
  KeepUndead(*std::move(undead), "its runner cannot be killed");
  return false;
}

void Lane::KeepUndead(Subprocess child, const std::string& why) {
  LogError("child_undead", {{"device", options_.index}, {"pid", child.pid()}, {"why", why}});
  undead_.push_back(std::move(child));
  Quarantine(why);
}

std::string Lane::HeldBack() {
  std::erase_if(undead_, [](Subprocess& child) { return !child.running(); });
  if (!undead_.empty()) {
    return "process " + std::to_string(undead_.front().pid()) +
           " could not be killed and may hold the device; if it persists, restart the machine";
  }
  return Now() < quarantined_until_ ? quarantine_why_ : "";
}

void Lane::Died(const std::string& why) {
  if (stopping_) return;
  ++deaths_;
  LogWarn("oracle_lost", {{"device", options_.index}, {"deaths", deaths_}, {"why", why}});
  EndOracle();
  if (deaths_ >= options_.limits.deaths_to_quarantine) Quarantine(why);
}

EvaluateReply Lane::DiedDuring(const LaneOrder& order, const std::string& why) {
  if (stopping_) return Lost(InfrastructureKind::kInternal, why);
  LogWarn("oracle_lost", {{"device", options_.index}, {"deaths", ++deaths_}, {"why", why}});
  EndOracle();
  if (order.task == control_task_) return Lost(InfrastructureKind::kInternal, why);
  const int limit = options_.limits.deaths_to_quarantine;
  const int caused = tasks_.CountDeath(order.task);
  if (deaths_ < limit && caused < limit) return Lost(InfrastructureKind::kInternal, why);
  if (!DeviceWorks()) {
    tasks_.Clear(*order.task);
    if (!stopping_ && HeldBack().empty()) Quarantine(why);
  } else if (caused >= limit) {
    return QuarantineTask(order.task, "task " + order.task->id.value() +
                                          " crashed or hung its oracle " + std::to_string(caused) +
                                          " times in a row on a working device (" + why +
                                          "); run `warpsmith lint` on its suite");
  }
  return Lost(InfrastructureKind::kInternal, why);
}

bool Lane::DeviceWorks() {
  // The oracle runs the reference on the device to admit the task, and then rejects this plan.
  CompiledCandidate nothing{.device_kind = options_.kind};
  nothing.plan.launches = {{.kernel = "control", .grid = {"1"}, .block = {"1"}}};
  const EvaluateReply reply =
      Judge({.task = control_task_,
             .compiled = std::make_shared<const CompiledCandidate>(std::move(nothing)),
             .depth = Depth::kVerify});
  return !std::holds_alternative<Infrastructure>(reply.outcome);
}

EvaluateReply Lane::QuarantineTask(const SharedTask& task, const std::string& why) {
  tasks_.Hold(task, why, Now() + options_.limits.quarantine * kLongestQuarantineFactor);
  LogError("task_quarantined", {{"device", options_.index}, {"task", task->id}, {"why", why}});
  return Lost(InfrastructureKind::kBadTask, why);
}

void Lane::Quarantine(const std::string& why) {
  quarantine_why_ = why;
  int factor = 1 << std::min(quarantines_, 10);
  ++quarantines_;
  quarantined_until_ =
      Now() + options_.limits.quarantine * std::min(factor, kLongestQuarantineFactor);
  // One death more sends it back.
  deaths_ = std::max(0, options_.limits.deaths_to_quarantine - 1);
  LogError("device_quarantined", {{"device", options_.index}, {"why", why}});
}

bool Lane::Sleep(Duration time) {
  std::unique_lock lock(mutex_);
  return !stopped_.wait_for(lock, time, [&] { return stopping_.load(); });
}

Status Lane::Send(const ToOracle& message, std::vector<int> fds) {
  return socket_.Send(Encode(message), fds, kSendLimit);
}

void Lane::Note(int* place, int pid) {
  std::lock_guard lock(mutex_);
  *place = pid;
}

}  // namespace warpsmith
