// Runs one episode's agent on a thread of its own, and turns its requests into the episode's moves.
//
// The session takes one request of the agent for each question of the worker, so the agent waits
// while the worker drains or loads weights. However the agent ends, its answer is judged. Only a
// fault that the model cannot cause fails the run: a missing program or sandbox, or a server that
// is down or rejects the run's first request. An agent that exits on a full context starts anew,
// with its attempts and its best kernel, unless its model is being trained.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "common/net/http_listener.h"
#include "common/serving/core/text_calls.h"
#include "policy/agent/agent_launch.h"
#include "policy/agent/agent_process.h"
#include "policy/agent/core/agent_request.h"
#include "policy/agent/core/agent_response.h"
#include "policy/agent/core/agent_trajectory.h"
#include "policy/agent/core/attempt_routes.h"
#include "policy/agent/core/harness_failure.h"
#include "policy/core/policy.h"
#include "policy/llm/model_sampler.h"

namespace warpsmith {

// What the sessions of a run share. It outlives them.
struct AgentRun {
  Policy::Answer answer;
  std::string agent;
  int64_t model_calls = 0;
  Duration time_limit{};
  std::vector<std::string> queries = {};  // The agent may ask these of kAgentQueries.
  // These are null for an agent that calls no model.
  ModelSampler* sampler = nullptr;
  const Dialect* dialect = nullptr;
  bool may_stream = false;      // The model's server can stream its replies.
  bool limits_replies = false;  // The run's `max_tokens` applies besides the agent's own.
  // The server takes OpenAI's newer name for the limit of a chat completion.
  bool renames_max_tokens = false;
  std::atomic<bool> has_requests = false;  // An agent has called the model or the evaluator.
  std::atomic<bool> has_replies = false;   // The model has replied.
  ToolParserCheck tool_parser = {};
};

// One thread calls the public methods.
class AgentSession {
 public:
  // `earlier` holds the steps of the episode so far.
  AgentSession(AgentRun& run, AgentLaunch launch, WorkspaceRules rules, AgentTrajectory earlier,
               std::vector<size_t> replicas, std::optional<ParentKernel> parent);
  // Returns when no process of the agent is left.
  ~AgentSession();
  AgentSession(const AgentSession&) = delete;
  AgentSession& operator=(const AgentSession&) = delete;

  void Tell(std::span<const Step> steps);
  void Ask(const AskMove& question);

 private:
  struct Mailbox;
  struct OpenCall {
    HttpListener::Request source;
    AgentRequest request;
    uint64_t number = 0;        // Mail about a call that was dropped has another number.
    TimePoint counted_until{};  // The time before this counts as a wait, or precedes the call.
    bool has_streamed = false;
  };

  // The remaining methods run on the session's thread.
  void Run();
  void StartAgent();
  void Wait();
  void Advance();
  void Route(HttpListener::Request request);
  void Evaluate(const HttpListener::Request& request);
  void OnStep(const Step& step);
  void CallModel(HttpListener::Request request);
  void Respond(uint64_t connection, const AgentResponse& response);
  void DropCall();
  void OnSample(Result<ModelSampler::Sample> sample);
  void OnFailure(OpenCall call, const ModelAnswer& answer);
  void OnReply(const OpenCall& call, ModelReply reply, std::vector<VersionSpan> versions);
  void Conclude();
  [[nodiscard]] Generation Action(NextMove next);
  void Move(Result<Generation> move);

  AgentRun& run_;
  const AgentLaunch launch_;  // Its workspace lacks the attempts.
  const WorkspaceRules rules_;
  const std::vector<size_t> replicas_;
  const CachedReplica cached_replica_ = std::make_shared<EpisodeCache>(true);
  const std::optional<ParentKernel> parent_;
  // All model calls share it, so the next step also carries those that failed or were dropped.
  const std::shared_ptr<Bill> bill_ = run_.sampler != nullptr ? run_.sampler->NewBill() : nullptr;
  const std::shared_ptr<Mailbox> mailbox_;  // The model client's thread may use it later.
  AgentTrajectory trajectory_;
  HarnessFailures failures_;
  TimePoint deadline_;
  std::optional<AgentProcess> process_;
  Status started_;
  std::optional<TimePoint> exited_at_;
  std::optional<HttpListener> endpoint_;
  std::optional<AskMove> question_;
  std::optional<OpenCall> call_;
  std::optional<uint64_t> evaluating_;  // This connection waits for a verdict.
  uint64_t calls_opened_ = 0;
  int64_t calls_counted_;          // These count against the limit.
  int withheld_replies_ = 0;       // These came in a row.
  int64_t calls_at_start_ = 0;     // The trajectory had this many when the agent started.
  bool has_full_context_ = false;  // The last prompt took most of the model's context.
  bool drops_media_ = false;       // The server has rejected a request with an image.
  std::jthread thread_;
};

}  // namespace warpsmith
