// The evaluations of one workspace, and the best kernel among them. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "schema/trajectory.h"

namespace warpsmith {

// What a workspace's command passes besides the source.
struct AttemptOptions {
  std::string file = {};   // This is the name of the file that held the source.
  std::string label = {};  // It tells the attempt apart in the log, and may be empty.
  uint32_t only_case = 0;
  std::vector<int64_t> look = {};
};

// Returns the call that evaluates `candidate`. `command` is one of kAgentEvaluations.
[[nodiscard]] ToolRequest EvaluationRequest(const std::string& command,
                                            const std::string& candidate,
                                            const AttemptOptions& options = {});

// How an attempt's kernel compares with the code that the workspace has to beat.
struct OpponentTiming {
  double speedup = 0;  // It is 0 unless both were timed.
  Comparison comparison = Comparison::kTie;
};

class AttemptLog {
 public:
  // This many attempts on which the evaluator failed do not count against the budget.
  static constexpr size_t kFreeFailures = 5;

  struct Kernel {
    size_t attempt = 0;  // The first attempt has the number 1.
    std::string source;
    std::string file;  // It is empty in the records of release 0.5.
    // These are as in ToolCall.
    double speedup = 0;
    double over_faster = 0;
    std::string resized_to = {};
    double resized_speedup = 0;
    std::string language = {};
    // These are as in OpponentTiming. The best kernel has the comparison that more than half of its
    // timings share, or else a tie.
    double over_opponent = 0;
    Comparison comparison = Comparison::kTie;
  };

  AttemptLog() = default;
  // `opponent` names the code that the workspace has to beat, or is empty if that is PyTorch.
  explicit AttemptLog(std::string opponent) : opponent_(std::move(opponent)) {}

  void Add(const ToolCall& evaluation, const OpponentTiming& timing = {});

  [[nodiscard]] size_t size() const { return calls_.size(); }
  // Returns the number of attempts that count against the budget.
  [[nodiscard]] int64_t used() const;
  [[nodiscard]] const std::vector<ToolCall>& calls() const { return calls_; }
  [[nodiscard]] const std::vector<Kernel>& kernels() const { return kernels_; }
  // Returns one line per attempt.
  [[nodiscard]] const std::string& text() const { return text_; }
  // Returns the fastest correct kernel, or the last correct one if none was timed. A kernel that
  // any attempt has refuted is not correct. Repeated timings of one kernel count with their mean.
  // Timings at other sizes than the task's count only if there are no others, and only at the sizes
  // of the first such attempt, so that no later kernel wins by its choice of sizes.
  [[nodiscard]] const std::optional<Kernel>& best() const { return best_; }
  // Returns the best kernel, or else the last one with a verdict, or else nothing. A kernel that
  // could not be judged is never the answer, so an agent cannot choose a masked reward over a bad
  // one.
  [[nodiscard]] std::optional<Kernel> Answer() const;
  // Returns whether no kernel is correct, and the evaluator failed on the last attempt.
  [[nodiscard]] bool LacksVerdict() const;
  // Returns a sentence about the best kernel.
  [[nodiscard]] std::string Standing() const;

 private:
  void ChooseBest();

  std::string opponent_;
  std::vector<ToolCall> calls_;
  std::vector<Kernel> kernels_;  // Each call has one.
  std::set<std::string> refuted_;
  std::string text_;
  std::optional<Kernel> best_;
};

}  // namespace warpsmith
