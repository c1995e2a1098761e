#include "policy/llm/model_client.h"

#include <curl/curl.h>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/runtime/log.h"
#include "common/serving/core/event_stream.h"
#include "common/serving/core/refusal.h"
#include "common/serving/http_call.h"

namespace warpsmith {
namespace {

constexpr int kIdleMs = 60'000;  // a new question wakes the thread
constexpr Duration kLoadPollTimeout = std::chrono::seconds(10);
constexpr Duration kLookupTimeout = std::chrono::seconds(30);
constexpr Duration kRecheckKvCache = std::chrono::seconds(5);  // Idle reservations expire.
constexpr size_t kMostLoadBytes = 16 << 20;
constexpr Duration kLongestRetryAfter = std::chrono::minutes(5);
constexpr Duration kAvoidReplica = std::chrono::seconds(10);  // after it was unavailable
constexpr int64_t kUnlimitedReplyTokens =
    128'000;  // This sets the timeout of a call without a limit.

TimePoint Now() { return SystemClock().Now(); }
long Ms(Duration duration) {
  return static_cast<long>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

bool IsEventStream(CURL* easy) {
  long status = 0;
  const char* type = nullptr;
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(easy, CURLINFO_CONTENT_TYPE, &type);
  return status / 100 == 2 && type != nullptr &&
         std::string_view(type).starts_with("text/event-stream");
}

std::vector<std::string> ResponseHeaders(CURL* easy) {
  std::vector<std::string> lines;
  for (curl_header* header = nullptr;
       (header = curl_easy_nextheader(easy, CURLH_HEADER, -1, header)) != nullptr;)
    lines.push_back(fmt::format("{}: {}", header->name, header->value));
  return lines;
}

KvReservations::ConversationId NextConversationId() {
  static std::atomic<KvReservations::ConversationId> last = 0;
  return ++last;
}

}  // namespace

EpisodeCache::EpisodeCache(bool extends)
    : conversation(extends ? std::optional(NextConversationId()) : std::nullopt) {}

struct ModelClient::Question {
  uint64_t id = 0;
  const ModelServer* server = nullptr;
  std::vector<size_t> replicas;
  bool waits_if_down = true;
  ReplicaCall call;
  Duration timeout{};
  Done done;
  std::optional<Tries> tries;
  TimePoint not_before{};
  bool dropped = false;  // by Drop, while it is on its way
  // The call waits until the server's tokenizer has decided about these words, the last one first.
  std::vector<std::string> doubtful_words;
  std::string tokenize_request;  // It is set while the tries are for the last of them.

  // Of the try that is on its way; the client's thread alone touches them.
  std::optional<HttpTransfer> transfer;
  const Replica* replica = nullptr;
  size_t replica_index = 0;
  std::string received;
  bool too_large = false;
  int timeouts = 0;
  bool has_streamed = false;

  [[nodiscard]] std::optional<KvReservations::ConversationId> conversation() const {
    return call.cached ? call.cached->conversation : std::nullopt;
  }
  // A lookup samples nothing, so it takes no slot of a replica.
  [[nodiscard]] bool is_lookup() const { return call.lists_models || !tokenize_request.empty(); }
  // Sets `tokenize_request` for the next unknown word. After the last one, it finishes the body.
  void PrepareNextTry() {
    tokenize_request.clear();
    if (!call.special_tokens) return;
    while (!doubtful_words.empty() && !call.special_tokens->IsUnknown(doubtful_words.back()))
      doubtful_words.pop_back();
    if (!doubtful_words.empty())
      tokenize_request =
          SpecialTokens::TokenizeRequest(*server->dialect, server->model, doubtful_words.back())
              .value_or("");
    if (tokenize_request.empty())
      call.body = std::exchange(call.special_tokens, {})->BreakInRequest(std::move(call.body));
  }
  [[nodiscard]] std::string Url() const {
    if (!tokenize_request.empty()) return UrlOfPath(replica->server, "/tokenize");
    if (!call.lists_models) return replica->server.url + std::string(call.dialect->path);
    return replica->server.url + (loads_model() ? "/models?load" : "/models");
  }
  // The embedded server must load its model to report the context, which may take minutes.
  [[nodiscard]] bool loads_model() const {
    return call.lists_models && server->training.server == "embedded";
  }
  // Tells the pool that the try has ended, with a reply or without one.
  void EndTry(ReplicaPool& pool, const ModelReply* reply) const {
    if (is_lookup()) return;
    pool.Ended(replica_index, reply != nullptr);
    if (reply != nullptr && call.cached) call.cached->replica = replica_index;
    if (const auto own = conversation(); own && reply != nullptr)
      pool.reservations().Replied(Now(), *own, reply->prompt_tokens, reply->tokens);
    else if (own)
      pool.reservations().Release(*own);
  }
  void PassOn(std::string bytes) {
    if (!call.observer.streamed || !IsEventStream(transfer->easy())) return;
    call.observer.streamed(std::exchange(has_streamed, true) ? std::vector<std::string>()
                                                             : ResponseHeaders(transfer->easy()),
                           WithoutKey(std::move(bytes), replica->server.key));
  }
};

struct ModelClient::Loop {
  struct LoadPoll {
    const ModelServer* server = nullptr;
    size_t replica = 0;
    std::string received = {};
    std::optional<HttpTransfer> transfer = {};
  };

  CURLM* multi = curl_multi_init();
  std::map<CURL*, std::shared_ptr<Question>> open;
  std::map<CURL*, std::unique_ptr<LoadPoll>> polls;
  std::map<const Replica*, TimePoint> avoided_until;

  ~Loop() {
    for (auto& [easy, question] : open) curl_multi_remove_handle(multi, easy);
    for (auto& [easy, poll] : polls) curl_multi_remove_handle(multi, easy);
    open.clear();
    polls.clear();
    curl_multi_cleanup(multi);
  }
  TimePoint AvoidedUntil(const Question& question, size_t replica) {
    return avoided_until[&question.server->replicas.at(replica)];
  }
  // Returns the replicas that are not avoided, or else the one that has been avoided longest.
  std::vector<size_t> Candidates(const Question& question, TimePoint now) {
    const auto until = [&](size_t replica) { return AvoidedUntil(question, replica); };
    std::vector<size_t> candidates = question.replicas;
    std::erase_if(candidates, [&](size_t replica) { return until(replica) > now; });
    if (candidates.empty()) candidates.push_back(std::ranges::min(question.replicas, {}, until));
    return candidates;
  }
  bool CanFailOver(const Question& question) {
    return AvoidedUntil(question, Candidates(question, Now()).front()) <= Now();
  }
  // The questions of a run mostly have the same words, so one lookup at a time serves them all.
  [[nodiscard]] bool IsLookingUpWord(const SpecialTokens* tokens) const {
    return std::ranges::any_of(open, [&](const auto& transfer) {
      return transfer.second->call.special_tokens.get() == tokens;
    });
  }
  void Begin(const std::shared_ptr<Question>& question, size_t replica_index);
  void BeginPoll(const ModelServer& server, size_t replica);
  void End(CURL* easy) {
    const auto found = open.find(easy);
    curl_multi_remove_handle(multi, easy);
    found->second->transfer.reset();
    open.erase(found);
  }
};

void ModelClient::Loop::BeginPoll(const ModelServer& server, size_t replica) {
  auto poll = std::make_unique<LoadPoll>(&server, replica);
  const HttpEndpoint& endpoint = server.replicas.at(replica).server;
  const std::string path(FindLoadRoute(server.dialect->name)->path);
  poll->transfer.emplace(endpoint, UrlOfPath(endpoint, path), "", kLoadPollTimeout,
                         AppendUpTo<kMostLoadBytes>, &poll->received);
  CURL* easy = poll->transfer->easy();
  curl_multi_add_handle(multi, easy);
  polls[easy] = std::move(poll);
}

void ModelClient::Loop::Begin(const std::shared_ptr<Question>& question, size_t replica_index) {
  const ModelServer& server = *question->server;
  const Replica* replica = &server.replicas.at(replica_index);
  if (!question->tries) question->tries.emplace(server.rules, Now());
  question->replica = replica;
  question->replica_index = replica_index;
  question->received.clear();
  question->too_large = false;
  question->transfer.emplace(
      replica->server, question->Url(),
      question->tokenize_request.empty() ? question->call.body : question->tokenize_request,
      question->is_lookup() && !question->loads_model() ? kLookupTimeout : question->timeout,
      [](char* bytes, size_t one, size_t count, void* to) -> size_t {
        auto* asked = static_cast<Question*>(to);
        asked->too_large = asked->received.size() + one * count > kMostReplyBytes;
        if (asked->too_large) return 0;  // ends the transfer
        asked->received.append(bytes, one * count);
        asked->PassOn({bytes, one * count});
        return one * count;
      },
      question.get());
  for (const std::string& header : question->call.headers) question->transfer->AddHeader(header);
  if (question->call.dialect->api == ModelApi::kMessages && !replica->server.key.empty())
    question->transfer->AddHeader("x-api-key: " + replica->server.key);
  CURL* easy = question->transfer->easy();
  curl_multi_add_handle(multi, easy);
  open[easy] = question;
}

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

void ModelClient::Ask(uint64_t id, const ModelServer& server, std::vector<size_t> replicas,
                      bool waits_if_down, ReplicaCall call, Done done) {
  auto question = std::make_shared<Question>();
  question->id = id;
  question->server = &server;
  question->replicas = std::move(replicas);
  question->waits_if_down = waits_if_down;
  question->timeout =
      server.ReplyTimeout(call.max_tokens > 0 ? call.max_tokens : kUnlimitedReplyTokens);
  if (call.special_tokens) question->doubtful_words = SpecialTokens::DoubtfulWords(call.body);
  question->call = std::move(call);
  question->done = std::move(done);
  {
    const std::lock_guard lock(mutex_);
    const bool follows_load =
        !server.training.base.empty() && FindLoadRoute(server.dialect->name) != nullptr;
    pools_.try_emplace(
        &server, ReplicaPool::Options{server.replicas.size(), server.concurrency, follows_load},
        Now());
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
    if (const auto conversation = found->second->conversation())
      pools_.at(found->second->server).reservations().Release(*conversation);
    if (unsent_.erase(id) == 0) dropped_.push_back(found->second);
    questions_.erase(found);
  }
  curl_multi_wakeup(loop_->multi);
}

void ModelClient::EndEpisode(const ModelServer& server, const EpisodeCache& cache) {
  {
    const std::lock_guard lock(mutex_);
    const auto pool = pools_.find(&server);
    if (pool == pools_.end() || !cache.conversation) return;
    pool->second.reservations().Release(*cache.conversation);
  }
  curl_multi_wakeup(loop_->multi);
}

std::optional<ServerLoad> ModelClient::LoadOf(const ModelServer& server) {
  const std::lock_guard lock(mutex_);
  const auto pool = pools_.find(&server);
  if (pool == pools_.end()) return std::nullopt;
  return pool->second.Load(static_cast<size_t>(std::ranges::count_if(
      unsent_, [&](const auto& unsent) { return unsent.second->server == &server; })));
}

void ModelClient::EndDropped() {
  for (const std::shared_ptr<Question>& question : std::exchange(dropped_, {})) {
    if (!question->transfer) continue;
    if (!question->is_lookup()) pools_.at(question->server).Ended(question->replica_index, false);
    loop_->End(question->transfer->easy());
  }
}

bool ModelClient::StartQuestion(TimePoint now, const std::shared_ptr<Question>& question) {
  question->PrepareNextTry();
  if (question->is_lookup()) {
    const SpecialTokens* tokens = question->call.special_tokens.get();
    if (tokens != nullptr && loop_->IsLookingUpWord(tokens)) return false;
    loop_->Begin(question, loop_->Candidates(*question, now).front());
    return true;
  }
  ReplicaPool& pool = pools_.at(question->server);
  const CachedReplica& cached = question->call.cached;
  const auto conversation = question->conversation();
  const auto replica = pool.Choose(now, loop_->Candidates(*question, now),
                                   cached ? cached->replica : std::nullopt, conversation);
  if (!replica) return false;
  pool.Started(*replica);
  if (conversation) pool.reservations().Started(*conversation, *replica);
  loop_->Begin(question, *replica);
  return true;
}

TimePoint ModelClient::StartQuestions() {
  const TimePoint now = Now();
  TimePoint next = TimePoint::max();
  const size_t started = std::erase_if(unsent_, [&](const auto& unsent) {
    const TimePoint not_before = unsent.second->not_before;
    if (not_before > now) next = std::min(next, not_before);
    return not_before <= now && StartQuestion(now, unsent.second);
  });
  // Conversations wait in the order of their age, so one that was passed over may be next now.
  for (auto& [server, pool] : pools_)
    if (pool.reservations().has_waiting())
      next = std::min(next, started > 0 ? now : now + kRecheckKvCache);
  return next;
}

TimePoint ModelClient::StartPolls() {
  const TimePoint now = Now();
  TimePoint next = TimePoint::max();
  for (auto& [server, pool] : pools_) {
    for (size_t replica = 0; replica < server->replicas.size(); ++replica) {
      if (const TimePoint due = pool.PollDue(replica).value_or(TimePoint::max()); due > now) {
        next = std::min(next, due);
        continue;
      }
      pool.PollStarted(now, replica);
      loop_->BeginPoll(*server, replica);
    }
  }
  return next;
}

void ModelClient::EndPoll(void* easy, bool answered) {
  const std::unique_ptr<Loop::LoadPoll> poll = std::move(loop_->polls.extract(easy).mapped());
  curl_multi_remove_handle(loop_->multi, easy);
  ReplicaPool& pool = pools_.at(poll->server);
  long status = 0;
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
  if (!answered || KindOfStatus(static_cast<int>(status)) == TryEnd::Kind::kAway)
    return pool.PollFailed(poll->replica);
  const LoadRoute& route = *FindLoadRoute(poll->server->dialect->name);
  if (const std::optional<LoadReading> reading = ReadLoad(route, poll->received))
    return pool.Polled(poll->replica, *reading);
  if (pool.ReportsNoLoad(poll->replica))
    LogInfo("server_load_unknown", {{"model", poll->server->name},
                                    {"replica", poll->replica},
                                    {"route", std::string(route.path)},
                                    {"status", status}});
}

void ModelClient::EndWordLookup(const std::shared_ptr<Question>& question,
                                const std::string& response) {
  if (!question->call.special_tokens->Learn(question->doubtful_words.back(), response))
    question->doubtful_words.clear();
  question->tries.reset();
  unsent_[question->id] = question;
}

namespace {

struct Ended {
  TryEnd end;
  std::string why;
  std::optional<ModelReply> reply;
};

// How the try ended, from what libcurl and the server say of it.
Ended Judge(CURL* easy, CURLcode code, bool too_large, const std::string& received,
            const Dialect& dialect, const std::string& key) {
  Ended ended;
  if (too_large) {
    ended.end.kind = TryEnd::Kind::kBroken;
    ended.why = fmt::format("the reply is larger than {} MiB", ModelClient::kMostReplyBytes >> 20);
    return ended;
  }
  if (code != CURLE_OK) {
    long sent = 0;  // nothing was ever asked: it was not there
    curl_easy_getinfo(easy, CURLINFO_REQUEST_SIZE, &sent);
    ended.end.kind = sent == 0 ? TryEnd::Kind::kAway : TryEnd::Kind::kBroken;
    ended.why = curl_easy_strerror(code);
    return ended;
  }
  long status = 0;
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
  ended.end.status = static_cast<int>(status);
  ended.end.kind = KindOfStatus(ended.end.status);
  curl_off_t retry_after = 0;
  if (curl_easy_getinfo(easy, CURLINFO_RETRY_AFTER, &retry_after) == CURLE_OK && retry_after > 0)
    ended.end.retry_after = std::min<Duration>(
        kLongestRetryAfter, std::chrono::seconds(std::min<curl_off_t>(retry_after, 3600)));
  if (ended.end.kind != TryEnd::Kind::kReplied) {
    ended.why = DescribeRefusal({ended.end.status, received}, key);
    const std::string advice = RejectedFieldAdvice(dialect, ended.why);
    ended.end.rejects_field = !advice.empty();
    if (ended.end.rejects_field) ended.why += (ended.why.ends_with('.') ? " " : ". ") + advice;
    if (IsUnknownAdapter(received)) ended.end.status = 404;
    ended.end.out_of_quota = IsOutOfQuota(received);
    if (IsPausedRefusal(ended.end.status, received)) ended.end.kind = TryEnd::Kind::kPaused;
    return ended;
  }
  const Result<std::string> body =
      IsEventStream(easy) ? ReplyOfEvents(dialect.api, received) : received;
  Result<ModelReply> reply =
      body.and_then([&](const std::string& whole) { return ReadReply(whole, dialect.api); });
  if (reply) {
    ended.reply = std::move(*reply);
    ended.reply->body = *body;
  } else {
    ended.end.kind = TryEnd::Kind::kBroken;
    ended.why = reply.error().message;
  }
  return ended;
}

// Many servers lack a lookup's route, so any response ends it, unless a retry may get a better one.
void AcceptAnyResponse(Ended& ended, const std::string& received) {
  constexpr int kInternalServerError = 500;
  const TryEnd& end = ended.end;
  if (end.status == 0 || end.status == kInternalServerError ||
      (KindOfStatus(end.status) == TryEnd::Kind::kAway && !end.out_of_quota))
    return;
  ended = {.end = {}, .why = "", .reply = ModelReply{.body = received}};
}

}  // namespace

void ModelClient::Run() {
  Loop& loop = *loop_;
  for (;;) {
    TimePoint next = Now() + std::chrono::milliseconds(kIdleMs);
    {
      const std::lock_guard lock(mutex_);
      if (stopping_) break;
      EndDropped();
      next = std::min(next, StartQuestions());
      next = std::min(next, StartPolls());
    }
    int running = 0, left = 0;
    curl_multi_perform(loop.multi, &running);
    bool ended_any = false;
    while (const CURLMsg* message = curl_multi_info_read(loop.multi, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      ended_any = true;
      CURL* easy = message->easy_handle;
      if (loop.polls.contains(easy)) {
        const std::lock_guard lock(mutex_);
        EndPoll(easy, message->data.result == CURLE_OK);
        continue;
      }
      const std::shared_ptr<Question> question = loop.open.at(easy);
      Ended ended = Judge(easy, message->data.result, question->too_large, question->received,
                          *question->call.dialect, question->replica->server.key);
      if (question->is_lookup())
        AcceptAnyResponse(ended, question->received);
      else if (message->data.result == CURLE_OPERATION_TIMEDOUT &&
               ended.end.kind == TryEnd::Kind::kBroken)
        ++question->timeouts;
      const ModelServer& server = *question->server;
      ended.why = WithoutKey(std::move(ended.why), question->replica->server.key);
      const bool away = ended.end.kind == TryEnd::Kind::kAway;
      if (away) loop.avoided_until[question->replica] = Now() + kAvoidReplica;
      const bool fails_over = away && loop.CanFailOver(*question);
      loop.End(easy);
      AfterTry after;
      {
        const std::lock_guard lock(mutex_);
        question->EndTry(pools_.at(&server), ended.reply ? &*ended.reply : nullptr);
        if (question->dropped) continue;
        const auto replied = replied_.find(question->server);
        after = question->tries->After(
            Now(), ended.end,
            replied == replied_.end() ? std::nullopt : std::optional(replied->second));
        if (away && ended.end.status == 0 && !fails_over && !question->waits_if_down)
          after = AfterTry::kRefused;
        const bool is_busy = away && ended.end.status != 0 && !ended.end.out_of_quota &&
                             (ended.end.status == 429 || replied != replied_.end());
        if (is_busy && question->call.observer.retries) after = AfterTry::kAgain;
        if (question->has_streamed && after != AfterTry::kDone) after = AfterTry::kLost;
        if (!question->tokenize_request.empty() && !away && after != AfterTry::kAgain) {
          EndWordLookup(question, question->received);
          continue;
        }
        question->not_before = Now() + (fails_over ? Duration() : question->tries->wait());
        if (after == AfterTry::kAgain) unsent_[question->id] = question;
        if (after != AfterTry::kAgain) questions_.erase(question->id);
        if (after == AfterTry::kDone && !question->is_lookup()) replied_[question->server] = Now();
      }
      const bool paused = ended.end.kind == TryEnd::Kind::kPaused;
      if (after != AfterTry::kDone && !(paused && after == AfterTry::kAgain))
        LogWarn("model_did_not_reply", {{"model", server.name},
                                        {"why", ended.why},
                                        {"then", after == AfterTry::kAgain  ? "tried again"
                                                 : after == AfterTry::kLost ? "the turn is lost"
                                                                            : "given up"}});
      if (after == AfterTry::kDone) question->done(std::move(*ended.reply), question->timeouts);
      if (after == AfterTry::kAgain && question->call.observer.retries)
        question->call.observer.retries(ended.end.status, question->not_before - Now());
      const std::string refusal =
          ended.end.status >= 400 ? WithoutKey(question->received, question->replica->server.key)
                                  : "";
      if (after == AfterTry::kLost)
        question->done(LostReply{ended.why, ended.end.status, refusal}, question->timeouts);
      if (after == AfterTry::kRefused)
        question->done(
            NoModel{ended.why, ended.end.status == 404, paused || (away && !ended.end.out_of_quota),
                    ended.end.out_of_quota, ended.end.status, refusal},
            question->timeouts);
    }
    if (ended_any) continue;
    const long wait = std::clamp<long>(Ms(next - Now()), 0, kIdleMs);
    curl_multi_poll(loop.multi, nullptr, 0, static_cast<int>(wait), nullptr);
  }
}

}  // namespace warpsmith
