#include "policy/agent/agent_session.h"

#include <fmt/format.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>

#include "common/model/episodes/agent_steps.h"
#include "common/runtime/log.h"
#include "common/runtime/suspension.h"
#include "common/wire/json.h"
#include "policy/agent/core/request_filter.h"
#include "policy/agent/workspace_folder.h"
#include "policy/llm/core/reply_faults.h"

namespace warpsmith {
namespace {

constexpr uint64_t kMaxConnectionsPerEpisode = 4000;
constexpr int kCallsForAUsableReply = 3;
constexpr std::chrono::milliseconds kLongestSessionSleep{1000};
// An agent may exit on a stream's last event, just before the transfer ends.
constexpr std::chrono::seconds kStreamEndGrace{3};
constexpr std::string_view kTimeLimitEnding = "reached its time limit";

HttpListener::Options EndpointOptions() {
  return {.max_connections = 8,
          .max_body_bytes = 8 << 20,
          .watches_clients = true,
          .refusal = [](int status, const std::string& why) {
            return HttpListener::Reply{status, AgentError(status, why).body};
          }};
}

// No request of an agent can cause these failures. A hosted API also has 404 for an unknown item.
bool IsServerFault(const NoModel& failure, bool trains) {
  return failure.unavailable || failure.out_of_quota || (failure.unknown_model && trains) ||
         failure.status == 401;
}

// Returns nothing if the reply is to reach the agent. An agent can go on after a refusal, a full
// context or an empty reply, but training cannot use those.
std::optional<SetAsideItems> WhyWithheld(const ModelReply& reply, bool trains) {
  std::optional<SetAsideItems> fault = FaultOfReply(reply, trains);
  const bool withholds = fault && (trains || fault->reason == SetAsideReason::kAbortedReply ||
                                   fault->reason == SetAsideReason::kOversizedReply);
  return withholds ? fault : std::nullopt;
}

}  // namespace

struct AgentSession::Mailbox {
  struct CallProgress {
    std::vector<std::string> headers;
    std::string events;
    std::optional<int> retried_status;
    TimePoint next_attempt;
    std::optional<Result<ModelSampler::Sample>> sample;
  };
  struct Mail {
    std::vector<Step> steps;
    std::optional<AskMove> question;
    std::map<uint64_t, CallProgress> calls;  // The keys are OpenCall::number.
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

AgentSession::AgentSession(AgentRun& run, AgentLaunch launch, WorkspaceRules rules,
                           AgentTrajectory earlier, std::vector<size_t> replicas,
                           std::optional<ParentKernel> parent)
    : run_(run),
      launch_(std::move(launch)),
      rules_(std::move(rules)),
      replicas_(std::move(replicas)),
      parent_(std::move(parent)),
      mailbox_(std::make_shared<Mailbox>()),
      trajectory_(std::move(earlier)),
      failures_(run.time_limit),
      deadline_(RunningClock().Now() + run.time_limit),
      calls_counted_(trajectory_.model_calls()),
      thread_([this] { Run(); }) {}

AgentSession::~AgentSession() {
  mailbox_->Post([](Mailbox::Mail& mail) { mail.closed = true; });
  if (run_.sampler != nullptr) run_.sampler->EndEpisode(*cached_replica_);
}

void AgentSession::Tell(std::span<const Step> steps) {
  mailbox_->Post([&](Mailbox::Mail& mail) {
    mail.steps.insert(mail.steps.end(), steps.begin(), steps.end());
  });
}

void AgentSession::Ask(const AskMove& question) {
  mailbox_->Post([&](Mailbox::Mail& mail) { mail.question = question; });
}

void AgentSession::Run() {
  StartAgent();
  for (Mailbox::Mail mail; !mail.closed; mail = mailbox_->Take()) {
    for (const Step& step : mail.steps) OnStep(step);
    if (mail.question) question_ = std::move(mail.question);
    if (call_ && mail.calls.contains(call_->number)) {
      Mailbox::CallProgress& progress = mail.calls[call_->number];
      if (progress.retried_status)
        failures_.Waited(
            ClassifyCallFailure(*progress.retried_status, ""),
            progress.next_attempt - std::exchange(call_->counted_until, progress.next_attempt));
      call_->has_streamed |= !progress.events.empty();
      endpoint_->Stream(call_->source.connection, ForwardedHeaders(progress.headers),
                        progress.events);
      if (progress.sample) OnSample(*std::move(progress.sample));
    }
    if (!started_ && question_) Move(tl::unexpected(started_.error()));
    Advance();
    Wait();
  }
  DropCall();
  process_->Stop("was stopped");
}

void AgentSession::StartAgent() {
  AgentLaunch launch = launch_;
  for (auto& [name, text] : ResumedFiles(rules_.main_file, trajectory_.attempts()))
    launch.workspace_files[name] = std::move(text);
  endpoint_.reset();
  exited_at_.reset();
  calls_at_start_ = trajectory_.model_calls();
  started_ = process_.emplace().Start(launch);
}

void AgentSession::Wait() {
  std::vector<pollfd> descriptors{{mailbox_->signal.get(), POLLIN, 0}};
  process_->AddDescriptors(descriptors);
  if (endpoint_ && !process_->ending()) endpoint_->AddDescriptors(descriptors);
  poll(descriptors.data(), descriptors.size(), kLongestSessionSleep.count());
}

void AgentSession::Advance() {
  AgentProcess& process = *process_;
  const TimePoint now = RunningClock().Now();
  process.Read();
  if (UniqueFd listener = process.TakeListener(); listener.valid())
    endpoint_.emplace(std::move(listener), EndpointOptions());
  if (now > deadline_ + failures_.extension()) process.Stop(std::string(kTimeLimitEnding));
  if (trajectory_.attempts().used() >= rules_.evaluations)
    process.Stop("used all of its evaluations");
  if (endpoint_ && endpoint_->connections_accepted() > kMaxConnectionsPerEpisode)
    process.Stop("sent too many requests");
  if (endpoint_ && !process.ending()) endpoint_->Serve();
  // A reply that the agent has begun to read may have been acted on, so it is still recorded.
  if (call_ && !call_->has_streamed && !endpoint_->IsOpen(call_->source.connection)) DropCall();
  while (question_ && !call_ && endpoint_ && !process.ending()) {
    auto request = endpoint_->Next();
    if (!request) break;
    Route(*std::move(request));
  }
  if (!process.ending() || !question_) return;
  exited_at_ = exited_at_.value_or(now);
  if (!call_ || !call_->has_streamed || now > *exited_at_ + kStreamEndGrace) Conclude();
}

void AgentSession::Respond(uint64_t connection, const AgentResponse& response) {
  endpoint_->Respond(connection, {response.status, response.body,
                                  response.is_stream ? "text/event-stream" : "application/json"});
}

void AgentSession::Route(HttpListener::Request request) {
  if (request.method == "GET" && request.path == kAttemptRoute)
    Respond(request.connection, {.body = EncodeWorkspaceState(rules_, trajectory_.attempts())});
  else if (request.method == "POST" && request.path.starts_with(kAttemptRoute))
    Evaluate(request);
  else if (request.method == "POST" && run_.dialect != nullptr &&
           request.path == fmt::format("/v1{}", run_.dialect->path))
    CallModel(std::move(request));
  else
    Respond(request.connection, AgentError(404, "this endpoint has no such route"));
}

void AgentSession::Evaluate(const HttpListener::Request& request) {
  const std::string command = request.path.substr(kAttemptRoute.size());
  const bool is_query = std::ranges::count(run_.queries, command) > 0;
  if (!is_query && std::ranges::count(kAgentEvaluations, command) == 0)
    return Respond(request.connection, AgentError(404, "there is no such command"));
  if (const auto known = trajectory_.queries().find(command); known != trajectory_.queries().end())
    return Respond(request.connection,
                   {.body = EncodeAttemptResult(known->second, rules_, trajectory_.attempts())});
  Result<ToolRequest> call =
      is_query ? ToolRequest{command, "{}"} : ReadAttemptRequest(command, request.body, rules_);
  if (!call) return Respond(request.connection, AgentError(400, call.error().message));
  run_.has_requests = true;
  evaluating_ = request.connection;
  Move(Action(*std::move(call)));
}

void AgentSession::OnStep(const Step& step) {
  trajectory_.Add(step);
  const auto* call = std::get_if<ToolCall>(&step);
  if (call == nullptr || !evaluating_) return;
  Respond(*std::exchange(evaluating_, {}),
          {.body = EncodeAttemptResult(*call, rules_, trajectory_.attempts())});
}

void AgentSession::CallModel(HttpListener::Request request) {
  if (calls_counted_ >= run_.model_calls) return process_->Stop("used all of its model calls");
  const bool trains = run_.sampler->is_trained();
  auto asked = ReadAgentRequest(run_.dialect->api, request.body, trains, drops_media_);
  if (!asked) {
    LogDebug("agent_request_refused", {{"agent", run_.agent}, {"why", asked.error().message}});
    return Respond(request.connection, AgentError(400, asked.error().message));
  }
  run_.has_requests = true;
  ModelRequest prompt =
      run_.sampler->Settings(question_->seed + static_cast<uint64_t>(calls_counted_));
  ++calls_counted_;
  if (!run_.limits_replies || (asked->max_tokens > 0 && asked->max_tokens < prompt.max_tokens))
    prompt.max_tokens = asked->max_tokens;
  if (run_.renames_max_tokens) prompt.field_names["max_tokens"] = "max_completion_tokens";
  prompt.streams = (prompt.streams || asked->streams) && run_.may_stream;
  prompt.agent_fields = std::move(asked->fields);

  const auto post = [mailbox = mailbox_, number = ++calls_opened_](const auto& change) {
    mailbox->Post([&](Mailbox::Mail& mail) { change(mail.calls[number]); });
  };
  CallObserver observer{.hides_usage = !asked->asks_for_usage};
  if (prompt.streams && asked->streams)
    observer.streamed = [post](std::vector<std::string> headers, const std::string& bytes) {
      post([&](Mailbox::CallProgress& progress) {
        if (!headers.empty()) progress.headers = std::move(headers);
        progress.events += bytes;
      });
    };
  if (!trains)
    observer.retries = [post](int status, Duration wait) {
      post([&](Mailbox::CallProgress& progress) {
        progress.retried_status = status;
        progress.next_attempt = RunningClock().Now() + wait;
      });
    };
  run_.sampler->Send(
      {question_->id, question_->oldest_version, replicas_, std::move(prompt), run_.dialect,
       ForwardedHeaders(request.headers), std::move(observer), cached_replica_,
       question_->exact_version, bill_},
      [post](Result<ModelSampler::Sample> sample) {
        post([&](Mailbox::CallProgress& progress) { progress.sample = std::move(sample); });
      });
  call_ = {std::move(request), *std::move(asked), calls_opened_, RunningClock().Now()};
}

void AgentSession::DropCall() {
  if (std::exchange(call_, {})) run_.sampler->Drop(question_->id);
}

void AgentSession::OnSample(Result<ModelSampler::Sample> sample) {
  OpenCall call = *std::exchange(call_, {});
  // A move of version 0.0 makes the worker load the run's weights and open the episode again.
  if (!sample && sample.error().code == ErrorCode::kNotFound) return Move(Generation{});
  if (!sample) return Move(tl::unexpected(sample.error()));
  for (const SetAsideItems& tries : sample->failed_tries) trajectory_.CountSetAside(tries);
  auto* reply = std::get_if<ModelReply>(&sample->answer);
  if (reply == nullptr) return OnFailure(std::move(call), sample->answer);
  const std::optional<SetAsideItems> fault = WhyWithheld(*reply, run_.sampler->is_trained());
  if (!fault) {
    withheld_replies_ = 0;
    return OnReply(call, std::move(*reply), std::move(sample->versions));
  }
  const bool has_streamed = call.has_streamed;
  if (has_streamed || ++withheld_replies_ % kCallsForAUsableReply == 0)
    return OnFailure(
        std::move(call),
        LostReply{.why = fault->example, .status = has_streamed ? 200 : 0, .fault = fault->reason});
  trajectory_.CountSetAside(*fault);
  CallModel(std::move(call.source));
}

void AgentSession::OnFailure(OpenCall call, const ModelAnswer& answer) {
  LostReply failure;
  const auto* none = std::get_if<NoModel>(&answer);
  if (none != nullptr) failure = {none->why, none->status, none->body};
  if (const auto* lost = std::get_if<LostReply>(&answer)) failure = *lost;
  const bool trains = run_.sampler->is_trained();
  const bool is_fatal = none != nullptr && IsServerFault(*none, trains);
  const CallFailure kind = ClassifyCallFailure(failure.status, failure.why + failure.body);
  // A server without vision rejects an image with 400 or 500, and in words of its own.
  if (call.request.has_media && !call.has_streamed && !is_fatal) {
    drops_media_ = true;
    --calls_counted_;
    return CallModel(std::move(call.source));
  }
  const bool is_refusal = failure.fault == SetAsideReason::kRefusedReply;  // It may be the task's.
  if (is_fatal || (!run_.has_replies && !call.has_streamed && !is_refusal))
    return Move(Fail(ErrorCode::kInvalidInput,
                     fmt::format("agent {} gets no reply from the route {} of its model: {}",
                                 run_.agent, run_.dialect->path, failure.why)));
  failures_.CallEnded(kind);
  trajectory_.CountSetAside({failure.fault, 1, {}, failure.why});
  const uint64_t connection = call.source.connection;
  if (call.has_streamed)
    endpoint_->EndStream(connection, failure.status / 100 == 2);
  else if (kind == CallFailure::kContextLength)
    Respond(connection, ContextLengthError(failure.why));
  else if (failure.status / 100 == 4 && !failure.body.empty())
    Respond(connection, {.status = failure.status, .body = failure.body});
  else
    Respond(connection, AgentError(failure.status / 100 == 4 ? 400 : 502, failure.why));
}

void AgentSession::OnReply(const OpenCall& call, ModelReply reply,
                           std::vector<VersionSpan> versions) {
  run_.has_replies = true;
  const bool trains = !versions.empty();
  const uint64_t connection = call.source.connection;
  const std::string body = std::move(reply.body);
  has_full_context_ = run_.sampler->context().is_known() &&
                      3 * reply.prompt_tokens > 2 * run_.sampler->context().tokens();
  const std::string commands = CommandsIn(run_.dialect->api, body);
  const bool has_commands = !ParseJsonOrThrow(commands).at("commands").empty();
  if (has_commands) run_.tool_parser.CallWasParsed();
  const Result<bool> lacks_parser = !has_commands && FindTextCall(reply.text, call.request.tools)
                                        ? run_.tool_parser.BlameServer()
                                        : false;
  if (!lacks_parser)
    return Move(
        Fail(ErrorCode::kInvalidInput, fmt::format("the server of agent {}'s model {}", run_.agent,
                                                   lacks_parser.error().message)));
  const CallFailure ending = CallFailureOf(reply);
  trajectory_.CountSetAside({reply.fault, 1, {}, "the server interrupted its reply"});
  if (reply.stop == GenerationStop::kInterrupted) reply.stop = GenerationStop::kDone;
  Generation move = SampledGeneration(std::move(reply));
  if (trains) move.versions = std::move(versions);
  move.next = ToolRequest{std::string(kShellTool), commands};
  move.system = call.request.system;
  move.user = call.request.news;
  if (call.has_streamed) endpoint_->EndStream(connection, true);
  // The worker would drop an oversized step and mask the episode.
  if (BytesOf(move) > kMaxStepBytes || (trains && std::ssize(move.prompt) + std::ssize(move.ids) >
                                                      run_.sampler->context().tokens())) {
    trajectory_.CountSetAside({BytesOf(move) > kMaxStepBytes ? SetAsideReason::kOversizedReply
                                                             : SetAsideReason::kContextOverflow,
                               1,
                               {},
                               "the conversation has grown too long"});
    if (call.has_streamed) return;
    failures_.CallEnded(CallFailure::kContextLength);
    return Respond(connection, ContextLengthError(
                                   fmt::format("This model's maximum context length is {} tokens.",
                                               run_.sampler->context().tokens())));
  }
  failures_.CallEnded(ending);
  if (*lacks_parser) failures_.CallEnded(CallFailure::kServerError);
  move.spent = bill_->Take();
  Move(trajectory_.ModelCall(std::move(move)));
  if (!call.has_streamed)
    Respond(connection, ResponseForAgent(run_.dialect->api, body, call.request.streams));
}

void AgentSession::Conclude() {
  DropCall();
  const Result<std::string>& ending = *process_->ending();
  if (!ending)
    return Move(Fail(ErrorCode::kInvalidInput,
                     fmt::format("agent {} cannot run in a sandbox on this worker: {} "
                                 "(docs/agents.md#sandbox)",
                                 run_.agent, ending.error().message)));
  const std::string output = process_->output();
  const bool exited = ending->starts_with("exited");
  if (run_.dialect != nullptr && !run_.has_requests && calls_counted_ == 0 && exited)
    return Move(
        Fail(ErrorCode::kInvalidInput,
             fmt::format("agent {} {} before it called its model. Its output ends with:\n{}",
                         run_.agent, *ending, output)));
  // An agent whose own compaction fails gives up without an error from the server.
  if (exited && *ending != "exited with status 0" && has_full_context_ &&
      failures_.last_call() == CallFailure::kNone)
    failures_.CallEnded(CallFailure::kContextLength);
  if (exited && failures_.last_call() == CallFailure::kContextLength &&
      trajectory_.model_calls() > calls_at_start_ && !run_.sampler->is_trained())
    return StartAgent();

  using Ending = HarnessFailures::Ending;
  const AttemptLog& attempts = trajectory_.attempts();
  Generation answer = Action(Candidate{attempts.Answer().value_or(AttemptLog::Kernel()).source});
  answer.candidate_from_tool = true;
  answer.parent = parent_;
  const Ending stopped = *ending == kTimeLimitEnding ? Ending::kTimeLimit : Ending::kOther;
  answer.harness_failure =
      failures_.Cause(exited ? Ending::kExited : stopped, attempts.LacksVerdict());
  answer.text = fmt::format("The agent {}. {}", *ending, attempts.Standing());
  if (!output.empty()) answer.text += "\n\nIts output ends with:\n" + output;
  Move(std::move(answer));
}

Generation AgentSession::Action(NextMove next) {
  PolicyVersion version = question_->oldest_version;
  if (run_.sampler != nullptr && !trajectory_.version())
    version = run_.sampler->VersionFor(replicas_, *question_).value_or(version);
  Generation action = trajectory_.Action(std::move(next), version);
  if (bill_) action.spent = bill_->Take();
  return action;
}

void AgentSession::Move(Result<Generation> move) {
  run_.answer(std::exchange(question_, {})->id, std::move(move));
}

}  // namespace warpsmith
