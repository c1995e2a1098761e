// Makes the steps of an agent's episode (common/model/episodes/agent_steps.h), and restores what
// they say when the episode resumes elsewhere. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/model/episodes/token_context.h"
#include "policy/agent/core/attempt_log.h"

namespace warpsmith {

class AgentTrajectory {
 public:
  // Takes a step that this object has not made: a tool's result, or any step before a resume.
  void Add(const Step& step);

  // Counts replies that yield no step. The next step carries them.
  void CountSetAside(const SetAsideItems& items);
  // `sampled` has its whole prompt, which this stores as a delta.
  [[nodiscard]] Generation ModelCall(Generation sampled);
  // `version` is the oldest that the step may have.
  [[nodiscard]] Generation Action(NextMove next, PolicyVersion version);

  [[nodiscard]] const AttemptLog& attempts() const { return attempts_; }
  // Returns the results of the queries so far, by their names. Each is asked once per episode.
  [[nodiscard]] const std::map<std::string, ToolCall>& queries() const { return queries_; }
  [[nodiscard]] int64_t model_calls() const { return model_calls_; }
  // Returns the version of the last model call, if there was one.
  [[nodiscard]] const std::optional<PolicyVersion>& version() const { return version_; }

 private:
  void Count(const Generation& call);

  AttemptLog attempts_;
  std::map<std::string, ToolCall> queries_;
  TokenContext tokens_;
  PromptTexts texts_;
  uint32_t context_ids_ = 0;  // This is the length of the last prompt and its reply.
  int64_t model_calls_ = 0;
  std::optional<PolicyVersion> version_;
  std::vector<SetAsideItems> set_aside_;
};

}  // namespace warpsmith
