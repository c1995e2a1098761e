#include "evaluator/recorder/core/stream_order.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace warpsmith {
namespace {

constexpr size_t kStepsPerWord = 64;
constexpr uint64_t kAllSteps = ~uint64_t{0};

}  // namespace

uint64_t StreamOrder::StepSet::Word(size_t index) const {
  if (index < full_words) return kAllSteps;
  return index < size() ? words[index - full_words] : 0;
}

void StreamOrder::Unite(StepSet& steps, const StepSet& others) {
  StepSet united{.full_words = std::max(steps.full_words, others.full_words)};
  for (size_t index = united.full_words; index < std::max(steps.size(), others.size()); ++index) {
    const uint64_t word = steps.Word(index) | others.Word(index);
    if (word == kAllSteps && united.words.empty())
      ++united.full_words;
    else
      united.words.push_back(word);
  }
  stored_words_ += united.words.size() - std::min(united.words.size(), steps.words.size());
  steps = std::move(united);
}

StreamOrder::StepSet& StreamOrder::Begin(uint32_t stream) {
  StepSet& steps = streams_[stream];
  Unite(steps, synchronized_);
  if (stream == 0)
    Unite(steps, on_blocking_streams_);
  else if (blocking_streams_.contains(stream))
    Unite(steps, streams_[0]);
  return steps;
}

void StreamOrder::End(uint32_t stream) {
  Unite(on_any_stream_, streams_[stream]);
  if (blocking_streams_.contains(stream)) Unite(on_blocking_streams_, streams_[stream]);
}

void StreamOrder::AddStep(uint32_t stream) {
  const size_t step = preceding_.size();
  StepSet& steps = Begin(stream);
  steps.words.resize((step / kStepsPerWord) + 1 - steps.full_words);
  steps.words.back() |= uint64_t{1} << (step % kStepsPerWord);
  preceding_.push_back(steps);
  stored_words_ += steps.words.size();
  End(stream);
}

void StreamOrder::Apply(const StreamOperation& operation) {
  switch (operation.kind) {
    case StreamOperationKind::kCreateBlocking:
      streams_.try_emplace(operation.stream);
      blocking_streams_.insert(operation.stream);
      break;
    case StreamOperationKind::kRecord:
      events_[operation.event] = Begin(operation.stream);
      stored_words_ += events_[operation.event].words.size();
      End(operation.stream);
      break;
    case StreamOperationKind::kWait:
      Unite(Begin(operation.stream), events_[operation.event]);
      End(operation.stream);
      break;
    case StreamOperationKind::kSynchronizeStream: synchronized_ = Begin(operation.stream); break;
    case StreamOperationKind::kSynchronizeEvent:
      Unite(synchronized_, events_[operation.event]);
      break;
    case StreamOperationKind::kSynchronizeDevice: synchronized_ = on_any_stream_; break;
    default: break;
  }
}

bool StreamOrder::Precedes(size_t first, size_t second) const {
  return first <= second &&
         ((preceding_[second].Word(first / kStepsPerWord) >> (first % kStepsPerWord)) & 1U) != 0;
}

std::vector<size_t> StreamOrder::ConcurrentWith(size_t step) const {
  std::vector<size_t> concurrent;
  for (size_t word = preceding_[step].full_words; word < preceding_[step].size(); ++word)
    for (uint64_t bits = ~preceding_[step].Word(word); bits != 0; bits &= bits - 1) {
      const size_t other = (word * kStepsPerWord) + static_cast<size_t>(std::countr_zero(bits));
      if (other >= step) break;
      concurrent.push_back(other);
    }
  return concurrent;
}

}  // namespace warpsmith
