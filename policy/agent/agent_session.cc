#include "policy/agent/agent_session.h"

#include <fmt/format.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "common/model/agent_steps.h"
#include "common/runtime/log.h"
#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxAgentCandidateBytes = 1 << 20;
constexpr uint64_t kMaxConnectionsPerEpisode = 4000;
constexpr std::chrono::milliseconds kLongestSessionSleep{1000};

// No request of an agent can cause these failures.
bool IsServerFault(const NoModel& failure) {
  return failure.unavailable || failure.out_of_quota || failure.unknown_model ||
         failure.status == 401;
}

}  // namespace

struct AgentSession::Mailbox {
  struct Mail {
    std::vector<Step> steps;
    std::optional<AskMove> question;
    std::optional<Result<ModelSampler::Sample>> sample;
    bool closed = false;
  };

  template <typename Change>
  void Post(const Change& change) {
    const std::lock_guard lock(mutex);
    change(mail);
    eventfd_write(signal.get(), 1);
  }

  Mail Take() {
    const std::lock_guard lock(mutex);
    eventfd_t count = 0;
    eventfd_read(signal.get(), &count);
    return std::exchange(mail, {});
  }

  const UniqueFd signal{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::mutex mutex;
  Mail mail;
};

AgentSession::AgentSession(AgentRun& run, AgentLaunch launch, AgentTrajectory earlier,
                           std::vector<size_t> replicas)
    : run_(run),
      replicas_(std::move(replicas)),
      mailbox_(std::make_shared<Mailbox>()),
      trajectory_(std::move(earlier)),
      deadline_(SystemClock().Now() + run.time_limit),
      calls_sent_(trajectory_.model_calls()),
      thread_([this, launch = std::move(launch)] { Run(launch); }) {}

AgentSession::~AgentSession() {
  mailbox_->Post([](Mailbox::Mail& mail) { mail.closed = true; });
}

void AgentSession::Tell(std::span<const Step> steps) {
  mailbox_->Post([&](Mailbox::Mail& mail) {
    mail.steps.insert(mail.steps.end(), steps.begin(), steps.end());
  });
}

void AgentSession::Ask(const AskMove& question) {
  mailbox_->Post([&](Mailbox::Mail& mail) { mail.question = question; });
}

void AgentSession::Run(const AgentLaunch& launch) {
  const Status started = process_.Start(launch);
  for (Mailbox::Mail mail; !mail.closed; mail = mailbox_->Take()) {
    for (const Step& step : mail.steps) OnStep(step);
    if (mail.question) question_ = std::move(mail.question);
    if (mail.sample && call_) OnSample(*std::move(mail.sample));
    if (!started && question_) Move(tl::unexpected(started.error()));
    Advance();
    Wait();
  }
  if (call_) run_.sampler->Drop(question_->id);
  process_.Stop("was stopped");
}

void AgentSession::Wait() {
  std::vector<pollfd> descriptors{{mailbox_->signal.get(), POLLIN, 0}};
  process_.AddDescriptors(descriptors);
  if (endpoint_ && !process_.ending()) endpoint_->AddDescriptors(descriptors);
  poll(descriptors.data(), descriptors.size(), kLongestSessionSleep.count());
}

void AgentSession::Advance() {
  process_.Read();
  if (UniqueFd listener = process_.TakeListener(); listener.valid())
    endpoint_.emplace(std::move(listener));
  if (SystemClock().Now() > deadline_) process_.Stop("reached its time limit");
  if (std::cmp_greater_equal(trajectory_.attempts().size(), run_.evaluations))
    process_.Stop("used all of its evaluations");
  if (endpoint_ && endpoint_->connections_accepted() > kMaxConnectionsPerEpisode)
    process_.Stop("sent too many requests");
  if (endpoint_ && !process_.ending()) endpoint_->Serve();
  while (question_ && !call_ && endpoint_ && !process_.ending()) {
    const auto request = endpoint_->Next();
    if (!request) break;
    if (request->method == "POST" && request->path.starts_with(kAttemptRoute))
      Evaluate(*request);
    else if (request->method == "POST" && run_.dialect != nullptr &&
             request->path == fmt::format("/v1{}", run_.dialect->path))
      CallModel(*request);
    else
      endpoint_->Respond(request->connection, AgentError(404, "this endpoint has no such route"));
  }
  if (question_ && process_.ending()) Conclude();
}

void AgentSession::Evaluate(const AgentEndpoint::Request& request) {
  const std::string command = request.path.substr(kAttemptRoute.size());
  const std::string candidate = TextIn(ParseServerJson(request.body), "candidate");
  if (std::ranges::count(kAgentEvaluations, command) == 0)
    return endpoint_->Respond(request.connection, AgentError(404, "there is no such command"));
  if (candidate.empty() || candidate.size() > kMaxAgentCandidateBytes)
    return endpoint_->Respond(request.connection,
                              AgentError(400, "the candidate is empty, or larger than 1 MiB"));
  run_.has_requests = true;
  evaluating_ = request.connection;
  Move(Action(EvaluationRequest(command, candidate)));
}

void AgentSession::OnStep(const Step& step) {
  trajectory_.Add(step);
  const auto* verdict = std::get_if<ToolCall>(&step);
  if (verdict == nullptr || !evaluating_) return;
  const AttemptLog& attempts = trajectory_.attempts();
  const auto left = run_.evaluations - static_cast<int64_t>(attempts.size());
  const Json result{
      {"text",
       fmt::format("{}\n{} Evaluations left: {}.\n", verdict->result, attempts.Standing(), left)},
      {"status", verdict->failed ? ExitStatus(ErrorCode::kUnavailable) : int{!verdict->correct}},
      {"log", attempts.text()},
      {"best", attempts.best() ? attempts.best()->source : ""}};
  endpoint_->Respond(*std::exchange(evaluating_, {}), {.body = JsonLine(result)});
}

void AgentSession::CallModel(const AgentEndpoint::Request& request) {
  if (calls_sent_ >= run_.model_calls) return process_.Stop("used all of its model calls");
  auto asked = ReadAgentRequest(run_.dialect->api, request.body, run_.sampler->is_trained());
  if (!asked) {
    LogDebug("agent_request_refused", {{"agent", run_.agent}, {"why", asked.error().message}});
    return endpoint_->Respond(request.connection, AgentError(400, asked.error().message));
  }
  run_.has_requests = true;
  ModelRequest prompt =
      run_.sampler->Settings(question_->seed + static_cast<uint64_t>(calls_sent_));
  ++calls_sent_;
  if (asked->max_tokens > 0) prompt.max_tokens = std::min(prompt.max_tokens, asked->max_tokens);
  prompt.agent_fields = std::move(asked->fields);
  call_ = {request.connection, *std::move(asked)};
  run_.sampler->Send({question_->id, question_->oldest_version, replicas_, std::move(prompt),
                      run_.dialect, request.api_headers},
                     [mailbox = mailbox_](Result<ModelSampler::Sample> sample) {
                       mailbox->Post([&](Mailbox::Mail& mail) { mail.sample = std::move(sample); });
                     });
}

void AgentSession::OnSample(Result<ModelSampler::Sample> sample) {
  const OpenCall call = *std::exchange(call_, {});
  // A move of version 0.0 makes the worker load the run's weights and open the episode again.
  if (!sample && sample.error().code == ErrorCode::kNotFound) return Move(Generation{});
  if (!sample) return Move(tl::unexpected(sample.error()));
  trajectory_.Spend(sample->spent);
  auto* reply = std::get_if<ModelReply>(&sample->answer);
  if (reply != nullptr && reply->stop != GenerationStop::kInterrupted)
    return OnReply(call, std::move(*reply), sample->version);

  LostReply failure{"the model's server aborted its reply"};
  const auto* none = std::get_if<NoModel>(&sample->answer);
  if (none != nullptr) failure = {none->why, none->status};
  if (const auto* lost = std::get_if<LostReply>(&sample->answer)) failure = *lost;
  if (!run_.has_replies || (none != nullptr && IsServerFault(*none)))
    return Move(Fail(ErrorCode::kInvalidInput,
                     fmt::format("agent {} gets no reply from the route {} of its model: {}",
                                 run_.agent, run_.dialect->path, failure.why)));
  endpoint_->Respond(call.connection,
                     AgentError(failure.status / 100 == 4 ? 400 : 502, failure.why));
}

void AgentSession::OnReply(const OpenCall& call, ModelReply reply,
                           std::optional<PolicyVersion> version) {
  run_.has_replies = true;
  const std::string body = std::move(reply.body);
  Generation move = SampledGeneration(std::move(reply));
  if (version && (move.prompt.empty() || move.ids.empty()))
    return Move(Fail(ErrorCode::kInvalidInput,
                     "the model's server returns no usable token ids and log-probabilities, which "
                     "training needs"));
  if (version) move.versions = {{0, *version}};
  move.next = ToolRequest{std::string(kShellTool), CommandsIn(run_.dialect->api, body)};
  move.system = call.request.system;
  move.user = call.request.news;
  // The worker would drop an oversized step and mask the episode.
  if (BytesOf(move) > kMaxStepBytes ||
      (version && std::ssize(move.prompt) + std::ssize(move.ids) > run_.sampler->context_tokens()))
    return endpoint_->Respond(
        call.connection, AgentError(400,
                                    fmt::format("This model's maximum context length is {} tokens.",
                                                run_.sampler->context_tokens()),
                                    "context_length_exceeded"));
  Move(trajectory_.ModelCall(std::move(move)));
  endpoint_->Respond(call.connection,
                     ResponseForAgent(run_.dialect->api, body, call.request.streams));
}

void AgentSession::Conclude() {
  if (std::exchange(call_, {})) run_.sampler->Drop(question_->id);
  const Result<std::string>& ending = *process_.ending();
  if (!ending)
    return Move(Fail(ErrorCode::kInvalidInput,
                     fmt::format("agent {} cannot run in a sandbox on this worker: {} "
                                 "(docs/agents.md#sandbox)",
                                 run_.agent, ending.error().message)));
  const std::string output = process_.output();
  if (run_.dialect != nullptr && !run_.has_requests && calls_sent_ == 0 &&
      ending->starts_with("exited"))
    return Move(
        Fail(ErrorCode::kInvalidInput,
             fmt::format("agent {} {} before it called its model. Its output ends with:\n{}",
                         run_.agent, *ending, output)));
  Generation answer = Action(Candidate{trajectory_.attempts().Answer()});
  answer.candidate_from_tool = true;
  answer.text = fmt::format("The agent {}. {}", *ending, trajectory_.attempts().Standing());
  if (!output.empty()) answer.text += "\n\nIts output ends with:\n" + output;
  Move(std::move(answer));
}

Generation AgentSession::Action(NextMove next) {
  PolicyVersion version = question_->oldest_version;
  if (run_.sampler != nullptr && !trajectory_.version())
    version = run_.sampler->VersionFor(replicas_, version).value_or(version);
  return trajectory_.Action(std::move(next), version);
}

void AgentSession::Move(Result<Generation> move) {
  run_.answer(std::exchange(question_, {})->id, std::move(move));
}

}  // namespace warpsmith
