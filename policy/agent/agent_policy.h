// A coding agent as the policy. Each episode gets a workspace and a sandboxed agent, whose model
// calls and evaluations become the episode's steps (common/model/episodes/agent_steps.h).
//
// An episode that resumes on another worker starts its agent anew, with the attempts and the best
// kernel so far. The earlier model calls stay in the trajectory as a sequence of their own.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "policy/agent/agent_session.h"
#include "policy/core/policy.h"
#include "policy/llm/generated_starters.h"
#include "policy/llm/model_room.h"
#include "policy/llm/prompt_renderer.h"

namespace warpsmith {

class AgentPolicy : public Policy {
 public:
  // `spec` was checked, and names an agent.
  AgentPolicy(const PolicySpec& spec, Answer answer, ModelRoom& room,
              GeneratedStarters::OpenGenerator open_generator);

  void Listen(const Listener& listener) override;
  void Open(uint64_t episode, const Task& task, const DeviceFacts& device) override;
  void ShowArchive(uint64_t episode, std::span<const ArchivedKernel> archive) override;
  void Tell(uint64_t episode, std::span<const Step> steps) override;
  void Ask(const AskMove& question) override;
  void Close(uint64_t episode) override;
  void Work() override;
  Status Load(const std::string& path, PolicyVersion version) override;
  Status Follow(const WeightsAnnouncement& weights) override;

 private:
  struct Episode {
    const Task* task = nullptr;
    DeviceFacts device;
    std::vector<size_t> replicas;
    GeneratedStarters::Starter generated;  // It is valid only with `starter: generated`.
    std::vector<ArchivedKernel> archive;
    AgentTrajectory earlier;                // It is used until the session starts.
    std::unique_ptr<AgentSession> session;  // The first question starts it.
  };

  // Finds the agent and its model.
  [[nodiscard]] Status Prepare(PolicySpec spec);
  [[nodiscard]] Result<AgentLaunch> LaunchFor(const Episode& episode);

  ModelRoom& room_;
  const PolicySpec spec_;
  AgentRun run_;
  const ModelServer* server_ = nullptr;
  AgentLaunch launch_;  // It lacks the workspace, and its placeholders are not filled.
  std::optional<ModelSampler> sampler_;
  std::optional<PromptRenderer> renderer_;
  Status prepared_;
  std::optional<GeneratedStarters> starters_;
  std::vector<AskMove> waiting_;          // These wait for a starter or for the context length.
  std::map<uint64_t, Episode> episodes_;  // The sessions use the members above.
};

}  // namespace warpsmith
