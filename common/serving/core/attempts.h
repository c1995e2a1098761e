// What a model is told of an episode so far: the last and the best candidate with all that is known
// of them, a line of every other, and the tools that it called since. Only the replies that made
// those calls keep their reasoning. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schema/trajectory.h"

namespace warpsmith {

struct Attempt {
  uint32_t turn = 0;  // from 1
  std::string candidate;
  std::string lost;  // why no whole reply came of that turn; empty: one did
  Evaluation evaluation;
  std::string note;      // what the model wrote before its code
  bool cut_off = false;  // The reply reached its token limit.
};

struct AttemptLine {
  uint32_t turn = 0;
  std::string told;
  std::string note;
};

// A tool call with the reply that made it.
struct ToolExchange {
  ToolCall call;
  std::string message = {};  // Generation::message; empty in the records of earlier releases
};

// The kernels from outside the episode that its prompts show.
struct ShownKernels {
  std::span<const ArchivedKernel> archive = {};
  std::string_view starter = {};
};

// Returns the archive's first kernel, if it has one.
[[nodiscard]] std::optional<ParentKernel> ParentIn(std::span<const ArchivedKernel> archive);

class Attempts {
 public:
  // In the order of the episode.
  void Add(const Step& step);

  uint32_t turns() const { return turns_; }
  const std::optional<Attempt>& last() const { return last_; }
  const std::optional<Attempt>& best() const { return best_; }      // correct, highest speed-up
  const std::vector<AttemptLine>& lines() const { return lines_; }  // the newest kMostLines

  const std::vector<ToolExchange>& calls() const { return calls_; }  // for the next candidate
  int64_t called() const { return called_; }                         // in all

  // If `text` has edits (common/model/candidates/edits.h), this makes `reply` submit the edited
  // kernel, or gives it a refusal. Unless they name one, the last kernel is tried first, then the
  // best, then the shown ones.
  void SubmitEditedKernel(std::string_view text, const ShownKernels& shown,
                          Generation& reply) const;
  // Marks a copy of a shown kernel. With `refuses`, a copy of a measured kernel gets a refusal,
  // because timing it again could only add noise to the archive.
  void MarkCopy(const ShownKernels& shown, bool refuses, Generation& reply) const;

  // If `reply` ends its turn without a candidate, this makes it submit the fastest kernel that the
  // turn's tool calls found correct and none refuted, or the last one if none was timed. A reply
  // that was cut off or interrupted has not chosen to stop, and is left unchanged.
  void SubmitTestedKernel(Generation& reply) const;

  static constexpr size_t kMostLines = 20;

 private:
  Attempt open_;  // of the generation that is not judged yet
  uint32_t turns_ = 0;
  std::optional<Attempt> last_, best_;
  std::string newest_whole_, previous_whole_;  // the last two whole candidates that differ
  std::vector<AttemptLine> lines_;
  std::string message_;  // of the newest generation
  std::vector<ToolExchange> calls_;
  int64_t called_ = 0;
};

}  // namespace warpsmith
