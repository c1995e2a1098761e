// Runs one episode's agent on a thread of its own, and turns its requests into the episode's moves.
//
// The session takes one request of the agent for each question of the worker, so the agent waits
// while the worker drains or loads weights. However the agent ends, its answer is judged. Only a
// fault that the model cannot cause fails the run: a missing program or sandbox, or a server that
// is down or rejects the run's first request.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "policy/agent/agent_endpoint.h"
#include "policy/agent/agent_launch.h"
#include "policy/agent/agent_process.h"
#include "policy/agent/core/agent_request.h"
#include "policy/agent/core/agent_trajectory.h"
#include "policy/core/policy.h"
#include "policy/llm/model_sampler.h"

namespace warpsmith {

// What the sessions of a run share. It outlives them.
struct AgentRun {
  Policy::Answer answer;
  std::string agent;
  int64_t evaluations = 0;
  int64_t model_calls = 0;
  Duration time_limit{};
  // These are null for an agent that calls no model.
  ModelSampler* sampler = nullptr;
  const Dialect* dialect = nullptr;
  std::atomic<bool> has_requests = false;  // An agent has called the model or the evaluator.
  std::atomic<bool> has_replies = false;   // The model has replied.
};

// One thread calls the public methods.
class AgentSession {
 public:
  // `earlier` holds the steps of the episode so far.
  AgentSession(AgentRun& run, AgentLaunch launch, AgentTrajectory earlier,
               std::vector<size_t> replicas);
  // Returns when no process of the agent is left.
  ~AgentSession();
  AgentSession(const AgentSession&) = delete;
  AgentSession& operator=(const AgentSession&) = delete;

  void Tell(std::span<const Step> steps);
  void Ask(const AskMove& question);

 private:
  struct Mailbox;
  struct OpenCall {
    uint64_t connection = 0;
    AgentRequest request;
  };

  // The remaining methods run on the session's thread.
  void Run(const AgentLaunch& launch);
  void Wait();
  void OnStep(const Step& step);
  void OnSample(Result<ModelSampler::Sample> sample);
  void OnReply(const OpenCall& call, ModelReply reply, std::optional<PolicyVersion> version);
  void Advance();
  void Evaluate(const AgentEndpoint::Request& request);
  void CallModel(const AgentEndpoint::Request& request);
  void Conclude();
  [[nodiscard]] Generation Action(NextMove next);
  void Move(Result<Generation> move);

  AgentRun& run_;
  const std::vector<size_t> replicas_;
  const std::shared_ptr<Mailbox> mailbox_;  // The model client's thread may use it later.
  AgentTrajectory trajectory_;
  TimePoint deadline_;
  AgentProcess process_;
  std::optional<AgentEndpoint> endpoint_;
  std::optional<AskMove> question_;
  std::optional<OpenCall> call_;
  std::optional<uint64_t> evaluating_;  // This connection waits for a verdict.
  int64_t calls_sent_;                  // It includes those that failed.
  std::jthread thread_;
};

}  // namespace warpsmith
