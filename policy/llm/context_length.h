// The context length of one run's model. It is the run's `context_tokens`, or else the model
// list's, or else what the server reports, or else the default. Unless the run sets it, a trained
// model has the learner's context, or the server's if that is shorter.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <optional>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "policy/llm/model_client.h"
#include "schema/run.h"

namespace warpsmith {

// One thread calls Settle. The other methods are thread-safe.
class ContextLength {
 public:
  ContextLength(const PolicySpec& spec, const ModelServer& server, ModelClient& client);
  ~ContextLength();
  ContextLength(const ContextLength&) = delete;
  ContextLength& operator=(const ContextLength&) = delete;

  // Asks the server if necessary, and returns false until it has answered. kInvalidInput: the
  // server stayed unavailable; a later call asks again.
  [[nodiscard]] Result<bool> Settle();
  void SetLearnersContext(int64_t tokens) { learners_ = tokens; }

  [[nodiscard]] int64_t tokens() const;
  // Returns whether tokens() is the model's, and not only the default.
  [[nodiscard]] bool is_known() const;

 private:
  void AskServer();

  const ModelServer& server_;
  ModelClient& client_;
  const bool is_trained_, is_set_by_run_;
  const int64_t runs_;                 // This is the default if the run sets none.
  std::atomic<int64_t> servers_;       // This and the next are 0 if they are unknown.
  std::atomic<int64_t> learners_ = 0;  // The learner announces it with its weights.
  bool is_settled_;
  uint64_t lookup_id_ = 0;
  std::shared_future<ModelAnswer> lookup_;
  std::optional<TimePoint> failed_at_;
};

}  // namespace warpsmith
