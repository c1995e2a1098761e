// Samples one run's model. For a model that the learner trains, each request waits until a replica
// has recent enough weights, and is sent again if that replica turns out to lack them. A run
// without training asks a server's puller for the base model in the same way. A reply that
// leaves its replica goes on as a new request (core/moved_reply.h).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/runs/validation.h"
#include "policy/core/policy.h"
#include "policy/llm/bill.h"
#include "policy/llm/context_length.h"
#include "policy/llm/model_room.h"
#include "policy/llm/pushed_weights.h"
#include "schema/child.h"
#include "schema/run.h"

namespace warpsmith {

// Returns the model that the policy names. kInvalidInput: this worker cannot sample or train it.
[[nodiscard]] Result<const ModelServer*> ServerFor(const PolicySpec& spec, const ModelRoom& room);

// Returns the reply's ids, log-probabilities and text, with the reasoning before the text.
[[nodiscard]] Generation SampledGeneration(ModelReply reply);

// Thread-safe.
class ModelSampler {
 public:
  struct Request {
    uint64_t id = 0;       // No other open request of the process has it.
    PolicyVersion oldest;  // The reply must not come from older weights.
    std::vector<size_t> replicas;
    ModelRequest prompt;
    const Dialect* dialect = nullptr;  // The default is the model's.
    std::vector<std::string> headers = {};
    CallObserver observer = {};
    CachedReplica cached = {};
    bool exact_version = false;  // The reply must not come from newer weights than `oldest` either.
    std::shared_ptr<Bill> bill = {};  // The default is a new one.
  };
  struct Sample {
    ModelAnswer answer;
    std::vector<VersionSpan> versions;        // Only a trained model has them.
    std::shared_ptr<Bill> bill;               // It includes the failed tries.
    std::vector<SetAsideItems> failed_tries;  // It lacks the try that `answer` describes.
  };
  // kNotFound: Follow has not been called. kUnavailable: the servers cannot load the weights.
  // kInvalidInput: a server of a trained model constrains decoding.
  // It is called once, on any thread and with no lock held, and must not block. A request that is
  // dropped or outlives the sampler may still get its call.
  using Done = std::function<void(Result<Sample>)>;

  ModelSampler(const PolicySpec& spec, const ModelServer& server, ModelClient& client);
  ~ModelSampler();
  ModelSampler(const ModelSampler&) = delete;
  ModelSampler& operator=(const ModelSampler&) = delete;

  // Returns a request with the run's sampling settings and no prompt.
  [[nodiscard]] ModelRequest Settings(uint64_t seed) const;
  [[nodiscard]] ContextLength& context() { return context_; }
  [[nodiscard]] const ContextLength& context() const { return context_; }
  // The listener is not called after the sampler's destruction.
  void Listen(const Policy::Listener& listener);
  [[nodiscard]] std::shared_ptr<Bill> NewBill() const;
  // Returns the listed replicas in a new episode's order of preference (core/replica_choice.h).
  [[nodiscard]] std::vector<size_t> RankReplicas(const TaskId& task,
                                                 std::span<const size_t> first_choices) const;
  void Send(Request request, Done done);
  void Drop(uint64_t id);
  void EndEpisode(const EpisodeCache& cache);

  [[nodiscard]] bool is_trained() const { return is_trained_; }
  void Follow(const WeightsAnnouncement& weights);
  // Keeps the weights loaded for a few seconds, if any request is open.
  void KeepAlive();
  // Returns the version that a request would use now, or nothing before the first Follow.
  [[nodiscard]] std::optional<PolicyVersion> VersionFor(const std::vector<size_t>& replicas,
                                                        const AskMove& question) const;

 private:
  struct Pending;
  struct Requests;

  ModelRequest settings_;
  const bool is_trained_;
  const bool sends_seed_;
  const bool sets_context_, sets_max_tokens_;
  ContextLength context_;
  const std::shared_ptr<Requests> requests_;  // The client's thread may use it after this is gone.
  std::optional<PushedWeights> weights_;
  // These are for requests with an exact version.
  std::array<std::optional<PushedWeights>, kMaxOpenRounds> validated_weights_;
};

}  // namespace warpsmith
