// Builds the answer to GetTrainingSamples from what a store holds of each episode. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/model/episodes/token_context.h"
#include "coordinator/core/record.h"
#include "schema/client.h"

namespace warpsmith {

constexpr uint32_t kMaxTrainingSamplesPerPage = 256;
// A page ends once it has this size, and no conversation is larger.
constexpr size_t kMaxTrainingSampleBytes = 4 << 20;

// Returns the failure for a filter that names an unknown outcome.
[[nodiscard]] std::optional<RequestFailed> CheckSampleFilter(const GetTrainingSamples& request);

// Sets the sample's fate and step. `entry` is null if the episode's run does not train.
void SetFate(const LedgerEntry* entry, RunState state, TrainingSample& sample);

[[nodiscard]] SampleTurn EvaluatedTurn(uint32_t turn, std::string outcome, double speedup,
                                       double reward);
[[nodiscard]] std::vector<SampleTurn> EvaluatedTurns(const Steps& steps);

// Adds the rewards and advantages from the report of the step that consumed the sample.
void AddStepReport(const CheckpointDurable& step, TrainingSample& sample);

// Appends an episode's steps to the messages of a sample, which must outlive the writer.
class ConversationWriter {
 public:
  explicit ConversationWriter(TrainingSample& sample) : sample_(sample) {}

  // Takes each step in order. Returns false once the conversation is cut off for its size.
  bool Add(const Step& step);

 private:
  void AddMessage(const char* role, std::string content);

  TrainingSample& sample_;
  PromptTexts texts_;
  uint32_t generations_ = 0;
  bool starts_turn_ = true;
  size_t bytes_ = 0;
};

// Selects one page. A store offers its samples in the requested order.
class SamplePager {
 public:
  explicit SamplePager(GetTrainingSamples request);

  // Returns whether the sample, which has its step's report, belongs on the page. The caller then
  // adds its conversation and calls Add.
  [[nodiscard]] bool Wants(const TrainingSample& sample);
  void Add(TrainingSample sample);

  // Returns whether the page is full and a further sample has matched.
  [[nodiscard]] bool done() const { return page_.more; }
  [[nodiscard]] uint32_t capacity() const { return capacity_; }
  [[nodiscard]] TrainingSamples Take() { return std::move(page_); }

 private:
  [[nodiscard]] bool Matches(const TrainingSample& sample) const;

  GetTrainingSamples request_;
  uint32_t capacity_;
  size_t bytes_ = 0;
  TrainingSamples page_;
};

}  // namespace warpsmith
