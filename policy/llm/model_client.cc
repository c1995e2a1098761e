#include "policy/llm/model_client.h"

#include <curl/curl.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/model/runs/set_aside.h"
#include "common/runtime/log.h"
#include "policy/llm/model_client_question.h"

namespace warpsmith {
namespace {

constexpr int kIdleMs = 60'000;  // a new question wakes the thread
constexpr Duration kLoadPollTimeout = std::chrono::seconds(10);
constexpr Duration kRecheckKvCache = std::chrono::seconds(5);  // Idle reservations expire.
// This sets the timeout of a call without a limit, and bounds the estimate of its cost.
constexpr int64_t kUnlimitedReplyTokens = 128'000;

TimePoint Now() { return SystemClock().Now(); }
long Ms(Duration duration) {
  return static_cast<long>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

KvReservations::ConversationId NextConversationId() {
  static std::atomic<KvReservations::ConversationId> last = 0;
  return ++last;
}

}  // namespace

EpisodeCache::EpisodeCache(bool extends)
    : conversation(extends ? std::optional(NextConversationId()) : std::nullopt) {}

ModelClient::ModelClient() {
  static const bool ready = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  CHECK(ready, "libcurl does not start");
  loop_ = std::make_unique<Loop>();
  thread_ = std::thread([this] { Run(); });
}

ModelClient::~ModelClient() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  curl_multi_wakeup(loop_->multi);
  thread_.join();
}

void ModelClient::Ask(uint64_t id, const ModelServer& server, const std::vector<size_t>& replicas,
                      bool waits_if_down, ReplicaCall call, Done done) {
  auto question = std::make_shared<Question>();
  question->server = &server;
  question->route = {.id = id,
                     .conversation = call.cached ? call.cached->conversation : std::nullopt,
                     .keeps_tokens = call.moved != nullptr};
  if (call.moved_from) question->route.failed.push_back({*call.moved_from});
  question->waits_if_down = waits_if_down;
  if (call.max_tokens <= 0) call.max_tokens = kUnlimitedReplyTokens;
  question->timeout = server.ReplyTimeout(call.max_tokens);
  question->progress_reported = Now();
  if (call.special_tokens) question->doubtful_words = SpecialTokens::DoubtfulWords(call.body);
  question->call = std::move(call);
  question->done = std::move(done);
  {
    const std::lock_guard lock(mutex_);
    Fleet& fleet = FleetOf(server);
    fleet.has_been_asked = true;
    question->route.preferred = question->route.with_weights = fleet.roster.InOrderOf(replicas);
    unsent_[id] = questions_[id] = std::move(question);
  }
  curl_multi_wakeup(loop_->multi);
}

void ModelClient::Drop(uint64_t id) {
  {
    const std::lock_guard lock(mutex_);
    const auto found = questions_.find(id);
    if (found == questions_.end()) return;
    found->second->dropped = true;
    if (const auto conversation = found->second->route.conversation)
      RouterOf(*found->second).pool().reservations().Release(*conversation);
    if (unsent_.erase(id) == 0) dropped_.push_back(found->second);
    questions_.erase(found);
  }
  curl_multi_wakeup(loop_->multi);
}

void ModelClient::Wake() { curl_multi_wakeup(loop_->multi); }

void ModelClient::EndEpisode(const ModelServer& server, const EpisodeCache& cache) {
  {
    const std::lock_guard lock(mutex_);
    if (!cache.conversation) return;
    FleetOf(server).router.pool().reservations().Release(*cache.conversation);
  }
  curl_multi_wakeup(loop_->multi);
}

ReplicaRouter& ModelClient::RouterOf(const Question& question) {
  return FleetOf(*question.server).router;
}

void ModelClient::SetReplicas(const ModelServer& server, std::span<const Replica> replicas) {
  {
    const std::lock_guard lock(mutex_);
    auto& [roster, router, has_been_asked] = FleetOf(server);
    const std::vector<size_t> before = roster.listed();
    roster.Update(replicas);
    if (roster.listed() == before) return;
    LogInfo("replicas_changed", {{"model", server.name}, {"replicas", replicas.size()}});
    router.SetListed(Now(), roster.listed(), roster.size());
    for (const auto& [id, question] : questions_)
      if (RoutedRequest& route = question->route; question->server == &server)
        route.preferred = route.with_weights = roster.InOrderOf(route.preferred);
  }
  Wake();
}

std::optional<ServerLoad> ModelClient::LoadOf(const ModelServer& server) {
  const std::lock_guard lock(mutex_);
  auto& [roster, router, has_been_asked] = FleetOf(server);
  if (!has_been_asked) return std::nullopt;
  ServerLoad load = router.pool().Load(static_cast<size_t>(std::ranges::count_if(
      unsent_, [&](const auto& unsent) { return unsent.second->server == &server; })));
  for (const size_t replica : roster.listed())
    if (const std::string_view why = router.Sickness(replica); !why.empty())
      load.sick.push_back({roster.name(replica), std::string(why)});
  return load;
}

std::optional<ModelReply> ModelClient::Abandon(Question& question) {
  TryResult result = question.ReadResponse(ResponseReader::TransferEnd::kAbandoned, "");
  if (question.is_probe)
    EndProbe(question, std::nullopt);
  else
    question.EndTry(RouterOf(question), nullptr);
  loop_->End(question.transfer->easy());
  return std::move(result.beginning);
}

void ModelClient::EndDropped() {
  for (const std::shared_ptr<Question>& question : std::exchange(dropped_, {}))
    if (question->transfer) Abandon(*question);
}

ReplicaRouter::Choice ModelClient::StartQuestion(TimePoint now,
                                                 const std::shared_ptr<Question>& question) {
  question->PrepareNextTry();
  ReplicaRouter& router = RouterOf(*question);
  const SpecialTokens* tokens = question->call.special_tokens.get();
  if (question->is_lookup() && tokens != nullptr && loop_->IsLookingUpWord(tokens)) return {};
  const ReplicaRouter::Choice choice =
      question->is_lookup() ? ReplicaRouter::Choice{router.ForLookup(now, question->Route())}
                            : router.Start(now, question->Route());
  if (!choice.replica) return choice;
  loop_->Begin(question, FleetOf(*question->server).roster, *choice.replica);
  if (!question->is_lookup()) StartProbe(now, *question);
  return choice;
}

TimePoint ModelClient::StartQuestions() {
  const TimePoint now = Now();
  TimePoint next = TimePoint::max();
  const size_t started = std::erase_if(unsent_, [&](const auto& unsent) {
    const TimePoint not_before = unsent.second->not_before;
    const ReplicaRouter::Choice choice = not_before > now
                                             ? ReplicaRouter::Choice{.ask_again = not_before}
                                             : StartQuestion(now, unsent.second);
    next = std::min(next, choice.ask_again);
    return choice.replica.has_value();
  });
  // Conversations wait in the order of their age, so one that was passed over may be next now.
  for (auto& [server, fleet] : fleets_)
    if (fleet.router.pool().reservations().has_waiting())
      next = std::min(next, started > 0 ? now : now + kRecheckKvCache);
  return next;
}

TimePoint ModelClient::StartPolls() {
  const TimePoint now = Now();
  TimePoint next = TimePoint::max();
  for (auto& [server, fleet] : fleets_) {
    ReplicaPool& pool = fleet.router.pool();
    for (const size_t replica : fleet.roster.listed()) {
      if (const TimePoint due = pool.PollDue(replica).value_or(TimePoint::max()); due > now) {
        next = std::min(next, due);
        continue;
      }
      pool.PollStarted(now, replica);
      fleet.router.health().PollStarted(now, replica);
      loop_->side_calls->Start(
          fleet.roster.at(replica).server, std::string(FindLoadRoute(server->dialect->name)->path),
          "", kLoadPollTimeout,
          std::bind_front(&ModelClient::EndPoll, this, std::cref(*server), replica));
    }
  }
  return next;
}

void ModelClient::EndWordLookup(const std::shared_ptr<Question>& question,
                                const std::string& response) {
  if (!question->call.special_tokens->Learn(question->doubtful_words.back(), response))
    question->doubtful_words.clear();
  question->tries.reset();
  unsent_[question->route.id] = question;
}

namespace {

// Many servers lack a lookup's route, so any response ends it, unless a retry may get a better one.
void AcceptAnyResponse(TryResult& result, const std::string& body) {
  constexpr int kInternalServerError = 500;
  if (result.status == 0 || result.status == kInternalServerError ||
      (KindOfStatus(result.status) == TryEnd::Kind::kAway && !result.end.out_of_quota))
    return;
  result = {.reply = ModelReply{.body = body}};
}

// `after` is not kAgain.
ModelAnswer AnswerOfLastTry(TryResult result, AfterTry after) {
  if (after == AfterTry::kDone) return *std::move(result.reply);
  if (after == AfterTry::kLost)
    return LostReply{result.why, result.status, result.body, result.fault};
  const TryEnd& end = result.end;
  const bool may_pass =
      end.kind == TryEnd::Kind::kPaused || (end.kind == TryEnd::Kind::kAway && !end.out_of_quota);
  return NoModel{result.why,       end.status == 404, may_pass,
                 end.out_of_quota, end.status,        result.body};
}

}  // namespace

void ModelClient::EndTransfer(void* easy, ResponseReader::TransferEnd transfer,
                              const std::string& why) {
  const std::shared_ptr<Question> question = loop_->open.at(easy);
  const ModelServer& server = *question->server;
  TryResult result = question->ReadResponse(transfer, why);
  const std::string lookup = question->is_lookup() ? question->response->body() : "";
  if (question->is_lookup()) AcceptAnyResponse(result, lookup);
  const TryEnd end = result.end;
  const bool away = end.kind == TryEnd::Kind::kAway;
  loop_->End(easy);
  if (question->is_probe) {
    const std::lock_guard lock(mutex_);
    return EndProbe(*question, result.reply);
  }
  TimePoint& last_output = *question->servers_last_output;
  if (result.reply && !question->is_lookup()) last_output = Now();
  const bool has_generated = last_output != TimePoint();
  AfterTry after;
  {
    const std::lock_guard lock(mutex_);
    ReplicaRouter& router = RouterOf(*question);
    const bool is_aborted = result.reply && result.reply->fault == SetAsideReason::kAbortedReply;
    question->EndTry(router, result.reply && !is_aborted ? &*result.reply : nullptr);
    const size_t replica = question->replica_index;
    if (away) router.Unavailable(Now(), replica);
    const bool broke = end.kind == TryEnd::Kind::kBroken;
    if (broke) question->route.failed.push_back({replica, question->began});
    if (question->dropped || EndAsMoved(*question, is_aborted ? result.reply : result.beginning))
      return;
    if (is_aborted && question->leaves_by) {
      unsent_[question->route.id] = question;
      return;
    }
    const bool fails_over =
        (away || broke) && router.CanFailOver(Now(), question->Route(), replica);
    after = question->tries->After(Now(), end,
                                   has_generated ? std::optional(last_output) : std::nullopt);
    if (away && end.status == 0 && !fails_over && !question->waits_if_down)
      after = AfterTry::kRefused;
    const bool is_busy =
        away && end.status != 0 && !end.out_of_quota && (end.status == 429 || has_generated);
    if (is_busy && question->call.observer.retries) after = AfterTry::kAgain;
    if (question->has_streamed && after != AfterTry::kDone && !end.out_of_quota)
      after = AfterTry::kLost;
    if (!question->tokenize_request.empty() && !away && after != AfterTry::kAgain)
      return EndWordLookup(question, lookup);
    question->not_before = Now() + (fails_over ? Duration() : question->tries->wait());
    if (after == AfterTry::kAgain) unsent_[question->route.id] = question;
    if (after != AfterTry::kAgain) questions_.erase(question->route.id);
  }
  if (after != AfterTry::kDone && !(end.kind == TryEnd::Kind::kPaused && after == AfterTry::kAgain))
    LogWarn("model_did_not_reply", {{"model", server.name},
                                    {"why", result.why},
                                    {"then", after == AfterTry::kAgain  ? "tried again"
                                             : after == AfterTry::kLost ? "the turn is lost"
                                                                        : "given up"}});
  if (after != AfterTry::kAgain)
    return question->done(AnswerOfLastTry(std::move(result), after),
                          std::move(question->failed_tries));
  if (end.kind == TryEnd::Kind::kBroken && !question->is_lookup())
    AddSetAside({result.fault, 1, {}, result.why}, question->failed_tries);
  question->ReportProgress();
  if (question->call.observer.retries)
    question->call.observer.retries(end.status, question->not_before - Now());
}

TimePoint ModelClient::EndSilentTries() {
  const TimePoint now = Now();
  TimePoint next = TimePoint::max();
  std::vector<CURL*> silent;
  for (const auto& [easy, question] : loop_->open) {
    next = std::min(next, question->deadline);
    if (question->deadline <= now) silent.push_back(easy);
  }
  for (CURL* easy : silent)
    EndTransfer(easy, ResponseReader::TransferEnd::kTimedOut,
                curl_easy_strerror(CURLE_OPERATION_TIMEDOUT));
  return silent.empty() ? next : now;
}

void ModelClient::Run() {
  Loop& loop = *loop_;
  for (;;) {
    TimePoint next = Now() + std::chrono::milliseconds(kIdleMs);
    std::vector<std::function<void()>> moves;
    {
      const std::lock_guard lock(mutex_);
      if (stopping_) break;
      EndDropped();
      ReviewReplicas();
      next = std::min(next, StartQuestions());
      next = std::min(next, NextReview());
      next = std::min(next, StartPolls());
      moves.swap(moves_);
    }
    for (const auto& move : moves) move();
    int running = 0, left = 0;
    curl_multi_perform(loop.multi, &running);
    bool ended_any = false;
    while (const CURLMsg* message = curl_multi_info_read(loop.multi, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      ended_any = true;
      CURL* easy = message->easy_handle;
      const CURLcode code = message->data.result;
      if (loop.side_calls->Has(easy)) {
        const std::lock_guard lock(mutex_);
        loop.side_calls->End(easy, code == CURLE_OK);
        continue;
      }
      using TransferEnd = ResponseReader::TransferEnd;
      EndTransfer(easy, code == CURLE_OK ? TransferEnd::kWhole : TransferEnd::kBroke,
                  curl_easy_strerror(code));
    }
    next = std::min(next, EndSilentTries());
    if (ended_any) continue;
    const long wait = std::clamp<long>(Ms(next - Now()), 0, kIdleMs);
    curl_multi_poll(loop.multi, nullptr, 0, static_cast<int>(wait), nullptr);
  }
}

}  // namespace warpsmith
