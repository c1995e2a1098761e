#include "policy/llm/llm_policy.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/model/candidates/candidate.h"
#include "common/model/candidates/reply.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/set_aside.h"
#include "common/runtime/log.h"
#include "common/serving/core/special_tokens.h"
#include "common/serving/core/tool_messages.h"
#include "policy/llm/core/prompt_data.h"
#include "policy/llm/prompt_fit.h"

namespace warpsmith {
namespace {

constexpr int64_t kLeastCall = 300;  // tokens of a call and an answer that say something

// The training engine moves the reasoning to where the model's chat template puts it.
Generation DemonstrationOf(std::string kernel, const std::string& reasoning) {
  if (!kernel.ends_with('\n')) kernel += '\n';
  const std::string fence = UsesTriton(kernel) ? "```python\n" : "```cuda\n";
  const std::string thought = reasoning.empty() ? "" : "<think>\n" + reasoning + "\n</think>\n\n";
  return {
      .next = Candidate{kernel}, .text = thought + fence + kernel + "```", .demonstration = true};
}

Generation MoveOf(ModelReply reply, bool may_call) {
  NextMove next = Candidate{CandidateIn(reply.text)};
  std::string message;
  if (reply.call && may_call) {
    next = *std::move(reply.call);
    message = std::move(reply.message);
  }
  Generation move = SampledGeneration(std::move(reply));
  move.next = std::move(next);
  move.message = std::move(message);
  return move;
}

// Gives the reply the call that its server left in its text. Returns true if there is one that
// cannot be read, and the server is at fault. kInvalidInput: the server parses no call at all.
Result<bool> RecoverTextCall(ModelReply& reply, const std::vector<const Tool*>& tools,
                             ToolParserCheck& parser) {
  if (reply.call) parser.CallWasParsed();
  if (reply.call || reply.stop != GenerationStop::kDone) return false;
  std::vector<std::string> names;
  for (const Tool* tool : tools) names.emplace_back(tool->name);
  std::optional<TextCall> call = FindTextCall(reply.text, names);
  if (!call) return false;
  if (!call->request) return parser.BlameServer();
  reply.call = std::move(call->request);
  reply.message = std::move(call->message);
  return false;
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
      tools_(ToolsOf(spec)),
      tool_calls_(tools_.empty() ? 0 : NumberOf(spec, "tool_calls")),
      shows_starter_(WordOf(spec, "starter") == "shown"),
      offers_edits_(WordOf(spec, "reply_format") == "edits"),
      form_(WordOf(spec, "form")),
      prelude_page_(PromptRenderer::PreludePage()),
      renderer_(server_ ? (*server_)->prompts : ""),
      desk_(std::make_shared<Desk>()) {
  desk_->answer = std::move(answer);
  desk_->continues = ContinuesFromArchive(spec);
  if (WordOf(spec, "starter") == "generated") starters_.emplace(std::move(open_generator));
  if (!server_) return;
  desk_->server = *server_;
  desk_->is_trained = sampler_.emplace(spec, **server_, room.client()).is_trained();
}

LlmPolicy::~LlmPolicy() {
  const std::lock_guard lock(desk_->mutex);
  desk_->closed = true;
}

void LlmPolicy::Listen(const Listener& listener) {
  if (sampler_) sampler_->Listen(listener);
}

void LlmPolicy::Open(uint64_t episode, const Task& task, const DeviceFacts& device) {
  GeneratedStarters::Starter generated;
  if (starters_) generated = starters_->Request(task, device);
  const std::lock_guard lock(desk_->mutex);
  std::vector<size_t> replicas = {0}, first_choices;
  for (const auto& [id, other] : desk_->episodes) first_choices.push_back(other.replicas.front());
  if (sampler_) replicas = sampler_->RankReplicas(task.id, first_choices);
  Episode& opened =
      desk_->episodes[episode] = {.task = &task,
                                  .device = device,
                                  .replicas = std::move(replicas),
                                  .generated = std::move(generated),
                                  .starter = shows_starter_ ? std::string_view(task.starter) : ""};
  opened.cached = std::make_shared<EpisodeCache>(!tools_.empty());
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

Result<LlmPolicy::Request> LlmPolicy::Prompt(const Episode& episode, const AskMove& question) {
  if (!prelude_page_) return tl::unexpected(prelude_page_.error());
  StartingKernels start{
      .archive = episode.archive, .continues = desk_->continues, .offers_edits = offers_edits_};
  if (episode.generated.valid()) {
    const Result<std::string>& generated = episode.generated.get();
    if (!generated) return Wrap(generated.error(), "policy.starter: the generator cannot run");
    start.generated = *generated;
  }
  const std::vector<ToolExchange>& calls = episode.attempts.calls();
  ModelRequest request = sampler_->Settings(question.seed);
  const PromptRoom limits{sampler_->context().tokens(), request.max_tokens, tools_.size()};
  const int64_t room = limits.tokens();
  const bool is_first = episode.attempts.turns() == 0 && episode.attempts.called() == 0;
  const int64_t last_call = calls.empty() ? 0 : TokensOf(calls.back());
  int64_t needed = 0;
  request.tools = tools_;
  request.may_call = episode.attempts.called() < tool_calls_;
  for (const Detail detail :
       {Detail::kAll, Detail::kShortLogs, Detail::kFastestOfArchive, Detail::kNoGuide,
        Detail::kNoHelpers, Detail::kNoBestText, Detail::kNoTexts}) {
    std::string data = PromptData(*episode.task, episode.device, episode.attempts, *prelude_page_,
                                  {tool_calls_, question.turns_left, request.max_tokens}, detail,
                                  shows_starter_, form_, start);
    // Without a chat template, only the prompt's own template may write special tokens.
    if ((*server_)->dialect->api == ModelApi::kCompletions)
      data = SpecialTokens().BreakInText(data);
    Result<std::string> system = renderer_.Render("system.jinja", data);
    Result<std::string> user = system ? renderer_.Render("user.jinja", data) : system;
    // A template that fails only in later turns is wrong for every task.
    if (!user && user.error().code == ErrorCode::kInvalidInput && is_first)
      return Request{.question = question,
                     .fault = SetAsideReason::kPromptFailed,
                     .why = user.error().message};
    if (!user) return tl::unexpected(user.error());
    request.system = *std::move(system);
    request.user = *std::move(user);
    needed = MostTokens(request.system) + MostTokens(request.user) + last_call;
    if (needed > room) continue;
    const auto told = Newest(calls, room - needed + last_call);
    request.calls.assign(told.begin(), told.end());
    return Request{question, std::move(request),
                   detail != Detail::kAll || told.size() < calls.size()};
  }
  if (const int64_t left = room - needed + last_call; last_call > 0 && left > kLeastCall) {
    request.calls = {Cut(calls.back(), left)};
    return Request{question, std::move(request), true};
  }
  return Request{
      .question = question,
      .fault = is_first ? SetAsideReason::kPromptTooLong : SetAsideReason::kContextOverflow,
      .why = limits.Overflow(needed)};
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
    return waiting_.push_back(question);
  const auto refuse = [&](const Error& error) {
    desk_->answer(question.id, Fail(ErrorCode::kInvalidInput, error.message));
  };
  if (!server_) return refuse(server_.error());
  if (!tools_.empty() && (*server_)->dialect->api == ModelApi::kCompletions)
    return refuse({ErrorCode::kInvalidInput, "policy.tools: tools need a chat dialect"});
  if (const std::string why = room_.UpdateFailure(**server_); !why.empty())
    return desk_->answer(question.id, Fail(ErrorCode::kUnavailable, why));
  const Result<bool> has_context = sampler_->context().Settle();
  if (!has_context) return refuse(has_context.error());
  if (!*has_context) return waiting_.push_back(question);
  Result<Request> prompt = Prompt(episode, question);
  if (!prompt) return refuse(prompt.error());
  Request request = *std::move(prompt);
  {
    const std::lock_guard lock(desk_->mutex);
    desk_->episodes.at(question.episode).asked = question.id;
    request.failures_before = desk_->streak.failures();
    if (request.fault != SetAsideReason::kNone)
      return Finish(*desk_, request, MoveWithoutPrompt(episode, request));
    if (sampler_->is_trained() && !question.demonstration.empty()) {
      Generation move;
      if (const auto version = sampler_->VersionFor(episode.replicas, question)) {
        move = DemonstrationOf(question.demonstration, question.demonstration_reasoning);
        move.versions = {{0, *version}};
      }
      return Finish(*desk_, request, std::move(move));
    }
    if (question.submits_starter && !episode.ShownStarter().empty())
      return Finish(*desk_, request, StarterMove(episode, question));
  }
  sampler_->Send({.id = question.id,
                  .oldest = question.oldest_version,
                  .replicas = episode.replicas,
                  .prompt = request.prompt,
                  .cached = episode.cached,
                  .exact_version = question.exact_version},
                 [desk = desk_, request](Result<ModelSampler::Sample> sample) {
                   const std::lock_guard lock(desk->mutex);
                   Answered(*desk, request, std::move(sample));
                 });
}

std::string_view LlmPolicy::Episode::ShownStarter() const {
  if (generated.valid() && generated.get()) return *generated.get();
  return starter;
}

Generation LlmPolicy::StarterMove(const Episode& episode, const AskMove& question) {
  Generation move;
  if (sampler_->is_trained()) {
    const auto version = sampler_->VersionFor(episode.replicas, question);
    // A move of version 0.0 makes the worker load the run's weights and ask again.
    if (!version) return move;
    move.versions = {{0, *version}};
  }
  if (episode.attempts.turns() == 0) move.next = Candidate{std::string(episode.ShownStarter())};
  return move;
}

Generation LlmPolicy::MoveWithoutPrompt(const Episode& episode, const Request& request) {
  Generation move = UnusableGeneration(request.fault, request.why);
  if (!sampler_->is_trained()) return move;
  const auto version = sampler_->VersionFor(episode.replicas, request.question);
  if (!version) return {};  // As in StarterMove, the worker loads the weights and asks again.
  move.versions = {{0, *version}};
  return move;
}

void LlmPolicy::Answered(Desk& desk, const Request& request, Result<ModelSampler::Sample> sample) {
  const auto found = desk.episodes.find(request.question.episode);
  if (desk.closed || found == desk.episodes.end() || found->second.asked != request.question.id)
    return;
  // A move of version 0.0 makes the worker load the run's weights and ask again.
  if (!sample && sample.error().code == ErrorCode::kNotFound)
    return Finish(desk, request, Generation{});
  if (!sample) return Finish(desk, request, tl::unexpected(sample.error()));
  Result<Generation> move = MoveFor(desk, request, std::move(sample->answer));
  if (move) move->spent = sample->bill->Take();
  if (move && !sample->versions.empty()) move->versions = std::move(sample->versions);
  if (move)
    for (const SetAsideItems& tries : sample->failed_tries) AddSetAside(tries, move->set_aside);
  // A generation without ids can have only one version.
  if (move && move->unusable != SetAsideReason::kNone && !move->versions.empty())
    move->versions = {{0, OldestVersion(*move)}};
  Finish(desk, request, std::move(move));
}

void LlmPolicy::Finish(Desk& desk, const Request& request, Result<Generation> move) {
  Episode& episode = desk.episodes.at(request.question.episode);
  episode.asked = 0;
  if (move) move = WithinStepLimit(*std::move(move));
  if (move && move->unusable == SetAsideReason::kNone) {
    const ShownKernels shown{episode.archive, episode.ShownStarter()};
    episode.attempts.SubmitEditedKernel(move->text, shown, *move);
    episode.attempts.SubmitTestedKernel(*move);
    if (!move->demonstration) episode.attempts.MarkCopy(shown, desk.continues, *move);
    if (episode.attempts.turns() == 0 && episode.attempts.called() == 0)
      move->parent = ParentIn(episode.archive);
    move->system = request.prompt.system;
    move->user = request.prompt.user;
    move->prompt_shortened = request.is_shortened;
    episode.texts.Compress(*move);
    if (desk.is_trained) episode.tokens.Compress(*move);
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
  const auto set_aside = [&](SetAsideReason reason, const std::string& why) -> Result<Generation> {
    LogWarn("reply_set_aside", {{"model", model}, {"reason", ToString(reason)}, {"why", why}});
    if (desk.streak.Fail(request.failures_before,
                         desk.episodes.at(request.question.episode).task->id))
      return fail("gave no usable reply for several tasks in a row: " + why);
    return UnusableGeneration(reason, why);
  };
  if (const auto* lost = std::get_if<LostReply>(&answer)) return set_aside(lost->fault, lost->why);
  auto& reply = std::get<ModelReply>(answer);
  if (!reply.disbelieved.empty())
    LogWarn("model_not_believed", {{"model", model}, {"why", reply.disbelieved}});
  if (reply.served != desk.served) {
    desk.served = reply.served;
    LogInfo("model_served", {{"model", model}, {"as", desk.served}});
  }
  LogDebug("model_replied", {{"model", model}, {"tokens", reply.tokens}});
  if (const auto fault = FaultOfReply(reply, desk.is_trained))
    return set_aside(fault->reason, fault->example);
  const bool may_call = !request.prompt.tools.empty() && request.prompt.may_call;
  // The embedded server refuses tools that it cannot parse.
  if (may_call && desk.server->training.server != "embedded") {
    const Result<bool> lacks_parser =
        RecoverTextCall(reply, request.prompt.tools, desk.tool_parser);
    if (!lacks_parser) return fail(lacks_parser.error().message);
    if (*lacks_parser)
      return UnusableGeneration(SetAsideReason::kUnparsedToolCall,
                                fmt::format("the server {}", ToolParserCheck::kProblem));
  }
  desk.streak.Succeed();
  return MoveOf(std::move(reply), may_call);
}

void LlmPolicy::Work() {
  for (const AskMove& question : std::exchange(waiting_, {})) Ask(question);
  if (sampler_) sampler_->KeepAlive();
}

void LlmPolicy::Close(uint64_t episode) {
  std::erase_if(waiting_, [&](const AskMove& move) { return move.episode == episode; });
  std::unique_lock lock(desk_->mutex);
  const auto found = desk_->episodes.extract(episode);
  lock.unlock();
  if (found.empty() || !sampler_) return;
  if (found.mapped().asked != 0) sampler_->Drop(found.mapped().asked);
  sampler_->EndEpisode(*found.mapped().cached);
}

Status LlmPolicy::Load(const std::string&, PolicyVersion) {
  return Fail(ErrorCode::kInvalidInput, "a served model cannot load weights from a file");
}

// A model that cannot be used is reported with the first question.
Status LlmPolicy::Follow(const WeightsAnnouncement& weights) {
  if (sampler_) sampler_->Follow(weights);
  return {};
}

}  // namespace warpsmith
