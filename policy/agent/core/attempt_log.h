// The evaluations of one workspace, and the best kernel among them. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "schema/trajectory.h"

namespace warpsmith {

// Returns the call that evaluates `candidate`. `command` is one of kAgentEvaluations.
[[nodiscard]] ToolRequest EvaluationRequest(const std::string& command,
                                            const std::string& candidate);

class AttemptLog {
 public:
  struct Kernel {
    size_t attempt = 0;  // The first attempt has the number 1.
    std::string source;
    double speedup = 0;
  };

  void Add(const ToolCall& evaluation);

  [[nodiscard]] size_t size() const { return size_; }
  // Returns one line per attempt.
  [[nodiscard]] const std::string& text() const { return text_; }
  // Returns the fastest correct kernel, or the last correct one if none was timed.
  [[nodiscard]] const std::optional<Kernel>& best() const { return best_; }
  // Returns the best kernel, or else the last one with a verdict, or else "". A kernel that could
  // not be judged is never the answer, so an agent cannot choose a masked reward over a bad one.
  [[nodiscard]] std::string Answer() const;
  // Returns a sentence about the best kernel.
  [[nodiscard]] std::string Standing() const;

 private:
  size_t size_ = 0;
  std::string text_;
  std::optional<Kernel> best_;
  std::string last_judged_;
};

}  // namespace warpsmith
