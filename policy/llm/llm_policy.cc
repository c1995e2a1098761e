#include "policy/llm/llm_policy.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "common/model/policy_kind.h"
#include "common/model/reply.h"
#include "common/model/triton_source.h"
#include "common/runtime/log.h"
#include "common/serving/core/tool_messages.h"
#include "common/serving/core/weights_name.h"
#include "common/serving/http_call.h"
#include "common/wire/json.h"
#include "policy/llm/core/prompt_data.h"
#include "policy/llm/core/replica_choice.h"

namespace warpsmith {
namespace {

constexpr int64_t kToolTokens = 120;    // that its description takes
constexpr int64_t kLeastCall = 300;     // tokens of a call and an answer that say something
constexpr int kMostFailuresInARow = 3;  // of a server, before the run fails
constexpr int kMostResends = 5;         // of one question, to servers that lack the weights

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

bool IsUnset(const PolicySpec& spec, std::string_view field) {
  return std::ranges::find(spec.unset_sampling, field) != spec.unset_sampling.end();
}

// A model with `checkpoints` has an external trainer, which assumes the run's values and not the
// defaults of a server.
std::optional<double> SamplingField(const PolicySpec& spec, std::string_view field,
                                    const Result<const ModelServer*>& server) {
  if (IsUnset(spec, field) && server && (*server)->checkpoints.empty()) return std::nullopt;
  return RealOf(spec, field);
}

// A seed makes a retry repeatable and does not change the distribution. Only the hosted APIs behind
// the dialect openai may reject one.
bool SendsSeed(const PolicySpec& spec, const Result<const ModelServer*>& server) {
  return !IsUnset(spec, "seed") || (server && (*server)->dialect->name != "openai");
}

Status PushTo(const ModelServer& server, size_t replica, const WeightsAnnouncement& weights,
              const std::stop_token& stop) {
  const HttpEndpoint& puller = server.replicas[replica].puller;
  const auto reply = CallServer(puller, "/v1/weights", JsonLine(ToJson(weights)), stop);
  if (reply) return {};
  return Wrap(reply.error(), fmt::format("the puller of model {}, replica {}, for weights {}",
                                         server.name, replica, ToString(weights.version)));
}

// Returns the version that wrote the reply, or nothing if no server had the weights that were
// asked for.
std::optional<PolicyVersion> SampledVersion(const ModelAnswer& answer,
                                            const WeightsAnnouncement& asked) {
  if (const auto* none = std::get_if<NoModel>(&answer);
      none && (none->unknown_model || none->unavailable))
    return std::nullopt;
  const auto* reply = std::get_if<ModelReply>(&answer);
  if (reply == nullptr || asked.kind == WeightsKind::kAdapter) return asked.version;
  // Another worker may have moved the server on to a newer version.
  const auto named = ParseWeightsName(reply->weights);
  if (!named || named->run != asked.run || named->version < asked.version) return std::nullopt;
  return named->version;
}

Generation DemonstrationOf(std::string kernel) {
  if (!kernel.ends_with('\n')) kernel += '\n';
  const std::string fence = UsesTriton(kernel) ? "```python\n" : "```cuda\n";
  return {.next = Candidate{kernel}, .text = fence + kernel + "```", .demonstration = true};
}

void Charge(int64_t prompt_tokens, int64_t reply_tokens, const ModelServer& server,
            Spending& spent) {
  spent.tokens += prompt_tokens + reply_tokens;
  spent.cost += (static_cast<double>(prompt_tokens) * server.prompt_price +
                 static_cast<double>(reply_tokens) * server.reply_price) /
                1e6;
}

// `asked`: the most tokens that the request has, for servers that count none.
Generation MoveOf(ModelReply reply, const ModelServer& server, bool may_call, int64_t asked) {
  if (reply.prompt_tokens == 0) reply.prompt_tokens = asked;
  if (reply.tokens == 0) reply.tokens = MostTokens(reply.reasoning + reply.text);
  Generation move{.prompt = std::move(reply.prompt_ids),
                  .ids = std::move(reply.ids),
                  .log_probs = std::move(reply.log_probs),
                  .versions = std::move(reply.versions),
                  .stop = reply.stop,
                  .text = std::move(reply.reasoning)};
  if (reply.call && may_call) {
    move.next = *std::move(reply.call);
    move.message = std::move(reply.message);
  } else {
    move.next = Candidate{CandidateIn(reply.text)};
  }
  if (!move.text.empty()) move.text += "\n</think>\n";
  move.text += reply.text;
  move.mask.assign(move.ids.size(), 1);
  Charge(reply.prompt_tokens, reply.tokens, server, move.spent);
  return move;
}

int64_t TokensOf(const ToolExchange& exchange) {
  return MostTokens(exchange.message.empty() ? exchange.call.arguments : exchange.message) +
         MostTokens(exchange.call.result);
}

// A call that takes too much room alone: what the model wrote is left out, and the end of the
// answer.
ToolExchange Cut(ToolExchange exchange, int64_t room) {
  ToolCall& call = exchange.call;
  call.arguments = "{}";
  exchange.message = AbridgedMessage(exchange.message);
  const auto most = static_cast<size_t>(3 * std::max<int64_t>(room - 2 * MostTokens(""), 0));
  if (call.result.size() > most) call.result = call.result.substr(0, most) + "\n...";
  return exchange;
}

// The newest calls for which there is room.
std::span<const ToolExchange> Newest(std::span<const ToolExchange> calls, int64_t room) {
  size_t count = 0;
  while (count < calls.size() && (room -= TokensOf(calls[calls.size() - count - 1])) >= 0) ++count;
  return calls.last(count);
}

}  // namespace

LlmPolicy::LlmPolicy(const PolicySpec& spec, Answer answer, ModelRoom& room,
                     GeneratedStarters::OpenGenerator open_generator)
    : room_(room),
      server_(ServerFor(spec, room)),
      max_tokens_(NumberOf(spec, "max_tokens")),
      context_tokens_(NumberOf(spec, "context_tokens")),
      temperature_(SamplingField(spec, "temperature", server_)),
      top_p_(SamplingField(spec, "top_p", server_)),
      sends_seed_(SendsSeed(spec, server_)),
      tools_(ToolsOf(spec)),
      tool_calls_(tools_.empty() ? 0 : NumberOf(spec, "tool_calls")),
      shows_starter_(WordOf(spec, "starter") == "shown"),
      form_(WordOf(spec, "form")),
      prelude_page_(PromptRenderer::PreludePage()),
      renderer_(server_ ? (*server_)->prompts : ""),
      desk_(std::make_shared<Desk>()) {
  desk_->answer = std::move(answer);
  desk_->client = &room.client();
  if (WordOf(spec, "starter") == "generated") starters_.emplace(std::move(open_generator));
  if (!server_) return;
  desk_->server = *server_;
  if (spec.kind != kTrainedLlm) return;
  desk_->weights = &weights_.emplace((*server_)->replicas.size(),
                                     std::bind_front(PushTo, std::cref(**server_)), [desk = desk_] {
                                       const std::lock_guard lock(desk->mutex);
                                       if (desk->closed) return;
                                       for (Request& request : std::exchange(desk->waiting, {}))
                                         Dispatch(desk, std::move(request));
                                     });
}

LlmPolicy::~LlmPolicy() {
  std::vector<uint64_t> open;
  {
    const std::lock_guard lock(desk_->mutex);
    desk_->closed = true;
    for (const auto& [id, episode] : desk_->episodes)
      if (episode.asked != 0) open.push_back(episode.asked);
  }
  for (const uint64_t id : open) room_.client().Drop(id);
}

void LlmPolicy::Open(uint64_t episode, const Task& task, const DeviceFacts& device) {
  GeneratedStarters::Starter generated;
  if (starters_) generated = starters_->Request(task, device);
  const std::lock_guard lock(desk_->mutex);
  std::vector<size_t> open(server_ ? (*server_)->replicas.size() : 1);
  for (const auto& [id, other] : desk_->episodes) ++open[other.replicas.front()];
  desk_->episodes[episode] = {.task = &task,
                              .device = device,
                              .replicas = RankReplicas(task.id.value(), open),
                              .generated = std::move(generated)};
}

void LlmPolicy::ShowArchive(uint64_t episode, std::span<const ArchivedKernel> archive) {
  const std::lock_guard lock(desk_->mutex);
  desk_->episodes.at(episode).archive.assign(archive.begin(), archive.end());
}

void LlmPolicy::Tell(uint64_t episode, std::span<const Step> steps) {
  const std::lock_guard lock(desk_->mutex);
  const auto found = desk_->episodes.find(episode);
  if (found == desk_->episodes.end()) return;
  for (const Step& step : steps) {
    found->second.attempts.Add(step);
    const auto* generation = std::get_if<Generation>(&step);
    if (generation == nullptr) continue;
    found->second.texts.Expand(*generation);
    if (const auto prompt = found->second.tokens.Expand(*generation); !prompt)
      LogWarn("prompt_ids_corrupt", {{"why", prompt.error().message}});
  }
}

Result<ModelRequest> LlmPolicy::Prompt(const Episode& episode, uint32_t turns_left) {
  if (!prelude_page_) return tl::unexpected(prelude_page_.error());
  StartingKernels start{.archive = episode.archive};
  if (episode.generated.valid()) {
    const Result<std::string>& generated = episode.generated.get();
    if (!generated) return Wrap(generated.error(), "policy.starter: the generator cannot run");
    start.generated = *generated;
  }
  const std::vector<ToolExchange>& calls = episode.attempts.calls();
  const int64_t room =
      context_tokens_ - max_tokens_ - kToolTokens * static_cast<int64_t>(tools_.size());
  const int64_t last_call = calls.empty() ? 0 : TokensOf(calls.back());
  int64_t needed = 0;
  ModelRequest request;
  for (const Detail detail :
       {Detail::kAll, Detail::kShortLogs, Detail::kFastestOfArchive, Detail::kNoGuide,
        Detail::kNoHelpers, Detail::kNoBestText, Detail::kNoTexts}) {
    const std::string data =
        PromptData(*episode.task, episode.device, episode.attempts, *prelude_page_,
                   {tool_calls_, turns_left, max_tokens_}, detail, shows_starter_, form_, start);
    request = {.model = (*server_)->model,
               .max_tokens = max_tokens_,
               .temperature = temperature_,
               .top_p = top_p_,
               .tools = tools_,
               .may_call = episode.attempts.called() < tool_calls_,
               .single_call = (*server_)->checkpoints.empty(),  // else a trainer uses the sample
               .field_names = (*server_)->field_names,
               .extra = (*server_)->extra};
    ASSIGN_OR_RETURN(request.system, renderer_.Render("system.jinja", data));
    ASSIGN_OR_RETURN(request.user, renderer_.Render("user.jinja", data));
    needed = MostTokens(request.system) + MostTokens(request.user) + last_call;
    if (needed > room) continue;
    const auto told = Newest(calls, room - needed + last_call);
    request.calls.assign(told.begin(), told.end());
    return request;
  }
  if (const int64_t left = room - needed + last_call; last_call > 0 && left > kLeastCall) {
    request.calls = {Cut(calls.back(), left)};
    return request;
  }
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("the prompt may take {} tokens, and policy.context_tokens {} less "
                          "policy.max_tokens {} leaves {}: give it more of the model's context",
                          needed, context_tokens_, max_tokens_, room));
}

void LlmPolicy::Ask(const AskMove& question) {
  Episode episode;
  {
    const std::lock_guard lock(desk_->mutex);
    const auto found = desk_->episodes.find(question.episode);
    if (found == desk_->episodes.end()) return;
    episode = found->second;
  }
  if (episode.generated.valid() &&
      episode.generated.wait_for(Duration::zero()) != std::future_status::ready)
    return awaiting_starter_.push_back(question);
  const auto refuse = [&](const Error& error) {
    desk_->answer(question.id, Fail(ErrorCode::kInvalidInput, error.message));
  };
  if (!server_) return refuse(server_.error());
  if (!tools_.empty() && (*server_)->dialect->api == ModelApi::kCompletions)
    return refuse({ErrorCode::kInvalidInput, "policy.tools: tools need a chat dialect"});
  if (const std::string why = room_.UpdateFailure(**server_); !why.empty())
    return desk_->answer(question.id, Fail(ErrorCode::kUnavailable, why));
  Result<ModelRequest> prompt = Prompt(episode, question.turns_left);
  if (!prompt) return refuse(prompt.error());
  if (sends_seed_) prompt->seed = question.seed;
  const std::lock_guard lock(desk_->mutex);
  desk_->episodes.at(question.episode).asked = question.id;
  Dispatch(desk_,
           {.question = question, .prompt = *std::move(prompt), .replicas = episode.replicas});
}

void LlmPolicy::Dispatch(const std::shared_ptr<Desk>& desk, Request request) {
  std::vector<size_t> replicas = request.replicas;
  if (desk->weights != nullptr) {
    const bool samples = request.question.demonstration.empty();
    if (samples) desk->weights->KeepAlive();
    auto route = desk->weights->RouteFor(replicas, request.question.oldest_version);
    // A move of version 0.0 makes the worker load the run's weights and ask again.
    if (!route) return Finish(*desk, request, Generation{});
    if (!samples) {
      Generation move = DemonstrationOf(request.question.demonstration);
      move.versions = {{0, route->weights.version}};
      return Finish(*desk, request, std::move(move));
    }
    if (!route->problem.empty())
      return Finish(*desk, request, Fail(ErrorCode::kUnavailable, route->problem));
    if (route->replicas.empty()) return desk->waiting.push_back(std::move(request));
    replicas = std::move(route->replicas);
    request.prompt.exact_sampling = true;
    if (route->weights.kind == WeightsKind::kAdapter)
      request.prompt.adapter = WeightsName(route->weights);
    else
      request.prompt.names_weights = true;
    request.weights = std::move(route->weights);
    request.pin = std::move(route->pin);
  }
  std::string body = WriteRequest(*desk->server->dialect, request.prompt);
  request.prompt_tokens = MostTokens(body);
  request.failures_before = desk->failures;
  desk->client->Ask(request.question.id, *desk->server, std::move(replicas),
                    desk->weights == nullptr, std::move(body), request.prompt.max_tokens,
                    [desk, request](ModelAnswer answer, int timeouts) {
                      const std::lock_guard lock(desk->mutex);
                      Answered(desk, request, std::move(answer), timeouts);
                    });
}

void LlmPolicy::Answered(const std::shared_ptr<Desk>& desk, Request request, ModelAnswer answer,
                         int timeouts) {
  const auto found = desk->episodes.find(request.question.episode);
  if (desk->closed || found == desk->episodes.end() || found->second.asked != request.question.id)
    return;
  const auto version = request.weights ? SampledVersion(answer, *request.weights) : PolicyVersion{};
  if (!version) {
    if (++request.resends > kMostResends)
      return Finish(*desk, request,
                    Fail(ErrorCode::kUnavailable,
                         fmt::format("the server of model {} does not serve weights {}, although "
                                     "its puller has loaded them: "
                                     "check that `url` and `puller` name the same server",
                                     desk->server->name, ToString(request.weights->version))));
    desk->weights->Recheck();
    return Dispatch(desk, std::move(request));
  }
  Result<Generation> move = MoveFor(*desk, request, std::move(answer));
  if (move) {
    Charge(timeouts * request.prompt_tokens, timeouts * request.prompt.max_tokens, *desk->server,
           move->spent);
    if (request.weights) move->versions = {{0, *version}};
  }
  Finish(*desk, request, std::move(move));
}

void LlmPolicy::Finish(Desk& desk, const Request& request, Result<Generation> move) {
  Episode& episode = desk.episodes.at(request.question.episode);
  episode.asked = 0;
  if (move) {
    episode.attempts.SubmitTestedKernel(*move);
    move->system = request.prompt.system;
    move->user = request.prompt.user;
    episode.texts.Compress(*move);
    // A coordinator of release 0.2, which has no trained models, would drop the shared prefix.
    if (desk.weights != nullptr) episode.tokens.Compress(*move);
    episode.attempts.Add(*move);
  }
  desk.answer(request.question.id, std::move(move));
}

Result<Generation> LlmPolicy::MoveFor(Desk& desk, const Request& request, ModelAnswer answer) {
  const std::string& model = desk.server->name;
  const auto fail = [&](const std::string& what) {
    return Fail(ErrorCode::kInvalidInput, fmt::format("the server of model {} {}", model, what));
  };
  if (const auto* none = std::get_if<NoModel>(&answer)) return fail("gives no reply: " + none->why);
  Generation move{.next = Candidate{}, .stop = GenerationStop::kInterrupted};
  if (auto* reply = std::get_if<ModelReply>(&answer)) {
    if (!reply->disbelieved.empty())
      LogWarn("model_not_believed", {{"model", model}, {"why", reply->disbelieved}});
    if (reply->served != desk.served) {
      desk.served = reply->served;
      LogInfo("model_served", {{"model", model}, {"as", desk.served}});
    }
    LogDebug("model_replied", {{"model", model}, {"tokens", reply->tokens}});
    const bool may_call = !request.prompt.tools.empty() && request.prompt.may_call;
    move = MoveOf(std::move(*reply), *desk.server, may_call, request.prompt_tokens);
    if (move.stop == GenerationStop::kInterrupted) {
      move.next = Candidate{};
      move.message.clear();
      move.text = "it aborted its reply";
    }
  } else {
    move.text = std::get<LostReply>(answer).why;
  }
  if (move.stop == GenerationStop::kInterrupted) {
    // One incident of a working server hits every request in flight.
    if (desk.has_replied && request.failures_before != desk.failures) return move;
    ++desk.failures;
    if (++desk.failures_in_a_row < kMostFailuresInARow) return move;
    return fail(fmt::format("failed {} turns in a row: {}", desk.failures_in_a_row, move.text));
  }
  desk.has_replied = true;
  desk.failures_in_a_row = 0;
  if (!request.weights) return move;
  if (move.prompt.empty() || move.ids.empty())
    return fail("returns no usable token ids and log-probabilities, which training needs");
  // Rounding can lift a certain token's above 0, which the learner would reject.
  for (float& log_prob : move.log_probs) log_prob = std::min(log_prob, 0.0F);
  return move;
}

void LlmPolicy::Work() {
  for (const AskMove& question : std::exchange(awaiting_starter_, {})) Ask(question);
  const std::lock_guard lock(desk_->mutex);
  const auto samples = [](const auto& episode) { return episode.second.asked != 0; };
  if (weights_ && std::ranges::any_of(desk_->episodes, samples)) weights_->KeepAlive();
}

void LlmPolicy::Close(uint64_t episode) {
  std::erase_if(awaiting_starter_, [&](const AskMove& move) { return move.episode == episode; });
  uint64_t asked = 0;
  {
    const std::lock_guard lock(desk_->mutex);
    const auto found = desk_->episodes.extract(episode);
    if (!found.empty()) asked = found.mapped().asked;
    std::erase_if(desk_->waiting,
                  [&](const Request& request) { return request.question.episode == episode; });
  }
  if (asked != 0) room_.client().Drop(asked);
}

Status LlmPolicy::Load(const std::string&, PolicyVersion) {
  return Fail(ErrorCode::kInvalidInput, "a served model cannot load weights from a file");
}

// A model that cannot be used is reported with the first question.
Status LlmPolicy::Follow(const WeightsAnnouncement& weights) {
  if (weights_) weights_->Follow(weights);
  return {};
}

}  // namespace warpsmith
