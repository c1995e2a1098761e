#include "tests/simulation/imp.h"

#include <limits>

namespace warpsmith::sim {

using std::chrono::milliseconds;

namespace {

Judged Verdict(double reward) {
  Judged judged{.reward = reward};
  judged.evaluation.outcome = Correct{{}, reward};
  return judged;
}

Generation AnyMove() {
  return {.ids = {1}, .log_probs = {-1}, .mask = {1}, .next = Candidate{"nonsense"}, .text = "0"};
}

}  // namespace

void Imp::Boot() {
  up_ = true;
  Register();
  Beat();
}

void Imp::Register() {
  DeviceFacts device;
  device.kind = DeviceKind::kSimulated;
  device.name = kUsualModel;
  device.uuid = host_;
  Say(RegisterWorker{.name = host_,
                     .devices = {device},
                     .policies = {"random", "grammar", "llm"},
                     // Somebody's, or nobody's.
                     .held = {{JobId(1 + world_.random.Below(50)), Fence{1, 1}, 0}},
                     .credits = 4});
}

void Imp::Beat() {
  if (!up_) return;
  Say(Heartbeat{});
  world_.clockwork.After(milliseconds(250), [this] { Beat(); });
}

void Imp::Hear(const WorkerId&, const CoordinatorToWorker& message) {
  if (!up_) return;
  if (std::holds_alternative<Unknown>(message)) Register();
  if (const auto* job = std::get_if<AssignJob>(&message)) {
    const uint64_t words = 1 + world_.random.Below(4);
    for (uint64_t i = 0; i < words; ++i)
      world_.clockwork.After(milliseconds(world_.random.Below(2000)), [this, job = *job] {
        if (up_) Pester(job);
      });
  }
}

void Imp::Pester(const AssignJob& job) {
  constexpr double kNan = std::numeric_limits<double>::quiet_NaN();
  const JobId other(job.job.value() + 1 - 2 * world_.random.Below(2));
  const auto steps = [&](JobId id, uint32_t first, Steps what, bool ended) {
    Say(StepsDone{id, job.fence, first, std::move(what), ended, 0});
  };
  const auto judge = [&](JobId id, uint32_t index, Outcome outcome) {
    EvaluationResult result{id, job.fence, index, {}};
    result.evaluation.outcome = std::move(outcome);
    Say(std::move(result));
  };
  switch (world_.random.Below(14)) {
    case 0: return steps(job.job, 2 * kMaxSteps, {AnyMove()}, false);  // a gap
    case 1:                                                            // an end without a step
      if (const auto* episode = std::get_if<EpisodeJob>(&job.body); episode && !episode->done.steps)
        steps(job.job, 0, {}, true);
      return;
    case 2: return steps(job.job, 0, {Verdict(1)}, false);                     // of no candidate
    case 3: return steps(job.job, 0, {AnyMove(), Verdict(kNan)}, false);       // no number
    case 4: return steps(job.job, 0, Steps(2 * kMaxSteps, AnyMove()), false);  // without end
    case 5: return steps(other, 0, {AnyMove(), Verdict(kNan)}, false);  // of somebody else's job
    case 6: return judge(job.job, std::numeric_limits<uint32_t>::max(), Correct{{}, 1});
    case 7: return judge(job.job, 0, Correct{{}, kNan});
    case 8: return judge(job.job, 0, Correct{{}, -1});
    case 9: return Say(JobFailed{other, job.fence, InfrastructureKind::kInternal, "nonsense"});
    case 10: return Say(Progress{job.job, job.fence, 1});  // and nothing comes of it
    case 11: return Say(AskTask{std::numeric_limits<uint64_t>::max()});
    case 12: return Say(AskSteps{{RunId(99), GroupId(99), 99}, 99});
    default: return Say(JobFailed{job.job, job.fence, InfrastructureKind::kDriver, "nonsense"});
  }
}

}  // namespace warpsmith::sim
