// One episode as a state machine over its steps: the policy moves, its candidate is judged or its
// tool is called, and it is the policy's turn again, until its candidates are used up, the policy
// has no more to try, an evaluation ends in infrastructure, or it has as many steps as an episode
// may. The steps themselves are kept elsewhere (steps_log.h, the policy, the coordinator). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/episode/tool_work.h"
#include "common/model/episodes/tool.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/rewards/reward.h"
#include "schema/run.h"

namespace warpsmith {

class Episode {
 public:
  enum class State {
    kResuming,     // it has earlier steps, and the last of them is not here yet
    kPolicysTurn,  // the policy is to be asked
    kMoving,       // it has been asked
    kJudging,      // a candidate is being evaluated: its own, or a tool's
    kEnded
  };

  // `prelude`: what the tool of that name shows; it outlives the episode.
  Episode(const EpisodeJob& job, std::string_view prelude);

  State state() const { return state_; }
  const EpisodeSummary& done() const { return done_; }
  uint32_t turns_left() const { return turns_ - done_.evaluations; }
  // What is being evaluated.
  const WantedEvaluation& wanted() const { return wanted_; }
  // Returns whether that evaluation answers a tool call, which earns no reward.
  [[nodiscard]] bool answers_tool() const { return called_.has_value(); }
  // Of the next move's sampling: a retry makes the same moves with the same weights.
  uint64_t MoveSeed() const;

  // Takes note of an earlier step. A resuming episode gets all of them in order, before Resume.
  void Recall(const Step& step);
  // The last of the steps before its job was granted. Gives what follows from it at once.
  std::vector<Step> Resume(const Step& last);

  void Asked();        // the policy's turn -> moving
  void AskedInVain();  // moving -> the policy's turn: it is asked again

  // The policy has moved: gives the step, and the answer of the tool that it called, unless a
  // device has to find that out. A generation that is too large for a step is set aside, which
  // masks its turn and ends the episode.
  std::vector<Step> Moved(Generation generation);

  enum class Verdict { kTryAgain, kJudged, kDeviceGone };
  // What came back of the candidate. kTryAgain: evaluate it once more. kJudged: `next` is the next
  // step. kDeviceGone: there is no step; the job must fail.
  Verdict Evaluated(Evaluation evaluation, Step& next);

 private:
  void Take(const Step& step);
  // Where the last step leaves the episode.
  State After(const Step& last) const;
  // The tool's answer. Nothing: a device has to find it out.
  std::optional<ToolCall> Call(const ToolRequest& request, bool cut_off);
  // Adds what follows from the last of the steps without a device: the answer of the tool that it
  // calls, or an infrastructure outcome for a reply that the model's server interrupted.
  void AnswerAtOnce(std::vector<Step>& steps);

  uint32_t number_;
  uint64_t job_seed_;
  uint32_t turns_;
  RewardKind reward_;
  std::string reward_formula_;
  std::vector<const Tool*> tools_;  // that the policy may call,
  uint32_t calls_;                  // and how often
  bool has_agent_;                  // The agent's policy enforces its limits itself.
  std::string_view prelude_;
  EpisodeSummary done_;
  State state_;
  WantedEvaluation wanted_;
  std::string refusal_;                // of the newest generation
  std::optional<ToolRequest> called_;  // the tool whose evaluation it waits for
  int tries_ = 0;
  bool cheated_in_call_ = false;  // since the last judged candidate
  bool cut_off_ = false;          // likewise
};

}  // namespace warpsmith
