// A served language model as policy. A move is one request, made anew from what the episode has
// come to (core/attempts.h), and one reply, whose candidate is judged whatever it is: what cannot
// be read is `rejected`, and the model sees that on its next turn. A turn for which the server
// fails is masked instead, and several failures in a row fail the run. For a model that the learner
// trains, each request names the newest adapter, and each reply must have exact token ids.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/base/result.h"
#include "common/model/token_context.h"
#include "policy/core/policy.h"
#include "policy/llm/core/attempts.h"
#include "policy/llm/model_client.h"
#include "policy/llm/model_list.h"
#include "policy/llm/prompt_renderer.h"
#include "policy/llm/served_adapters.h"
#include "schema/run.h"

namespace warpsmith {

// What the policies of all runs share. Outlives them.
class ModelRoom {
 public:
  // `models_file`: empty: none, and every question is refused with the reason; so it is with a file
  // that cannot be used.
  explicit ModelRoom(const std::string& models_file);

  Result<const ModelServer*> Find(const std::string& name) const;
  ModelClient& client() { return client_; }

 private:
  Result<ModelList> models_;
  ModelClient client_;
  std::vector<std::jthread> updates_;  // one for each server whose trainer's checkpoints are known
};

class LlmPolicy : public Policy {
 public:
  // `spec` was checked (common/model/policy_kind.h).
  LlmPolicy(const PolicySpec& spec, Answer answer, ModelRoom& room);
  ~LlmPolicy() override;

  void Open(uint64_t episode, const Task& task, const DeviceFacts& device) override;
  void Tell(uint64_t episode, std::span<const Step> steps) override;
  void Ask(const AskMove& question) override;
  void Close(uint64_t episode) override;
  void Work() override;
  Status Load(const std::string& path, PolicyVersion version) override;

 private:
  struct Episode {
    const Task* task = nullptr;
    DeviceFacts device;
    Attempts attempts;
    uint64_t asked = 0;  // the open question; 0: none
    TokenContext tokens;
  };
  // One request, as its answer needs to know it.
  struct Request {
    AskMove question;
    const ModelServer* server = nullptr;
    bool may_call = false;
    int64_t prompt_tokens = 0, max_tokens = 0;     // upper bounds
    std::shared_ptr<const ServedAdapter> adapter;  // null: the model is not trained
    int reloads = 0;                               // of the adapter, for this question
    uint64_t failures_before = 0;                  // Desk::failures when it was sent
  };
  // What the client's thread needs of this object, which may be gone when an answer comes.
  struct Desk {
    std::mutex mutex;
    bool closed = false;
    Answer answer;
    std::map<uint64_t, Episode> episodes;
    std::string served;  // as the server last named it
    bool has_replied = false;
    uint64_t failures = 0;  // of the server; those of concurrent requests count once
    int failures_in_a_row = 0;
    std::vector<Request> unknown_adapter;  // to be sent again by Work
  };

  // The two texts of a request, as short as they must be.
  Result<ModelRequest> Prompt(const Episode& episode);
  void Send(const AskMove& question, int reloads);
  static void Answered(Desk& desk, const Request& request, ModelAnswer answer, int timeouts);
  // kInvalidInput: the run cannot go on with this server.
  static Result<Generation> MoveFor(Desk& desk, const Request& request, ModelAnswer answer);

  ModelRoom& room_;
  const Result<const ModelServer*> server_;
  const int64_t max_tokens_, context_tokens_;
  const double temperature_, top_p_;
  const std::vector<const Tool*> tools_;
  const int64_t tool_calls_;  // an episode
  const Result<std::string> prelude_page_;
  PromptRenderer renderer_;
  std::optional<ServedAdapters> adapters_;  // of a model that is trained
  const std::shared_ptr<Desk> desk_;
};

}  // namespace warpsmith
