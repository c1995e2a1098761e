// Researchers of a simulated cluster: they submit, ask again until they are answered, and sometimes
// change their minds; and operators, who do so all the time.
#include "coordinator/core/testing.h"
#include "tests/simulation/world.h"

namespace warpsmith::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr Duration kAskAgain = seconds(1);

// Two users submit the runs in turn.
const char* UserAt(uint64_t index) { return index % 2 == 0 ? "alice" : "bob"; }

}  // namespace

RunSpec World::DrawSpec() {
  RunSpec spec = random_.Chance(0.7) ? GrammarSpec() : RandomSpec();
  if (!Learns(spec) && random_.Chance(0.5)) {
    spec.policy = "llm";
    spec.policy_settings = {{"tools", "verify"}, {"tool_calls", "5"}};
    if (random_.Chance(options_.faults.limit))
      spec.limits.tokens = 1 + static_cast<int64_t>(random_.Below(300));
  }
  spec.seed = random_.Bits64();
  if (spec.policy == "llm" && spec.seed % 3 != 0) spec.policy_settings["archive"] = "3";
  if (spec.policy == "llm" && spec.seed % 3 == 2) spec.policy_settings["archive_choice"] = "puct";
  if (spec.policy == "llm" && spec.seed % 6 == 2) spec.policy_settings["archive_parents"] = "4";
  Algorithm& algorithm = spec.algorithm;
  algorithm.turns = 1 + static_cast<int>(random_.Below(random_.Chance(0.2) ? 16 : 3));
  algorithm.staleness = static_cast<int>(random_.Below(4));
  algorithm.batch_episodes = 2 + static_cast<int>(random_.Below(12));
  const auto most = static_cast<uint64_t>((algorithm.staleness + 1) * algorithm.batch_episodes);
  algorithm.group = 2 + static_cast<int>(random_.Below(std::min<uint64_t>(most - 1, 5)));
  spec.claim = DrawClaim();
  spec.budget_evaluations =
      10 + static_cast<int64_t>(random_.Below(random_.Chance(0.2) ? 1000 : 250));
  // These come from the run's seed, so that stories without validation keep their draws.
  if (Learns(spec)) algorithm.checkpoint_steps = spec.seed / 36 % 2 == 0 ? 1 : 4;
  if (Learns(spec) && spec.seed % 3 == 0)
    spec = WithValidation(spec, 1 + static_cast<int32_t>(spec.seed / 3 % 6),
                          1 + static_cast<int32_t>(spec.seed / 18 % 2));
  return spec;
}

Claim World::DrawClaim() {
  return {static_cast<Priority>(random_.Below(3)),
          random_.Chance(0.5) ? "" : "vision",
          1 + static_cast<uint32_t>(random_.Below(4)),
          {.architecture = random_.Chance(0.15) ? "sm_90" : ""}};
}

void World::Operate() {
  if (!chaos_) return;
  const Submission& submission = submissions_[random_.Below(submissions_.size())];
  const uint64_t what = random_.Below(4);
  if (what == 0) {
    const auto cap = 1 + static_cast<int64_t>(random_.Below(12));
    Ask("operator", SetQuota{.tenant = random_.Chance(0.5) ? "default" : "vision",
                             .weight = 1 + static_cast<uint32_t>(random_.Below(5)),
                             .minimum = static_cast<int64_t>(random_.Below(4)) % cap,
                             .cap = cap});
  } else if (submission.run && what == 1) {
    Ask("operator", SetPriority{*submission.run, DrawClaim().priority});
  } else if (submission.run) {
    Ask("operator", PauseRun{*submission.run, random_.Chance(0.4)});
  }
  clockwork_.After(milliseconds(500 + random_.Below(6000)), [this] { Operate(); });
}

void World::ActAsUsers() {
  if (!chaos_) return;
  const auto tenant = [&] { return random_.Chance(0.5) ? "default" : "vision"; };
  Identity user{.author = UserAt(random_.Below(2)), .tenant = "", .is_submitter = true};
  if (random_.Chance(0.5)) user.tenant = tenant();
  const Submission& submission = submissions_[random_.Below(submissions_.size())];
  const Priority priority = DrawClaim().priority;
  const uint64_t what = random_.Below(8);
  if (what < 2) {
    // The shell refuses a submitter's quota, so only operators' requests reach the core.
    user.is_submitter = false;
    Ask("user", SetQuota{.tenant = tenant(), .max_priority = priority}, user);
  } else if (submission.run && what == 2) {
    Ask("user", SetPriority{*submission.run, priority}, user);
  } else if (submission.run) {
    Ask("user", PauseRun{*submission.run, random_.Chance(0.3)}, user);
  }
  clockwork_.After(milliseconds(random_.Below(1000)), [this] { ActAsUsers(); });
}

void World::LetGoOn(size_t index) {
  const Submission& submission = submissions_[index];
  if (submission.goes_on) return;
  if (submission.run) Ask(submission.key + " goes on", PauseRun{*submission.run, false});
  clockwork_.After(kAskAgain, [this, index] { LetGoOn(index); });
}

void World::PlanSubmissions() {
  if (const auto& mixed = options_.mixed_lengths) {
    RunSpec spec = GrammarSpec();
    spec.seed = options_.seed;
    spec.algorithm.turns = 1;
    spec.algorithm.staleness = mixed->staleness;
    spec.budget_evaluations = mixed->episodes;
    submissions_.push_back({.key = "mixed", .spec = std::move(spec)});
    return clockwork_.After({}, [this] { Submit(0); });
  }
  const size_t count = 1 + random_.Below(4);
  for (size_t i = 0; i < count; ++i) {
    Submission submission;
    submission.key = "run" + std::to_string(i);
    submission.spec = DrawSpec();
    submission.cancel = i > 0 && random_.Chance(0.15);
    submissions_.push_back(std::move(submission));
    clockwork_.After(milliseconds(random_.Below(20'000)), [this, i] { Submit(i); });
  }
  const size_t evaluations = 1 + random_.Below(4);
  for (size_t i = 0; i < evaluations; ++i) {
    EvaluationSubmission evaluation{"evaluation" + std::to_string(i), {}, {}};
    evaluation.body.task = SmallSuite().tasks[0];
    evaluation.body.candidates.assign(1 + random_.Below(8), "candidate");
    evaluation.body.claim = DrawClaim();
    if (options_.poison)
      evaluation.body.candidates[random_.Below(evaluation.body.candidates.size())] = kPoison;
    evaluations_.push_back(std::move(evaluation));
    clockwork_.After(milliseconds(random_.Below(40'000)), [this, i] { SubmitEvaluationJob(i); });
  }
}

void World::Ask(const std::string& client, ClientRequest request, Identity identity) {
  ClientAsked asked{
      ClientId(client),
      {++calls_, std::move(request), std::move(identity.author), identity.is_submitter},
      std::move(identity.tenant)};
  network_.Carry("client", [this, asked = std::move(asked)] { ToCoordinator(asked); });
}

void World::SubmitAgain() {
  for (const Submission& submission : submissions_)
    if (submission.run && random_.Chance(0.5))
      Ask(submission.key, SubmitRun{submission.key, submission.spec});
  for (const EvaluationSubmission& evaluation : evaluations_)
    if (evaluation.job && random_.Chance(0.5))
      Ask(evaluation.key, SubmitEvaluation{evaluation.key, evaluation.body, "auto"});
}

// Somebody looks at the cluster all the time.
void World::Watch() {
  if (!chaos_ || evaluations_.empty()) return;
  const Submission& submission = submissions_[random_.Below(submissions_.size())];
  const EvaluationSubmission& evaluation = evaluations_[random_.Below(evaluations_.size())];
  if (evaluation.job && random_.Chance(0.3))
    Ask("watcher", GetJob{.job = *evaluation.job, .once_ended = random_.Chance(0.5)});
  else if (submission.run && random_.Chance(0.5))
    Ask("watcher", GetRun{*submission.run});
  else
    Ask("watcher", GetCluster{});
  clockwork_.After(milliseconds(random_.Below(1000)), [this] { Watch(); });
}

void World::Submit(size_t index) {
  const Submission& submission = submissions_[index];
  // Now and then also after the answer has come: the key makes it the same run.
  if (submission.run && !random_.Chance(0.2)) return;
  Ask(submission.key, SubmitRun{submission.key, submission.spec},
      {.author = UserAt(index), .tenant = "", .is_submitter = true});
  clockwork_.After(kAskAgain, [this, index] { Submit(index); });
}

void World::Cancel(size_t index) {
  const Submission& submission = submissions_[index];
  if (submission.cancelled) return;
  Ask(submission.key, CancelRun{*submission.run});
  clockwork_.After(kAskAgain, [this, index] { Cancel(index); });
}

void World::SubmitEvaluationJob(size_t index) {
  const EvaluationSubmission& evaluation = evaluations_[index];
  if (evaluation.job) return;
  Ask(evaluation.key, SubmitEvaluation{evaluation.key, evaluation.body, "auto"});
  clockwork_.After(kAskAgain, [this, index] { SubmitEvaluationJob(index); });
}

void World::Answered(const std::string& client, const ClientReply& reply) {
  if (const auto* job = std::get_if<JobAccepted>(&reply)) {
    for (EvaluationSubmission& evaluation : evaluations_) {
      if (evaluation.key != client) continue;
      if (evaluation.job && *evaluation.job != job->job)
        invariants_.Broken("a key names one job for ever");
      evaluation.job = job->job;
    }
  }
  for (size_t i = 0; i < submissions_.size(); ++i) {
    Submission& submission = submissions_[i];
    submission.goes_on |=
        client == submission.key + " goes on" && std::holds_alternative<RunStatus>(reply);
    if (submission.key != client) continue;
    if (std::holds_alternative<RunStatus>(reply)) submission.cancelled = true;
    const auto* run = std::get_if<RunAccepted>(&reply);
    if (run == nullptr) continue;
    invariants_.Accepted(client, run->run);
    const bool first = !submission.run;
    submission.run = run->run;
    if (first && submission.cancel)
      clockwork_.After(milliseconds(random_.Below(15'000)), [this, i] { Cancel(i); });
  }
}

}  // namespace warpsmith::sim
