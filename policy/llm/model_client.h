// Asks model servers, any number of questions at once, on a thread of its own. Questions start in
// the order they came, and are tried again as core/tries.h says. core/replica_router.h decides
// where each try goes, and when it moves. The same thread probes sick replicas, and polls the load
// of the servers of models that can be trained.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "common/serving/core/special_tokens.h"
#include "common/serving/http_call.h"
#include "common/serving/model_list.h"
#include "policy/llm/bill.h"
#include "policy/llm/core/replica_router.h"
#include "policy/llm/replica_roster.h"
#include "policy/llm/response_reader.h"
#include "policy/llm/served_weights.h"

namespace warpsmith {

struct LostReply {  // nothing came that could be used: this turn is lost, the next may be better
  std::string why;
  int status = 0;         // of the last HTTP response, if there was one
  std::string body = {};  // It is that response's, without the key.
  SetAsideReason fault = SetAsideReason::kBrokenReply;
};
struct NoModel {  // nothing will come
  std::string why;
  bool unknown_model = false;  // The server does not know the model or adapter of the request.
  bool unavailable = false;    // It was down or overloaded, which may pass.
  bool out_of_quota = false;
  int status = 0;
  std::string body = {};  // This is as in LostReply.
};
using ModelAnswer = std::variant<ModelReply, LostReply, NoModel>;

// Follows an agent's call. Its functions run on the client's thread, and must not block.
struct CallObserver {
  // Gets the server-sent events as they arrive, and the header lines with the first bytes. Such a
  // call is never retried afterwards.
  std::function<void(std::vector<std::string> headers, std::string bytes)> streamed = {};
  // Learns that an attempt has failed, and that the next starts after `wait`. If it is set, a
  // rate limit or an overload is waited out until the call is dropped.
  std::function<void(int status, Duration wait)> retries = {};
  // The agent has not asked for the stream's usage, and may not expect a chunk without choices.
  bool hides_usage = false;
};

// An episode's requests share this record of where their prefix is cached.
struct EpisodeCache {
  // `extends` means that a request usually repeats the last one and its reply, as after a tool
  // call.
  explicit EpisodeCache(bool extends);

  const std::optional<KvReservations::ConversationId> conversation;  // It is set if `extends`.
  std::optional<size_t> replica;  // It served the last request. Only the client's thread uses it.
  // The last request used this adapter. Only ModelSampler uses these, under its lock.
  std::optional<WeightsAnnouncement> adapter;
  std::shared_ptr<const ServedWeights> adapter_pin;
};
using CachedReplica = std::shared_ptr<EpisodeCache>;

struct ReplicaCall {
  const Dialect* dialect = nullptr;
  std::string body;
  int64_t max_tokens = 0;
  std::vector<std::string> headers = {};  // Each is a whole line.
  CallObserver observer = {};
  CachedReplica cached = {};  // It may be null.
  // If this is set, text in `body` that spells a special token stays text. The client first asks
  // the server's tokenizer about unknown words. Only the client's thread may use the object.
  std::shared_ptr<SpecialTokens> special_tokens = {};
  // The call gets the server's list of models, as the reply's `body`. It may be an error page.
  bool lists_models = false;
  std::shared_ptr<Bill> bill = {};  // It gets the tokens of every try, even of a dropped call.
  // It runs on the client's thread every few seconds while the reply grows or the call is retried.
  std::function<void()> progressed = {};
  // If it is set, the call goes only to the replicas that serve these weights, while there are any.
  std::shared_ptr<const ServedWeights> weights = {};
  std::string lookup_path = {};  // If it is set, `body` goes there, and is answered as a list is.
  // If this is set, a reply that leaves its replica keeps its tokens. The function then takes the
  // place of `Done`. The tokens come from the stream, or else from an abort of `engine_id`.
  std::function<void(ModelReply beginning, size_t from)> moved = {};
  std::string engine_id = {};
  std::optional<size_t> moved_from = {};  // The call avoids this replica.
};

class ModelClient {
 public:
  // Called once for each question that is not dropped, on the client's thread; it must not block.
  // `failed_tries` counts the broken, late and oversized tries before the last one.
  using Done = std::function<void(ModelAnswer answer, std::vector<SetAsideItems> failed_tries)>;

  ModelClient();
  ~ModelClient();  // drops all that is open

  // `server` outlives the question. `replicas` are the numbers of those that it prefers, in that
  // order. Unless `waits_if_down`, the answer is NoModel as soon as none of them
  // accepts a connection. Thread-safe, as Drop.
  void Ask(uint64_t id, const ModelServer& server, const std::vector<size_t>& replicas,
           bool waits_if_down, ReplicaCall call, Done done);
  // Its answer is not called once this has returned, unless it is being called just now.
  void Drop(uint64_t id);
  // Starts the questions that can start because a replica has loaded weights. Thread-safe.
  void Wake();
  // Frees the episode's room in the server's KV cache. Thread-safe.
  void EndEpisode(const ModelServer& server, const EpisodeCache& cache);
  // Takes the replicas that the model list has now. These four are thread-safe, and
  // replica_roster.h explains the numbers.
  void SetReplicas(const ModelServer& server, std::span<const Replica> replicas);
  // Returns the listed replicas, those of `preferred` first.
  [[nodiscard]] std::vector<size_t> ListedReplicas(const ModelServer& server,
                                                   std::span<const size_t> preferred = {});
  // Returns the listed replicas, and those that still have a request.
  [[nodiscard]] std::vector<size_t> ReplicasInUse(const ModelServer& server);
  [[nodiscard]] const Replica& ReplicaAt(const ModelServer& server, size_t replica);
  // Returns nothing before the server's first question. Thread-safe.
  [[nodiscard]] std::optional<ServerLoad> LoadOf(const ModelServer& server);

 private:
  struct Question;
  struct Loop;
  struct Fleet {
    ReplicaRoster roster;
    ReplicaRouter router;
    bool has_been_asked = false;
  };

  void Run();
  void EndTransfer(void* easy, ResponseReader::TransferEnd transfer, const std::string& why);
  // Ends the tries that have had no output for their timeout. Returns when the next one is due.
  TimePoint EndSilentTries();
  // These need `mutex_`. The first two return when they are next due.
  TimePoint StartQuestions();
  TimePoint StartPolls();
  [[nodiscard]] ReplicaRouter::Choice StartQuestion(TimePoint now,
                                                    const std::shared_ptr<Question>& question);
  [[nodiscard]] Fleet& FleetOf(const ModelServer& server);
  [[nodiscard]] ReplicaRouter& RouterOf(const Question& question);
  void ReviewReplicas();
  void AbortAtServer(std::vector<std::shared_ptr<Question>> leaving);
  // Returns whether the question ends with these tokens, to go on as another.
  bool EndAsMoved(Question& question, std::optional<ModelReply> beginning);
  [[nodiscard]] TimePoint NextReview() const;
  void StartProbe(TimePoint now, const Question& model);
  void EndProbe(const Question& probe, const std::optional<ModelReply>& reply);
  // Returns the tokens that the try has streamed.
  std::optional<ModelReply> Abandon(Question& question);
  void EndDropped();
  void EndPoll(const ModelServer& server, size_t replica,
               const std::optional<HttpResponse>& response);
  void EndWordLookup(const std::shared_ptr<Question>& question, const std::string& response);

  std::mutex mutex_;  // guards what follows
  bool stopping_ = false;
  std::map<uint64_t, std::shared_ptr<Question>> questions_;
  std::map<uint64_t, std::shared_ptr<Question>> unsent_;  // These are in the order they came.
  std::vector<std::shared_ptr<Question>> dropped_;
  std::vector<std::function<void()>> moves_;  // The thread calls these without the lock.
  std::map<const ModelServer*, Fleet> fleets_;

  std::unique_ptr<Loop> loop_;
  std::thread thread_;
};

}  // namespace warpsmith
