// The policy `search`. It runs on a thread of its own, because tracing a task takes seconds and the
// process also serves other runs.
#pragma once

#include <deque>
#include <functional>
#include <thread>

#include "common/base/clock.h"
#include "common/runtime/bounded_queue.h"
#include "policy/core/policy.h"
#include "policy/search/core/run_search.h"

namespace warpsmith {

class SearchPolicy : public Policy {
 public:
  // The policy drops the source of its spaces when it is idle, and opens another on demand.
  using OpenSpaces = std::function<search::RunSearch::MakeSpace()>;

  // A question waits at most this long for other episodes' results. The worker takes a policy that
  // is silent for five minutes for hung.
  static constexpr Duration kLongestWait = std::chrono::minutes(2);

  // `spec` was checked (common/model/runs/policy_kind.h).
  SearchPolicy(const PolicySpec& spec, Answer answer, OpenSpaces open_spaces,
               Duration longest_wait = kLongestWait);
  ~SearchPolicy() override;
  SearchPolicy(const SearchPolicy&) = delete;
  SearchPolicy& operator=(const SearchPolicy&) = delete;

  void Open(uint64_t episode, const Task& task, const DeviceFacts& device) override;
  void Tell(uint64_t episode, std::span<const Step> steps) override;
  void Ask(const AskMove& question) override;
  void Close(uint64_t episode) override;
  // kInvalidInput: the policy has no weights.
  Status Load(const std::string& path, PolicyVersion version) override;

 private:
  struct Question {
    AskMove move;
    TimePoint deadline;
  };

  void Serve();
  void AnswerReadyQuestions();

  const Answer answer_;
  const OpenSpaces open_spaces_;
  const Duration longest_wait_;
  const int64_t parallel_;
  BoundedQueue<std::function<void()>> events_;

  // Only the thread uses these.
  search::RunSearch::MakeSpace spaces_;
  search::RunSearch search_;
  std::deque<Question> questions_;

  std::jthread thread_;
};

}  // namespace warpsmith
