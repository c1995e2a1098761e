// A served language model as policy. A move is one request, made anew from what the episode has
// come to (core/attempts.h), and one reply, whose candidate is judged whatever it is: what cannot
// be read is `rejected`, and the model sees that on its next turn. A turn without a usable
// reply or prompt is masked instead, and set aside by its reason (core/reply_faults.h). For a model
// that the learner trains, each request waits until a replica has recent enough weights, and each
// reply must have exact token ids. A failed update of the weights holds the run.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/episodes/token_context.h"
#include "common/serving/core/attempts.h"
#include "common/serving/core/text_calls.h"
#include "policy/core/policy.h"
#include "policy/llm/core/reply_faults.h"
#include "policy/llm/generated_starters.h"
#include "policy/llm/model_room.h"
#include "policy/llm/model_sampler.h"
#include "policy/llm/prompt_renderer.h"
#include "schema/run.h"

namespace warpsmith {

class LlmPolicy : public Policy {
 public:
  // `spec` was checked (common/model/runs/policy_kind.h).
  LlmPolicy(const PolicySpec& spec, Answer answer, ModelRoom& room,
            GeneratedStarters::OpenGenerator open_generator);
  ~LlmPolicy() override;

  void Listen(const Listener& listener) override;
  void Open(uint64_t episode, const Task& task, const DeviceFacts& device) override;
  void ShowArchive(uint64_t episode, std::span<const ArchivedKernel> archive) override;
  void Tell(uint64_t episode, std::span<const Step> steps) override;
  void Ask(const AskMove& question) override;
  void Close(uint64_t episode) override;
  void Work() override;
  Status Load(const std::string& path, PolicyVersion version) override;
  Status Follow(const WeightsAnnouncement& weights) override;

 private:
  struct Episode {
    const Task* task = nullptr;
    DeviceFacts device;
    Attempts attempts;
    uint64_t asked = 0;  // the open question; 0: none
    TokenContext tokens;
    PromptTexts texts;
    std::vector<size_t> replicas;  // in order of preference, for all of its turns
    CachedReplica cached;
    std::vector<ArchivedKernel> archive;
    GeneratedStarters::Starter generated;  // It is valid only with `starter: generated`.
    std::string_view starter;              // It is the task's, with `starter: shown`.

    // Waits for a generated starter. Returns an empty source if the prompt shows none.
    [[nodiscard]] std::string_view ShownStarter() const;
  };
  // One request, as its answer needs to know it.
  struct Request {
    AskMove question;
    ModelRequest prompt;
    bool is_shortened = false;     // The prompt lacks parts that did not fit the context.
    uint64_t failures_before = 0;  // as in FailureStreak
    SetAsideReason fault = SetAsideReason::kNone;  // If it is set, there is no prompt to send.
    std::string why = {};
  };
  // What the client's thread needs of this object, which may be gone when an answer comes.
  struct Desk {
    std::mutex mutex;
    bool closed = false;
    Answer answer;
    const ModelServer* server = nullptr;
    bool is_trained = false;
    bool continues = false;  // from the archive
    std::map<uint64_t, Episode> episodes;
    std::string served;  // as the server last named it
    FailureStreak streak;
    ToolParserCheck tool_parser;
  };

  // Returns the request, with a prompt that is as short as it must be.
  Result<Request> Prompt(const Episode& episode, const AskMove& question);
  // Submits the starter in the first turn, and then ends the episode. The move has no token ids, so
  // it is never trained on.
  [[nodiscard]] Generation StarterMove(const Episode& episode, const AskMove& question);
  // Returns a move without a reply, for a request that has no prompt.
  [[nodiscard]] Generation MoveWithoutPrompt(const Episode& episode, const Request& request);
  // The next three need the desk's mutex.
  static void Finish(Desk& desk, const Request& request, Result<Generation> move);
  static void Answered(Desk& desk, const Request& request, Result<ModelSampler::Sample> sample);
  // kInvalidInput: the run cannot go on with this server.
  static Result<Generation> MoveFor(Desk& desk, const Request& request, ModelAnswer answer);

  ModelRoom& room_;
  const Result<const ModelServer*> server_;
  const std::vector<const Tool*> tools_;
  const int64_t tool_calls_;  // an episode
  const bool shows_starter_;
  const bool offers_edits_;
  const std::string form_;
  const Result<std::string> prelude_page_;
  PromptRenderer renderer_;
  const std::shared_ptr<Desk> desk_;
  std::optional<ModelSampler> sampler_;  // It exists if `server_` does.
  std::optional<GeneratedStarters> starters_;
  std::vector<AskMove> waiting_;  // These wait for a starter or for the context length.
};

}  // namespace warpsmith
