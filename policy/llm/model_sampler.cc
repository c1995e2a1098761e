#include "policy/llm/model_sampler.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <ranges>
#include <utility>

#include "common/base/random.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/set_aside.h"
#include "common/serving/core/token_versions.h"
#include "common/serving/core/weights_name.h"
#include "common/serving/http_call.h"
#include "common/wire/json.h"
#include "policy/llm/core/moved_reply.h"
#include "policy/llm/core/replica_choice.h"
#include "policy/llm/free_sampling_check.h"

namespace warpsmith {
namespace {

// Each further step would need one more of a server's slots for adapters.
constexpr uint64_t kStepsWithOneAdapter = 3;
constexpr int kMostResends = 5;  // of one question, to servers that lack the weights

bool IsUnset(const PolicySpec& spec, std::string_view field) {
  return std::ranges::find(spec.unset_sampling, field) != spec.unset_sampling.end();
}

// A model with `checkpoints` has an external trainer, which assumes the run's values and not the
// defaults of a server.
std::optional<double> SamplingField(const PolicySpec& spec, std::string_view field,
                                    const ModelServer& server) {
  if (IsUnset(spec, field) && server.checkpoints.empty()) return std::nullopt;
  return RealOf(spec, field);
}

// A seed makes a retry repeatable and does not change the distribution. Only the hosted APIs behind
// the dialect openai may reject one.
bool SendsSeed(const PolicySpec& spec, const ModelServer& server) {
  return !IsUnset(spec, "seed") || server.dialect->name != "openai";
}

std::string DescribeWeights(const WeightsAnnouncement& weights) {
  return weights.kind == WeightsKind::kBase ? "the base weights"
                                            : "weights " + ToString(weights.version);
}

// Returns the run whose full weights wrote the reply, if its server names them.
std::optional<RunId> TrainingRunOf(const ModelAnswer& answer) {
  const auto* reply = std::get_if<ModelReply>(&answer);
  const auto named = reply != nullptr ? ParseWeightsName(reply->weights) : std::nullopt;
  return named ? std::optional(named->run) : std::nullopt;
}

Status PushTo(const ModelServer& server, ModelClient& client, uint64_t sender, size_t replica,
              const WeightsAnnouncement& weights, const std::vector<uint64_t>& steps_in_use,
              const std::stop_token& stop) {
  const HttpEndpoint& puller = client.ReplicaAt(server, replica).puller;
  Json body = ToJson(weights);
  body["steps_in_use"] = steps_in_use;
  body["sender"] = std::to_string(sender);
  const auto reply = CallServer(puller, "/v1/weights", JsonLine(body), stop);
  if (reply) return {};
  return Wrap(reply.error(), fmt::format("the puller of model {}, replica {}, for {}", server.name,
                                         replica, DescribeWeights(weights)));
}

// Returns the versions that wrote the reply, or none if no server had the weights that were asked
// for.
std::vector<VersionSpan> SampledVersions(const ModelAnswer& answer,
                                         const WeightsAnnouncement& asked) {
  if (const auto* none = std::get_if<NoModel>(&answer);
      none && (none->unknown_model || none->unavailable))
    return {};
  const auto* reply = std::get_if<ModelReply>(&answer);
  if (reply == nullptr || asked.kind == WeightsKind::kAdapter) return {{0, asked.version}};
  return TokenVersions(*reply, asked).value_or(std::vector<VersionSpan>());
}

// Returns what a puller needs to load this version, if the learner's newest announcement covers it.
// The result is the same for all announcements of one learner, and it keeps no other adapter
// loaded.
std::optional<WeightsAnnouncement> AnnouncementOf(const PolicyVersion& version,
                                                  WeightsAnnouncement newest) {
  newest.staleness = 0;
  const std::vector<ValidatedWeights> open_rounds = std::exchange(newest.open_rounds, {});
  if (newest.version == version) return newest;
  const auto validated = std::ranges::find(open_rounds, version, &ValidatedWeights::version);
  if (validated == open_rounds.end()) return std::nullopt;
  newest.version = version;
  newest.size_bytes = validated->size_bytes;
  newest.sha256 = validated->sha256;
  newest.checksums_sha256 = validated->checksums_sha256;
  newest.files = validated->files;
  return newest;
}

// A server's prefix cache belongs to one adapter, so a conversation stays with its adapter for a
// few steps. That does not change the episode's age, which its oldest token sets.
void KeepAdapter(EpisodeCache& cache, bool was_missing, std::span<const size_t> preferred,
                 PushedWeights::Route& route) {
  if (!cache.conversation || route.weights.kind != WeightsKind::kAdapter) return;
  const PolicyVersion& newest = route.weights.version;
  if (cache.adapter && !was_missing && cache.adapter->version.incarnation == newest.incarnation &&
      cache.adapter->version.step + kStepsWithOneAdapter >= newest.step &&
      !cache.adapter_pin->Among(preferred).empty()) {
    route.weights = *cache.adapter;
    route.pin = cache.adapter_pin;
  } else {
    cache.adapter = route.weights;
    cache.adapter_pin = route.pin;
  }
}

void RequestTrainedWeights(const WeightsAnnouncement& weights, ModelRequest& prompt) {
  prompt.exact_sampling = true;
  prompt.stop_ids = weights.stop_ids;
  if (weights.kind == WeightsKind::kAdapter) {
    prompt.adapter = WeightsName(weights);
  } else {
    prompt.names_weights = true;
    prompt.cache_salt = WeightsName(weights);
  }
}

// A gateway ends a request that stays silent for minutes, as one without a stream does.
void AdviseStreaming(ModelAnswer& answer) {
  const auto advise = [](auto* failure) {
    if (failure != nullptr && (failure->status == 504 || failure->status == 524))
      failure->why +=
          " (if the gateway ends long replies, set request = {stream = true} in the model list)";
  };
  advise(std::get_if<LostReply>(&answer));
  advise(std::get_if<NoModel>(&answer));
}

StreamSupport StreamSupportOf(const ModelAnswer& answer, bool needs_ids) {
  if (const auto* reply = std::get_if<ModelReply>(&answer))
    return needs_ids && reply->ids.empty() && reply->disbelieved.empty() &&
                   reply->stop != GenerationStop::kInterrupted
               ? StreamSupport::kNone
               : StreamSupport::kWithUsage;
  if (const auto* lost = std::get_if<LostReply>(&answer))
    return StreamSupportShownBy(lost->status, lost->body);
  const auto* none = std::get_if<NoModel>(&answer);
  return none != nullptr ? StreamSupportShownBy(none->status, none->body)
                         : StreamSupport::kWithUsage;
}

// Bills and calls use it on the client's thread, where they may outlive the policy.
struct SharedListener {
  std::mutex mutex;
  Policy::Listener listener;

  template <typename Function, typename Argument>
  void Call(Function Policy::Listener::*function, const Argument& argument) {
    const std::lock_guard lock(mutex);
    if (listener.*function) (listener.*function)(argument);
  }
};

}  // namespace

Result<const ModelServer*> ServerFor(const PolicySpec& spec, const ModelRoom& room) {
  ASSIGN_OR_RETURN(const ModelServer* server, room.Find(WordOf(spec, "model")));
  if (spec.kind == kTrainedLlm) RETURN_IF_ERROR(CheckTrainable(*server));
  if (server->replicas.front().server.url.empty())
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("model {} has no `url`, and no embedded server runs for it: start "
                            "`warpsmith up --models FILE`, or give the model a `url`",
                            server->name));
  if (spec.kind == kTrainedLlm && server->replicas.front().puller.url.empty())
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("model {} has no `puller`: start warpsmith-puller beside its server, and "
                    "name it in the list of models (docs/training-at-scale.md)",
                    server->name));
  return server;
}

Generation SampledGeneration(ModelReply reply) {
  Generation move{.prompt = std::move(reply.prompt_ids),
                  .ids = std::move(reply.ids),
                  .log_probs = std::move(reply.log_probs),
                  .versions = std::move(reply.versions),
                  .stop = reply.stop,
                  .text = std::move(reply.reasoning)};
  if (!move.text.empty()) move.text += "\n</think>\n";
  move.text += reply.text;
  move.mask.assign(move.ids.size(), 1);
  // Rounding can lift a certain token's above 0, which the learner would reject.
  for (float& log_prob : move.log_probs) log_prob = std::min(log_prob, 0.0F);
  return move;
}

struct ModelSampler::Pending {
  Request request;
  Done done;
  StreamSupport streaming = StreamSupport::kWithUsage;  // The request assumes this.
  std::vector<SetAsideItems> failed_tries = {};
  std::optional<WeightsAnnouncement> weights = {};  // that it was sent for
  PushedWeights::Pin pin = {};                      // keeps those weights loaded
  int resends = 0;                                  // because a server lacked those weights
  MovedReply beginning = {};
  std::optional<size_t> moved_from = {};
  bool may_move = true;  // It is false once a moved reply could not be finished.
};

struct ModelSampler::Requests : std::enable_shared_from_this<Requests> {
  // The weights of one validation round.
  struct RoundWeights {
    PushedWeights* pushed = nullptr;
    std::optional<WeightsAnnouncement> followed = {};
    [[nodiscard]] std::optional<PolicyVersion> version() const {
      return followed ? std::optional(followed->version) : std::nullopt;
    }
  };

  Requests(const ModelServer& model, ModelClient& http, bool trained)
      : server(model), client(http), is_trained(trained) {}

  // Sends the request, lets it wait for weights, or ends it with an error.
  void Dispatch(Pending pending, bool recheck) {
    std::unique_lock lock(mutex);
    Request& request = pending.request;
    if (!open.contains(request.id)) return;
    const std::vector<size_t> replicas = client.ListedReplicas(server, request.replicas);
    if (weights != nullptr) {
      PushedWeights* followed = request.exact_version ? FollowValidated(request.oldest) : weights;
      if (followed == nullptr) return waiting.push_back(std::move(pending));
      PushedWeights& pushed = *followed;
      UseReplicas(pushed, replicas);
      if (recheck) pushed.Recheck();
      pushed.KeepAlive();
      auto route = pushed.RouteFor(
          replicas, request.exact_version ? std::nullopt : std::optional(request.oldest));
      if (!route || !route->problem.empty()) {
        lock.unlock();
        return Finish(pending, route ? Fail(ErrorCode::kUnavailable, route->problem)
                                     : Fail(ErrorCode::kNotFound, "the run has no weights yet"));
      }
      if (route->replicas.empty()) return waiting.push_back(std::move(pending));
      if (request.cached && !request.exact_version)
        KeepAdapter(*request.cached, recheck, replicas, *route);
      if (is_trained) RequestTrainedWeights(route->weights, request.prompt);
      pending.weights = std::move(route->weights);
      pending.pin = std::move(route->pin);
    }
    ReplicaCall call = CallFor(pending, replicas.size() > 1);
    client.Ask(request.id, server, replicas, !is_trained, std::move(call),
               [self = shared_from_this(), pending](ModelAnswer answer, const auto& failed_tries) {
                 self->Answered(pending, std::move(answer), failed_tries);
               });
  }

  // The list may change between two calls to the client, so `listed` need not be in use any more.
  void UseReplicas(PushedWeights& pushed, std::span<const size_t> listed) const {
    std::vector<size_t> used = client.ReplicasInUse(server);
    used.insert(used.end(), listed.begin(), listed.end());
    pushed.SetReplicas(used);
  }

  // An adapter names the version of all its tokens, so a stream can be cut anywhere. vLLM names the
  // versions of full weights only at a reply's end, which an abort brings about.
  ReplicaCall CallFor(Pending& pending, bool has_other_replicas) {
    const Request& request = pending.request;
    ModelRequest& prompt = pending.request.prompt;
    const Dialect* dialect = request.dialect != nullptr ? request.dialect : server.dialect;
    pending.streaming = std::max(pending.streaming, streaming.load());
    const bool may_move = is_trained && has_other_replicas && pending.may_move &&
                          server.training.server == "vllm" && CanContinueElsewhere(prompt);
    if (is_trained)
      prompt.streams =
          may_move && !prompt.names_weights && pending.streaming == StreamSupport::kWithUsage;
    prompt.streams &= pending.streaming != StreamSupport::kNone;
    prompt.asks_for_usage = pending.streaming == StreamSupport::kWithUsage;
    prompt.id = may_move && prompt.names_weights ? fmt::format("{:016x}", SecretSeed()) : "";
    ReplicaCall call{dialect,       "", prompt.max_tokens, request.headers, request.observer,
                     request.cached};
    if (pending.beginning.empty()) {
      call.body = WriteRequest(*dialect, prompt);
    } else {
      call.body = pending.beginning.ContinuationRequest(*dialect, prompt);
      call.dialect = FindDialect("completions");
    }
    // The embedded server keeps a message's text as text by itself.
    if (server.training.server != "embedded" && call.dialect->api != ModelApi::kCompletions)
      call.special_tokens = special_tokens;
    call.weights = pending.pin;
    call.bill = request.bill;
    call.progressed = [to = listener, id = request.id] {
      to->Call(&Policy::Listener::progressed, id);
    };
    call.moved_from = pending.moved_from;
    if (!prompt.id.empty()) call.engine_id = EngineRequestId(call.dialect->api, prompt.id);
    if (may_move && (prompt.streams || prompt.names_weights))
      call.moved = std::bind_front(&Requests::Moved, shared_from_this(), pending);
    return call;
  }

  void Moved(Pending pending, const ModelReply& part, size_t from) {
    if (!pending.beginning.Append(part, SampledVersions(part, *pending.weights)))
      return StartAgain(std::move(pending));
    LogInfo("reply_moved", {{"model", server.name}, {"tokens", part.ids.size()}});
    pending.moved_from = from;
    Request& request = pending.request;
    if (!request.exact_version)
      request.oldest = std::max(request.oldest, pending.beginning.versions().back().version);
    Dispatch(std::move(pending), false);
  }

  // The request keeps its seed, so this does not favor short replies.
  void StartAgain(Pending pending) {
    pending.beginning = {};
    pending.may_move = false;
    Dispatch(std::move(pending), false);
  }

  // Takes the last part of a moved reply, and asks for the text of all parts.
  void FinishMoved(Pending pending, Sample sample) {
    const auto* last = std::get_if<ModelReply>(&sample.answer);
    if (last == nullptr || !pending.beginning.Append(*last, sample.versions))
      return StartAgain(std::move(pending));
    const std::lock_guard lock(mutex);
    if (!open.contains(pending.request.id)) return;
    client.Ask(pending.request.id, server, pending.request.replicas, false,
               {.dialect = server.dialect,
                .body = pending.beginning.DetokenizeRequest(),
                .weights = pending.pin,
                .lookup_path = "/detokenize",
                .moved_from = pending.moved_from},
               [self = shared_from_this(), pending, sample](const ModelAnswer& answer,
                                                            const auto&) mutable {
                 const auto* response = std::get_if<ModelReply>(&answer);
                 auto whole = response ? pending.beginning.Whole(response->body) : std::nullopt;
                 if (!whole) return self->StartAgain(std::move(pending));
                 sample.answer = *std::move(whole);
                 sample.versions = pending.beginning.versions();
                 self->Finish(pending, std::move(sample));
               });
  }

  // Returns the object that keeps this version loaded, or null if the learner has announced other
  // weights only. It needs the lock.
  PushedWeights* FollowValidated(const PolicyVersion& version) {
    if (!newest) return weights;  // The route is empty, so the request ends with kNotFound.
    const std::optional<WeightsAnnouncement> wanted = AnnouncementOf(version, *newest);
    if (!wanted) return nullptr;
    // Rounds end in their order, so a new round takes the place of the oldest.
    auto round = std::ranges::find(rounds, version, &RoundWeights::version);
    if (round == rounds.end()) round = std::ranges::min_element(rounds, {}, &RoundWeights::version);
    if (std::exchange(round->followed, wanted) != wanted) round->pushed->Follow(*wanted);
    return round->pushed;
  }

  void DispatchWaiting() {
    std::unique_lock lock(mutex);
    std::vector<Pending> all = std::exchange(waiting, {});
    lock.unlock();
    for (Pending& pending : all) Dispatch(std::move(pending), false);
    client.Wake();
  }

  void Answered(Pending pending, ModelAnswer answer, std::span<const SetAsideItems> failed_tries) {
    for (const SetAsideItems& items : failed_tries) AddSetAside(items, pending.failed_tries);
    const bool streamed = AsksForStream(pending.request.prompt);
    if (const StreamSupport shown = StreamSupportOf(answer, is_trained);
        streamed && shown > pending.streaming) {
      pending.streaming = shown;
      return Dispatch(std::move(pending), false);
    }
    // Only a reply proves that the stream was the cause of the rejection.
    if (std::holds_alternative<ModelReply>(answer))
      streaming = std::max(pending.streaming, streaming.load());
    if (!streamed && !is_trained) AdviseStreaming(answer);
    Sample sample{.answer = std::move(answer),
                  .bill = pending.request.bill,
                  .failed_tries = pending.failed_tries};
    if (std::string problem = sampling_check.problem(); !problem.empty())
      return Finish(pending, Fail(ErrorCode::kInvalidInput,
                                  fmt::format("model {} cannot be trained with tools: {}",
                                              server.name, problem)));
    if (is_trained) sample.versions = SampledVersions(sample.answer, *pending.weights);
    const auto other_run = is_trained ? std::nullopt : TrainingRunOf(sample.answer);
    if (other_run && !pending.weights)
      sample.answer = NoModel{fmt::format(
          "its server holds the weights of run {}; give the model a `puller`, which restores its "
          "own, or restart the server",
          other_run->value())};
    if (is_trained ? sample.versions.empty() : other_run && pending.weights) {
      // A server without the Completions API answers like one that lacks the adapter.
      if (pending.resends > 0 && !pending.beginning.empty()) return StartAgain(std::move(pending));
      if (++pending.resends <= kMostResends) return Dispatch(std::move(pending), true);
      return Finish(pending, Fail(ErrorCode::kUnavailable,
                                  fmt::format("the server of model {} does not serve {}, although "
                                              "its puller has loaded them: "
                                              "check that `url` and `puller` name the same server",
                                              server.name, DescribeWeights(*pending.weights))));
    }
    if (!pending.beginning.empty()) return FinishMoved(std::move(pending), std::move(sample));
    Finish(pending, std::move(sample));
  }

  void Finish(const Pending& pending, Result<Sample> sample) {
    std::unique_lock lock(mutex);
    if (open.erase(pending.request.id) == 0) return;
    lock.unlock();
    pending.done(std::move(sample));
  }

  const ModelServer& server;
  ModelClient& client;
  const std::shared_ptr<SpecialTokens> special_tokens = std::make_shared<SpecialTokens>();
  const bool is_trained;
  const std::shared_ptr<SharedListener> listener = std::make_shared<SharedListener>();
  FreeSamplingCheck sampling_check{server, [this] {
                                     std::vector<Replica> listed;
                                     for (const size_t replica : client.ListedReplicas(server))
                                       listed.push_back(client.ReplicaAt(server, replica));
                                     return listed;
                                   }};
  std::atomic<StreamSupport> streaming = StreamSupport::kWithUsage;
  std::mutex mutex;                  // guards what follows
  PushedWeights* weights = nullptr;  // It is valid while any request is open.
  std::vector<RoundWeights> rounds;  // Only a trained model has them.
  std::optional<WeightsAnnouncement> newest;
  // The value is the version of a request that accepts no other.
  std::map<uint64_t, std::optional<PolicyVersion>> open;
  std::vector<Pending> waiting;  // for a replica to load the weights
};

ModelSampler::ModelSampler(const PolicySpec& spec, const ModelServer& server, ModelClient& client)
    : settings_{.model = server.model,
                .max_tokens = NumberOf(spec, "max_tokens"),
                .temperature = SamplingField(spec, "temperature", server),
                .top_p = SamplingField(spec, "top_p", server),
                .single_call = server.checkpoints.empty(),  // else a trainer uses the sample
                .field_names = server.field_names,
                .extra = server.extra,
                // The other dialects need a whole reply for its token ids.
                .streams = server.dialect->wants.empty()},
      is_trained_(spec.kind == kTrainedLlm),
      sends_seed_(SendsSeed(spec, server)),
      sets_context_(spec.settings.contains("context_tokens")),
      sets_max_tokens_(spec.settings.contains("max_tokens")),
      context_(spec, server, client),
      requests_(std::make_shared<Requests>(server, client, is_trained_)) {
  if (server.replicas.front().puller.url.empty()) return;
  const auto start = [&](std::optional<PushedWeights>& weights) {
    return &weights.emplace(
        std::bind_front(PushTo, std::cref(server), std::ref(client), SecretSeed()),
        [requests = requests_] { requests->DispatchWaiting(); });
  };
  requests_->weights = start(weights_);
  if (is_trained_)
    for (auto& weights : validated_weights_) requests_->rounds.push_back({start(weights)});
  else
    weights_->Follow({.kind = WeightsKind::kBase});
}

ModelSampler::~ModelSampler() {
  Listen({});
  // The client may destroy `requests_` under its lock, which the check's thread takes too.
  requests_->sampling_check.Stop();
  const std::lock_guard lock(requests_->mutex);
  for (const auto& [id, exact] : std::exchange(requests_->open, {})) requests_->client.Drop(id);
  requests_->waiting.clear();
}

ModelRequest ModelSampler::Settings(uint64_t seed) const {
  ModelRequest request = settings_;
  if (sends_seed_) request.seed = seed;
  if (!sets_context_ && !sets_max_tokens_)
    request.max_tokens = std::min(request.max_tokens, context_.tokens() / 2);
  return request;
}

void ModelSampler::Listen(const Policy::Listener& listener) {
  const std::lock_guard lock(requests_->listener->mutex);
  requests_->listener->listener = listener;
}

std::shared_ptr<Bill> ModelSampler::NewBill() const {
  // No provider bills a trained model's abandoned requests, which may also be a validation's.
  return std::make_shared<Bill>(
      requests_->server.prices,
      [to = requests_->listener, is_trained = is_trained_](const Spending& rest) {
        if (!is_trained) to->Call(&Policy::Listener::unrecorded, rest);
      });
}

std::vector<size_t> ModelSampler::RankReplicas(const TaskId& task,
                                               std::span<const size_t> first_choices) const {
  return RankListedReplicas(task.value(), requests_->client.ListedReplicas(requests_->server),
                            first_choices);
}

void ModelSampler::Send(Request request, Done done) {
  if (!request.bill) request.bill = NewBill();
  const bool may_have_tools = !request.prompt.tools.empty() || !request.prompt.agent_fields.empty();
  if (is_trained_ && may_have_tools && requests_->server.training.server != "embedded")
    requests_->sampling_check.Start();
  {
    const std::lock_guard lock(requests_->mutex);
    requests_->open[request.id] =
        request.exact_version ? std::optional(request.oldest) : std::nullopt;
  }
  requests_->Dispatch({std::move(request), std::move(done)}, false);
}

void ModelSampler::Drop(uint64_t id) {
  const std::lock_guard lock(requests_->mutex);
  requests_->open.erase(id);
  std::erase_if(requests_->waiting, [&](const Pending& one) { return one.request.id == id; });
  requests_->client.Drop(id);
}

void ModelSampler::EndEpisode(const EpisodeCache& cache) {
  requests_->client.EndEpisode(requests_->server, cache);
}

void ModelSampler::Follow(const WeightsAnnouncement& weights) {
  context_.SetLearnersContext(weights.context_tokens);
  if (!is_trained_) return;
  {
    const std::lock_guard lock(requests_->mutex);
    requests_->newest = weights;
  }
  weights_->Follow(weights);
}

void ModelSampler::KeepAlive() {
  const std::lock_guard lock(requests_->mutex);
  if (!weights_ || requests_->open.empty()) return;
  const auto keep_alive = [&](PushedWeights& pushed) {
    requests_->UseReplicas(pushed, {});
    pushed.KeepAlive();
  };
  keep_alive(*weights_);
  for (const Requests::RoundWeights& round : requests_->rounds)
    if (round.followed &&
        std::ranges::count(std::views::values(requests_->open), round.version()) > 0)
      keep_alive(*round.pushed);
}

std::optional<PolicyVersion> ModelSampler::VersionFor(const std::vector<size_t>& replicas,
                                                      const AskMove& question) const {
  if (question.exact_version) return question.oldest_version;
  const auto route =
      weights_ ? weights_->RouteFor(replicas, question.oldest_version) : std::nullopt;
  return route ? std::optional(route->weights.version) : std::nullopt;
}

}  // namespace warpsmith
