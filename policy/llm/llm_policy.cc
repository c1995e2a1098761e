#include "policy/llm/llm_policy.h"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>

#include "common/model/policy_kind.h"
#include "common/model/reply.h"
#include "common/runtime/log.h"
#include "policy/llm/core/prompt_data.h"
#include "policy/llm/weight_updates.h"

namespace warpsmith {
namespace {

constexpr Duration kLook = std::chrono::seconds(2);  // how often checkpoints are looked for
constexpr int64_t kToolTokens = 120;                 // that its description takes
constexpr int64_t kLeastCall = 300;     // tokens of a call and an answer that say something
constexpr int kMostFailuresInARow = 3;  // of a server, before the run fails
constexpr int kMostReloads = 3;         // of the adapter for one question

Result<const ModelServer*> ServerFor(const PolicySpec& spec, const ModelRoom& room) {
  ASSIGN_OR_RETURN(const ModelServer* server, room.Find(WordOf(spec, "model")));
  if (spec.kind == kTrainedLlm) RETURN_IF_ERROR(CheckTrainable(*server));
  if (server->embedded && server->socket.empty())
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("model {} has no `url`, and no embedded server runs for it: start "
                            "`warpsmith up --models FILE`, or give the model a `url`",
                            server->name));
  return server;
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
  if (reply.call && may_call)
    move.next = *std::move(reply.call);
  else
    move.next = Candidate{CandidateIn(reply.text)};
  if (!move.text.empty()) move.text += "\n</think>\n";
  move.text += reply.text;
  move.mask.assign(move.ids.size(), 1);
  Charge(reply.prompt_tokens, reply.tokens, server, move.spent);
  return move;
}

int64_t TokensOf(const ToolCall& call) {
  return MostTokens(call.arguments) + MostTokens(call.result);
}

// A call that takes too much room alone: what the model wrote is left out, and the end of the
// answer.
ToolCall Cut(ToolCall call, int64_t room) {
  call.arguments = "{}";
  const auto most = static_cast<size_t>(3 * std::max<int64_t>(room - 2 * MostTokens(""), 0));
  if (call.result.size() > most) call.result = call.result.substr(0, most) + "\n...";
  return call;
}

// The newest calls for which there is room.
std::span<const ToolCall> Newest(std::span<const ToolCall> calls, int64_t room) {
  size_t count = 0;
  while (count < calls.size() && (room -= TokensOf(calls[calls.size() - count - 1])) >= 0) ++count;
  return calls.last(count);
}

// Moves a server on to each checkpoint of its trainer.
void KeepNewest(const ModelServer& server, const std::stop_token& stop) {
  WeightUpdates updates(server, [&](const std::string& path, const std::string& body) {
    // After a pause all is done to its end, so that the server goes on.
    const bool may_end = body.empty() || path.starts_with("/pause");
    return CallServer(server, path, body, may_end ? stop : std::stop_token());
  });
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  while (!stop.stop_requested()) {
    updates.Look();
    stopped.wait_for(lock, stop, kLook, [] { return false; });
  }
}

}  // namespace

ModelRoom::ModelRoom(const std::string& models_file)
    : models_(models_file.empty() ? Result<ModelList>(ModelList()) : LoadModels(models_file)) {
  if (!models_) {
    LogError("models_unusable", {{"why", models_.error().message}});
    return;
  }
  for (const auto& [name, server] : *models_)
    if (!server.checkpoints.empty())
      updates_.emplace_back([&server](std::stop_token stop) { KeepNewest(server, stop); });
}

Result<const ModelServer*> ModelRoom::Find(const std::string& name) const {
  if (!models_) return tl::unexpected(models_.error());
  return FindModel(*models_, name);
}

LlmPolicy::LlmPolicy(const PolicySpec& spec, Answer answer, ModelRoom& room)
    : room_(room),
      server_(ServerFor(spec, room)),
      max_tokens_(NumberOf(spec, "max_tokens")),
      context_tokens_(NumberOf(spec, "context_tokens")),
      temperature_(RealOf(spec, "temperature")),
      top_p_(RealOf(spec, "top_p")),
      tools_(ToolsOf(spec)),
      tool_calls_(tools_.empty() ? 0 : NumberOf(spec, "tool_calls")),
      prelude_page_(PromptRenderer::PreludePage()),
      renderer_(server_ ? (*server_)->prompts : ""),
      desk_(std::make_shared<Desk>()) {
  desk_->answer = std::move(answer);
  if (spec.kind == kTrainedLlm && server_)
    adapters_.emplace([server = *server_](const std::string& path, const std::string& body) {
      return CallServer(*server, path, body, {});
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
  const std::lock_guard lock(desk_->mutex);
  desk_->episodes[episode] = {.task = &task, .device = device};
}

void LlmPolicy::Tell(uint64_t episode, std::span<const Step> steps) {
  const std::lock_guard lock(desk_->mutex);
  const auto found = desk_->episodes.find(episode);
  if (found == desk_->episodes.end()) return;
  for (const Step& step : steps) {
    found->second.attempts.Add(step);
    if (const auto* generation = std::get_if<Generation>(&step))
      if (const auto prompt = found->second.tokens.Expand(*generation); !prompt)
        LogWarn("prompt_ids_corrupt", {{"why", prompt.error().message}});
  }
}

Result<ModelRequest> LlmPolicy::Prompt(const Episode& episode) {
  if (!prelude_page_) return tl::unexpected(prelude_page_.error());
  const std::vector<ToolCall>& calls = episode.attempts.calls();
  const int64_t room =
      context_tokens_ - max_tokens_ - kToolTokens * static_cast<int64_t>(tools_.size());
  const int64_t last_call = calls.empty() ? 0 : TokensOf(calls.back());
  int64_t needed = 0;
  ModelRequest request;
  for (const Detail detail : {Detail::kAll, Detail::kShortLogs, Detail::kNoHelpers,
                              Detail::kNoBestText, Detail::kNoTexts}) {
    const std::string data = PromptData(*episode.task, episode.device, episode.attempts,
                                        *prelude_page_, tool_calls_, detail);
    request = {.model = (*server_)->model,
               .max_tokens = max_tokens_,
               .temperature = temperature_,
               .top_p = top_p_,
               .tools = tools_,
               .may_call = episode.attempts.called() < tool_calls_,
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

void LlmPolicy::Ask(const AskMove& question) { Send(question, 0); }

void LlmPolicy::Send(const AskMove& question, int reloads) {
  Episode episode;
  {
    const std::lock_guard lock(desk_->mutex);
    const auto found = desk_->episodes.find(question.episode);
    if (found == desk_->episodes.end()) return;
    episode = found->second;
  }
  const auto refuse = [&](const Error& error) {
    desk_->answer(question.id, Fail(ErrorCode::kInvalidInput, error.message));
  };
  if (!server_) return refuse(server_.error());
  if (!tools_.empty() && !(*server_)->dialect->chat)
    return refuse({ErrorCode::kInvalidInput, "policy.tools: models that know no chat call none"});
  Result<ModelRequest> request = Prompt(episode);
  if (!request) return refuse(request.error());
  request->seed = question.seed;
  const auto adapter = adapters_ ? adapters_->newest() : nullptr;
  // A move of version 0.0 makes the worker load the run's weights and ask again.
  if (adapters_ && !adapter) return desk_->answer(question.id, Generation{});
  if (adapter) {
    request->model = adapter->name;
    request->exact_sampling = true;
  }
  uint64_t failures = 0;
  {
    const std::lock_guard lock(desk_->mutex);
    desk_->episodes.at(question.episode).asked = question.id;
    failures = desk_->failures;
  }
  std::string body = WriteRequest(*(*server_)->dialect, *request);
  const Request sent{.question = question,
                     .server = *server_,
                     .may_call = !tools_.empty() && request->may_call,
                     .prompt_tokens = MostTokens(body),
                     .max_tokens = max_tokens_,
                     .adapter = adapter,
                     .reloads = reloads,
                     .failures_before = failures};
  room_.client().Ask(question.id, **server_, std::move(body),
                     [desk = desk_, sent](ModelAnswer answer, int timeouts) {
                       Answered(*desk, sent, std::move(answer), timeouts);
                     });
}

void LlmPolicy::Answered(Desk& desk, const Request& request, ModelAnswer answer, int timeouts) {
  const std::lock_guard lock(desk.mutex);
  const uint64_t id = request.question.id;
  const auto found = desk.episodes.find(request.question.episode);
  if (desk.closed || found == desk.episodes.end() || found->second.asked != id) return;
  Episode& episode = found->second;
  episode.asked = 0;
  const auto* none = std::get_if<NoModel>(&answer);
  if (none && none->status == 404 && request.adapter && request.reloads < kMostReloads)
    return desk.unknown_adapter.push_back(request);
  Result<Generation> move = MoveFor(desk, request, std::move(answer));
  if (move) {
    Charge(timeouts * request.prompt_tokens, timeouts * request.max_tokens, *request.server,
           move->spent);
    if (request.adapter) {
      move->versions = {{0, request.adapter->version}};
      // A coordinator of release 0.2, which has no trained models, would drop the shared prefix.
      episode.tokens.Compress(*move);
    }
    episode.attempts.Add(*move);
  }
  desk.answer(id, std::move(move));
}

Result<Generation> LlmPolicy::MoveFor(Desk& desk, const Request& request, ModelAnswer answer) {
  const std::string& model = request.server->name;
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
    move = MoveOf(std::move(*reply), *request.server, request.may_call, request.prompt_tokens);
    if (move.stop == GenerationStop::kInterrupted) {
      move.next = Candidate{};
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
  if (!request.adapter) return move;
  if (move.prompt.empty() || move.ids.empty())
    return fail("returns no usable token ids and log-probabilities, which training needs");
  // Rounding can lift a certain token's above 0, which the learner would reject.
  for (float& log_prob : move.log_probs) log_prob = std::min(log_prob, 0.0F);
  return move;
}

void LlmPolicy::Work() {
  std::vector<Request> again;
  {
    const std::lock_guard lock(desk_->mutex);
    again.swap(desk_->unknown_adapter);
  }
  if (again.empty()) return;
  const Status reloaded = adapters_->Reload();
  for (const Request& request : again)
    if (reloaded || reloaded.error().code == ErrorCode::kUnavailable)
      Send(request.question, request.reloads + 1);
    else
      desk_->answer(request.question.id, Fail(ErrorCode::kInvalidInput, reloaded.error().message));
}

void LlmPolicy::Close(uint64_t episode) {
  uint64_t asked = 0;
  {
    const std::lock_guard lock(desk_->mutex);
    const auto found = desk_->episodes.extract(episode);
    if (!found.empty()) asked = found.mapped().asked;
    std::erase_if(desk_->unknown_adapter,
                  [&](const Request& request) { return request.question.episode == episode; });
  }
  if (asked != 0) room_.client().Drop(asked);
}

Status LlmPolicy::Load(const std::string& path, PolicyVersion version) {
  if (!server_) return tl::unexpected(server_.error());
  if (adapters_) return adapters_->Add(path, version);
  return Fail(ErrorCode::kInvalidInput, "a served model has its weights from its server");
}

}  // namespace warpsmith
