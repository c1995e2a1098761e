#include "policy/llm/model_client.h"

#include <curl/curl.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "common/base/check.h"
#include "common/runtime/log.h"

namespace warpsmith {
namespace {

constexpr int kIdleMs = 60'000;  // a new question wakes the thread
constexpr Duration kConnectLimit = std::chrono::seconds(20);
constexpr Duration kLongestRetryAfter = std::chrono::minutes(5);
constexpr Duration kCallLimit = std::chrono::minutes(30);  // replies end, and weights are read

TimePoint Now() { return SystemClock().Now(); }
long Ms(Duration duration) {
  return static_cast<long>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

struct FreeEasy {
  void operator()(CURL* easy) const { curl_easy_cleanup(easy); }
};
struct FreeList {
  void operator()(curl_slist* list) const { curl_slist_free_all(list); }
};
using Easy = std::unique_ptr<CURL, FreeEasy>;
using Headers = std::unique_ptr<curl_slist, FreeList>;

// What all requests have in common. `body`, and the headers that it gives, outlive the transfer;
// what comes goes to `write` with `to`.
Headers Prepare(CURL* easy, const ModelServer& server, const std::string& url,
                const std::string& body, curl_write_callback write, void* to) {
  CHECK(easy != nullptr, "libcurl has no memory left");
  curl_slist* headers = curl_slist_append(nullptr, "Content-Type: application/json");
  headers = curl_slist_append(headers, "Expect:");  // some servers never answer it
  if (!server.key.empty())
    headers = curl_slist_append(headers, ("Authorization: Bearer " + server.key).c_str());
  curl_easy_setopt(easy, CURLOPT_URL, url.c_str());
  if (server.embedded) {
    curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, server.socket.c_str());
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
  }
  curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
  if (!body.empty()) {
    curl_easy_setopt(easy, CURLOPT_POSTFIELDS, body.data());
    curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
  }
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, write);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, to);
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, Ms(kConnectLimit));
  curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
  return Headers(headers);
}

}  // namespace

struct ModelClient::Question {
  uint64_t id = 0;
  const ModelServer* server = nullptr;
  std::string body;
  Done done;
  std::optional<Tries> tries;
  TimePoint not_before{};
  bool dropped = false;  // by Drop, while it is on its way

  // Of the try that is on its way; the client's thread alone touches them.
  Easy easy;
  Headers headers;
  std::string received;
  bool too_large = false;
  int timeouts = 0;
};

struct ModelClient::Loop {
  CURLM* multi = curl_multi_init();
  std::map<CURL*, std::shared_ptr<Question>> open;
  std::map<const ModelServer*, int> open_at;

  ~Loop() {
    for (auto& [easy, question] : open) curl_multi_remove_handle(multi, easy);
    open.clear();
    curl_multi_cleanup(multi);
  }
  void Begin(const std::shared_ptr<Question>& question);
  void End(CURL* easy) {
    const auto found = open.find(easy);
    curl_multi_remove_handle(multi, easy);
    --open_at[found->second->server];
    found->second->easy.reset();
    found->second->headers.reset();
    open.erase(found);
  }
};

void ModelClient::Loop::Begin(const std::shared_ptr<Question>& question) {
  const ModelServer& server = *question->server;
  if (!question->tries) question->tries.emplace(server.rules, Now());
  CURL* easy = curl_easy_init();
  question->easy.reset(easy);
  question->received.clear();
  question->too_large = false;
  question->headers = Prepare(
      easy, server, server.url + std::string(server.dialect->path), question->body,
      [](char* bytes, size_t one, size_t count, void* to) -> size_t {
        auto* asked = static_cast<Question*>(to);
        asked->too_large = asked->received.size() + one * count > kMostReplyBytes;
        if (asked->too_large) return 0;  // ends the transfer
        asked->received.append(bytes, one * count);
        return one * count;
      },
      question.get());
  curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, Ms(server.timeout));
  curl_multi_add_handle(multi, easy);
  open[easy] = question;
  ++open_at[question->server];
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

void ModelClient::Ask(uint64_t id, const ModelServer& server, std::string body, Done done) {
  auto question = std::make_shared<Question>();
  question->id = id;
  question->server = &server;
  question->body = std::move(body);
  question->done = std::move(done);
  {
    const std::lock_guard lock(mutex_);
    questions_[id] = std::move(question);
  }
  curl_multi_wakeup(loop_->multi);
}

void ModelClient::Drop(uint64_t id) {
  {
    const std::lock_guard lock(mutex_);
    const auto found = questions_.find(id);
    if (found == questions_.end()) return;
    found->second->dropped = true;
    questions_.erase(found);
  }
  curl_multi_wakeup(loop_->multi);
}

namespace {

struct Ended {
  TryEnd end;
  std::string why;
  std::optional<ModelReply> reply;
};

// Servers quote keys in what they refuse.
std::string WithoutKey(std::string text, const std::string& key) {
  for (size_t at = 0; !key.empty() && (at = text.find(key, at)) != std::string::npos;)
    text.replace(at, key.size(), "(key)");
  return text;
}

std::string Refusal(long status, const std::string& received, const std::string& key) {
  const std::string said = RefusalText(WithoutKey(received, key));
  return fmt::format("HTTP {}{}{}", status, said.empty() ? "" : ": ", said);
}

// How the try ended, from what libcurl and the server say of it.
Ended Judge(CURL* easy, CURLcode code, bool too_large, const std::string& received,
            const std::string& key) {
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
    ended.why = Refusal(status, received, key);
    ended.end.out_of_quota = received.find("insufficient_quota") != std::string::npos;
    return ended;
  }
  Result<ModelReply> reply = ReadReply(received);
  if (reply) {
    ended.reply = std::move(*reply);
  } else {
    ended.end.kind = TryEnd::Kind::kBroken;
    ended.why = reply.error().message;
  }
  return ended;
}

}  // namespace

Result<std::string> CallServer(const ModelServer& server, const std::string& path,
                               const std::string& body, std::stop_token stop) {
  std::string url = server.url, answer;
  if (url.ends_with("/v1")) url.resize(url.size() - 3);
  const Easy easy(curl_easy_init());
  const Headers headers = Prepare(
      easy.get(), server, url + path, body,
      [](char* bytes, size_t one, size_t count, void* to) -> size_t {
        static_cast<std::string*>(to)->append(bytes, one * count);
        return one * count;
      },
      &answer);
  curl_easy_setopt(easy.get(), CURLOPT_TIMEOUT_MS, Ms(kCallLimit));
  curl_easy_setopt(easy.get(), CURLOPT_MAXFILESIZE_LARGE, curl_off_t{1 << 20});
  curl_easy_setopt(easy.get(), CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(easy.get(), CURLOPT_XFERINFODATA, &stop);
  curl_easy_setopt(
      easy.get(), CURLOPT_XFERINFOFUNCTION,
      +[](void* data, curl_off_t, curl_off_t, curl_off_t, curl_off_t) -> int {
        return static_cast<std::stop_token*>(data)->stop_requested();
      });
  if (const CURLcode code = curl_easy_perform(easy.get()); code != CURLE_OK)
    return Fail(ErrorCode::kUnavailable, path + ": " + curl_easy_strerror(code));
  long status = 0;
  curl_easy_getinfo(easy.get(), CURLINFO_RESPONSE_CODE, &status);
  const TryEnd::Kind kind = KindOfStatus(static_cast<int>(status));
  if (kind == TryEnd::Kind::kReplied) return answer;
  return Fail(kind == TryEnd::Kind::kAway ? ErrorCode::kUnavailable : ErrorCode::kInvalidInput,
              path + ": " + Refusal(status, answer, server.key));
}

void ModelClient::Run() {
  Loop& loop = *loop_;
  for (;;) {
    TimePoint next = Now() + std::chrono::milliseconds(kIdleMs);
    {
      const std::lock_guard lock(mutex_);
      if (stopping_) break;
      for (const auto& [id, question] : questions_) {
        if (question->easy) continue;
        if (question->not_before > Now())
          next = std::min(next, question->not_before);
        else if (loop.open_at[question->server] < question->server->concurrency)
          loop.Begin(question);
      }
      std::vector<CURL*> dropped;
      for (const auto& [easy, question] : loop.open)
        if (question->dropped) dropped.push_back(easy);
      for (CURL* easy : dropped) loop.End(easy);
      if (!dropped.empty()) continue;  // there is room for others
    }
    int running = 0, left = 0;
    curl_multi_perform(loop.multi, &running);
    bool ended_any = false;
    while (const CURLMsg* message = curl_multi_info_read(loop.multi, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      ended_any = true;
      CURL* easy = message->easy_handle;
      const std::shared_ptr<Question> question = loop.open.at(easy);
      Ended ended = Judge(easy, message->data.result, question->too_large, question->received,
                          question->server->key);
      if (message->data.result == CURLE_OPERATION_TIMEDOUT &&
          ended.end.kind == TryEnd::Kind::kBroken)
        ++question->timeouts;
      const ModelServer& server = *question->server;
      ended.why = WithoutKey(std::move(ended.why), server.key);
      loop.End(easy);
      AfterTry after;
      {
        const std::lock_guard lock(mutex_);
        if (question->dropped) continue;
        const auto replied = replied_.find(question->server);
        after = question->tries->After(
            Now(), ended.end,
            replied == replied_.end() ? std::nullopt : std::optional(replied->second));
        question->not_before = Now() + question->tries->wait();
        if (after != AfterTry::kAgain) questions_.erase(question->id);
        if (after == AfterTry::kDone) replied_[question->server] = Now();
      }
      if (after != AfterTry::kDone)
        LogWarn("model_did_not_reply", {{"model", server.name},
                                        {"why", ended.why},
                                        {"then", after == AfterTry::kAgain  ? "tried again"
                                                 : after == AfterTry::kLost ? "the turn is lost"
                                                                            : "given up"}});
      if (after == AfterTry::kDone) question->done(std::move(*ended.reply), question->timeouts);
      if (after == AfterTry::kLost) question->done(LostReply{ended.why}, question->timeouts);
      if (after == AfterTry::kRefused)
        question->done(NoModel{ended.why, ended.end.status}, question->timeouts);
    }
    if (ended_any) continue;
    const long wait = std::clamp<long>(Ms(next - Now()), 0, kIdleMs);
    curl_multi_poll(loop.multi, nullptr, 0, static_cast<int>(wait), nullptr);
  }
}

}  // namespace warpsmith
