#include "evaluator/oracle/runner_link.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "common/wire/known.h"
#include "evaluator/oracle/work_counts.h"

namespace warpsmith {
namespace {

constexpr Duration kUnloadLimit = std::chrono::seconds(10);
constexpr Duration kNoticeInterval = std::chrono::seconds(5);

// Outcomes that a runner is in a position to know.
bool MayReport(const Outcome& outcome) {
  return std::holds_alternative<LaunchError>(outcome) ||
         std::holds_alternative<DeviceFault>(outcome) ||
         std::holds_alternative<ResourceError>(outcome) ||
         std::holds_alternative<Rejected>(outcome) || IsInfrastructure(outcome);
}

// Returns whether loading or running a candidate's module can fail in this way on a healthy
// machine. Only library steps allocate memory or keep the host busy.
bool ModuleCanCause(InfrastructureKind kind, bool has_library_steps) {
  if (kind == InfrastructureKind::kOutOfMemory || kind == InfrastructureKind::kTooNoisy)
    return has_library_steps;
  return kind != InfrastructureKind::kDeviceSick && kind != InfrastructureKind::kDeviceLost;
}

// Outcomes after which the runner is as good as before.
bool Harmless(const Outcome& outcome) {
  return std::holds_alternative<LaunchError>(outcome) ||
         std::holds_alternative<ResourceError>(outcome) ||
         std::holds_alternative<Rejected>(outcome);
}

std::string EncodeWithLimit(const ToRunner& message, Duration limit) {
  const auto* run = std::get_if<RunPlan>(&message);
  if (run == nullptr) return Encode(message);
  RunPlan limited = *run;
  limited.limit = limit;
  return Encode(ToRunner(std::move(limited)));
}

}  // namespace

RunnerLink::RunnerLink(Notify notify, Next next, RunnerLinkOptions options)
    : notify_(std::move(notify)), next_(std::move(next)), options_(options) {}

void RunnerLink::Begin(uint64_t evaluation, bool library, bool direct) {
  evaluation_ = evaluation;
  direct_ = direct;
  library_ = library;
  shared_ = lost_shared_ = false;
  last_notice_ = std::chrono::steady_clock::now();
  output_.clear();
}

void RunnerLink::End() {
  direct_ = false;
  if (runner_ && runner_->direct) Discard("the direct execution has ended");
}

void RunnerLink::Keep(const std::string& output) {
  if (output_.size() >= options_.output_cap) return;
  output_ += output.substr(0, options_.output_cap - output_.size());
  if (output_.size() >= options_.output_cap) output_ += "\n[output cut]\n";
}

void RunnerLink::Discard(const std::string& why) { GiveUp(why, false); }

void RunnerLink::GiveUp(const std::string& why, bool for_profiler) {
  if (!runner_) return;
  const uint64_t id = runner_->id;
  runner_.reset();
  loaded_buffers_.clear();
  if (std::exchange(shared_, false)) lost_shared_ = true;
  // A supervisor that cannot hear it is gone, and the runner with it.
  (void)notify_(DiscardRunner{id, why, for_profiler, library_, direct_});
}

std::optional<Outcome> RunnerLink::AskForProfiler() {
  if (auto trouble = Attach()) return trouble;  // only who is there can be given up for another
  GiveUp("one that reads counters takes its place", true);
  return Attach();
}

std::optional<Outcome> RunnerLink::Attach() {
  const auto can_do = [&] {
    return runner_ && (runner_->library || !library_) && runner_->direct == direct_;
  };
  if (can_do()) return std::nullopt;
  for (int attempt = 0; attempt < 2 && !can_do(); ++attempt) {
    GiveUp(direct_ ? "a solution runs directly" : "the plan has library steps", false);
    auto next = next_();
    if (!next) return Infrastructure{InfrastructureKind::kWorkerLost, next.error().message};
    runner_ = std::move(*next);
  }
  if (!can_do())
    return Infrastructure{InfrastructureKind::kDriver,
                          std::string("no runner for ") +
                              (direct_ ? "direct execution" : "library steps") +
                              " started; see the worker's log"};
  const auto frame = runner_->socket.Receive(options_.ready);
  const auto first = frame ? DecodeKnown<FromRunner>(frame->bytes)
                           : Result<FromRunner>(tl::unexpected<Error>(frame.error()));
  if (first && std::holds_alternative<RunnerReady>(*first)) return std::nullopt;
  const std::string why = first ? "it did not begin with RunnerReady" : first.error().message;
  Discard("never ready: " + why);
  if (first)
    if (const auto* failed = std::get_if<Failed>(&*first))
      if (const auto* infrastructure = std::get_if<Infrastructure>(&failed->outcome))
        return *infrastructure;
  return Infrastructure{InfrastructureKind::kDriver, "a runner did not start: " + why};
}

Outcome RunnerLink::Nonsense(const std::string& what) {
  Discard("nonsense: " + what);
  return DeviceFault{"the runner violated the protocol: " + what};
}

Outcome RunnerLink::Lost(Stage stage, const Error& error, Duration waited, Duration limit) {
  if (error.code == ErrorCode::kCorrupt) return Nonsense(error.message);
  // The supervisor kills at the limit, so an end before it is the runner's own.
  if (error.code == ErrorCode::kTimeout || waited >= limit) {
    Discard(std::string("timeout in stage ") + ToString(stage));
    return Timeout{stage};
  }
  Discard("died: " + error.message);
  return DeviceFault{"the runner died"};
}

std::variant<Done, Outcome> RunnerLink::Checked(Stage stage, const ToRunner& message,
                                                FromRunner answer) {
  if (auto* failed = std::get_if<Failed>(&answer)) {
    Keep(failed->output);
    // Its own watch ended a run; it does not know the stage.
    if (const auto* timeout = std::get_if<Timeout>(&failed->outcome)) {
      Discard("timeout");
      return Timeout{.stage = stage, .slow = timeout->slow};
    }
    // A solution that runs directly is built there, and chooses the shapes of its results.
    const bool of_direct = direct_ && (std::holds_alternative<CompileError>(failed->outcome) ||
                                       std::holds_alternative<WrongOutput>(failed->outcome));
    if (!MayReport(failed->outcome) && !of_direct)
      return Nonsense(std::string("it reported its own verdict, ") + OutcomeName(failed->outcome));
    if (auto* trouble = std::get_if<Infrastructure>(&failed->outcome))
      trouble->provoked = !direct_ && !std::holds_alternative<BindBuffers>(message) &&
                          ModuleCanCause(trouble->kind, library_);
    if (!Harmless(failed->outcome)) Discard(OutcomeLabel(failed->outcome));
    return std::move(failed->outcome);
  }
  auto* done = std::get_if<Done>(&answer);
  if (done == nullptr) return Nonsense("it is ready again");
  Keep(done->output);
  const auto* run = std::get_if<RunPlan>(&message);
  const size_t expected = run != nullptr && run->timed ? run->sets.size() : 0;
  if (done->run_us.size() != expected)
    return Nonsense(std::to_string(done->run_us.size()) + " times for " + std::to_string(expected) +
                    " timed runs");
  double sum = 0;
  bool sane = std::isfinite(done->sm_clock_mhz) && done->sm_clock_mhz >= 0;
  for (double us : done->run_us) {
    sane = sane && std::isfinite(us) && us > 0;
    sum += us;
  }
  const double waited_us = std::chrono::duration<double, std::micro>(last_wait_).count();
  if (!sane || sum > waited_us) {
    Discard("impossible times");
    if (!sane)
      return Violation{ViolationKind::kTimeForged, "a time that is not positive and finite"};
    return Violation{ViolationKind::kTimeForged, "its runs took longer than the wait for them",
                     Cause::kLongerThanWait};
  }
  return std::move(*done);
}

std::variant<Done, Outcome> RunnerLink::Call(Stage stage, const ToRunner& message,
                                             std::span<const int> fds, Duration limit) {
  if (auto trouble = Attach()) return std::move(*trouble);
  if (const auto* run = std::get_if<RunPlan>(&message))
    for (const BufferSpec& buffer : loaded_buffers_)
      Work().moved_bytes += BytesOf(buffer) * run->sets.size();
  bool dead = false;
  auto answer = Ask(stage, message, fds, limit, dead);
  if (dead) {
    if (auto trouble = Attach()) return std::move(*trouble);
    answer = Ask(stage, message, fds, limit, dead);
  }
  if (auto* outcome = std::get_if<Outcome>(&answer)) return std::move(*outcome);
  if (const auto* module = std::get_if<LoadModule>(&message))
    loaded_buffers_ = module->plan.buffers;
  return Checked(stage, message, std::get<FromRunner>(std::move(answer)));
}

void RunnerLink::Unload(std::vector<uint64_t> reusable_memory) {
  if (!runner_) return;
  const LoadModule nothing{.reusable_memory = std::move(reusable_memory)};
  if (std::holds_alternative<Outcome>(Call(Stage::kLoad, nothing, {}, kUnloadLimit)))
    Discard("it did not unload its module");
}

void RunnerLink::KeepAlive() {
  const TimePoint now = std::chrono::steady_clock::now();
  if (now - last_notice_ < kNoticeInterval) return;
  last_notice_ = now;
  // The supervisor restarts its limit for silence at the end of a stage.
  (void)notify_(StageEnded{evaluation_});
}

std::variant<Profiled, Outcome> RunnerLink::Profile(uint32_t set) {
  if (auto trouble = Attach()) return std::move(*trouble);
  bool dead = false;
  auto answer = Ask(Stage::kProfile, ProfilePlan{set}, {}, options_.profile, dead);
  if (auto* outcome = std::get_if<Outcome>(&answer)) return std::move(*outcome);
  if (auto* profiled = std::get_if<Profiled>(&std::get<FromRunner>(answer)))
    return std::move(*profiled);
  return Nonsense("it was asked for a profile");
}

std::variant<FromRunner, Outcome> RunnerLink::Ask(Stage stage, const ToRunner& message,
                                                  std::span<const int> fds, Duration limit,
                                                  bool& dead) {
  const auto lost_supervisor = [](const Error& error) {
    return Outcome(Infrastructure{InfrastructureKind::kWorkerLost, error.message});
  };
  if (runner_->first == 0) runner_->first = evaluation_;
  shared_ = runner_->first != evaluation_;
  const TimePoint began = std::chrono::steady_clock::now();
  if (auto told = notify_(StageBegan{evaluation_, stage, runner_->id, limit}); !told)
    return lost_supervisor(told.error());
  const std::string bytes = EncodeWithLimit(message, limit);
  const Status sent = runner_->socket.Send(bytes, fds, limit);
  Result<Frame> frame = sent ? runner_->socket.Receive(limit + options_.grace)
                             : Result<Frame>(tl::unexpected<Error>(sent.error()));
  last_wait_ = std::chrono::steady_clock::now() - began;
  // Never too late: the limit must not run on into the oracle's own work.
  if (auto told = notify_(StageEnded{evaluation_}); !told) return lost_supervisor(told.error());
  // A module that never reached its runner did not end it.
  dead = !sent && sent.error().code == ErrorCode::kUnavailable &&
         std::holds_alternative<LoadModule>(message);
  if (dead) {
    Discard("dead before a module was loaded: " + sent.error().message);
    return Infrastructure{InfrastructureKind::kWorkerLost, "successive runners died while idle"};
  }
  if (!frame) return Lost(stage, frame.error(), last_wait_, limit);
  if (!frame->fds.empty()) return Nonsense("it sends descriptors");
  auto answer = DecodeKnown<FromRunner>(frame->bytes);
  if (!answer) return Nonsense(answer.error().message);
  return std::move(*answer);
}

}  // namespace warpsmith
