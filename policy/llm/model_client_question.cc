#include "policy/llm/model_client_question.h"

#include <fmt/format.h>

#include <utility>

#include "policy/llm/core/prompt_data.h"

namespace warpsmith {
namespace {

constexpr Duration kLookupTimeout = std::chrono::seconds(30);
constexpr Duration kLongestRetryAfter = std::chrono::minutes(5);
constexpr Duration kProgressReportInterval = std::chrono::seconds(5);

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

}  // namespace

const RoutedRequest& ModelClient::Question::Route() {
  if (call.cached) route.cached = call.cached->replica;
  if (!call.weights) return route;
  if (auto serving = call.weights->Among(route.preferred); !serving.empty())
    route.with_weights = std::move(serving);
  route.weights_since = call.weights->since();
  return route;
}

void ModelClient::Question::PrepareNextTry() {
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

std::string ModelClient::Question::Url() const {
  if (!tokenize_request.empty()) return UrlOfPath(replica->server, "/tokenize");
  if (!call.lookup_path.empty()) return UrlOfPath(replica->server, call.lookup_path);
  if (!call.lists_models) return replica->server.url + std::string(call.dialect->path);
  return replica->server.url + (loads_model() ? "/models?load" : "/models");
}

void ModelClient::Question::EndTry(ReplicaRouter& router, const ModelReply* reply) const {
  if (is_lookup()) return;
  std::optional<ReplicaRouter::Reply> sizes;
  if (reply != nullptr) sizes = {reply->prompt_tokens, reply->tokens};
  router.Ended(SystemClock().Now(), route, replica_index, began, sizes);
  if (reply != nullptr && call.cached) call.cached->replica = replica_index;
}

bool ModelClient::Question::Receive(std::string_view bytes) {
  ResponseReader::Received received = response->Append(bytes, IsEventStream(transfer->easy()));
  if (received.has_output) {
    *servers_last_output = SystemClock().Now();
    deadline = SystemClock().Now() + timeout;
    ReportProgress();
  }
  PassOn(std::move(received.events));
  return !response->is_too_large();
}

void ModelClient::Question::PassOn(std::string events) {
  if (!call.observer.streamed || events.empty()) return;
  call.observer.streamed(std::exchange(has_streamed, true) ? std::vector<std::string>()
                                                           : ResponseHeaders(transfer->easy()),
                         std::move(events));
}

void ModelClient::Question::ReportProgress() {
  if (!call.progressed || SystemClock().Now() < progress_reported + kProgressReportInterval) return;
  progress_reported = SystemClock().Now();
  call.progressed();
}

TryResult ModelClient::Question::ReadResponse(ResponseReader::TransferEnd how,
                                              const std::string& why) {
  long status = 0;
  long sent = 0;
  curl_off_t retry_after = 0;
  curl_easy_getinfo(transfer->easy(), CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(transfer->easy(), CURLINFO_REQUEST_SIZE, &sent);
  curl_easy_getinfo(transfer->easy(), CURLINFO_RETRY_AFTER, &retry_after);
  if (how == ResponseReader::TransferEnd::kWhole)
    PassOn(response->UnfinishedEvent());
  else if (sent == 0)
    how = ResponseReader::TransferEnd::kNotSent;
  TryResult result = response->End(how, static_cast<int>(status), why, SystemClock().Now() - began);
  if (!result.reply) result.why += transfer->proxy().Note(status != 0);
  if (retry_after > 0)
    result.end.retry_after = std::min<Duration>(
        kLongestRetryAfter, std::chrono::seconds(std::min<curl_off_t>(retry_after, 3600)));
  if (call.bill && !is_lookup()) call.bill->Add(result.billed);
  return result;
}

void ModelClient::Loop::Begin(const std::shared_ptr<Question>& question,
                              const ReplicaRoster& roster, size_t replica_index) {
  const ModelServer& server = *question->server;
  const Replica* replica = &roster.at(replica_index);
  if (!question->tries) question->tries.emplace(server.rules, SystemClock().Now());
  question->replica = replica;
  question->replica_index = replica_index;
  question->response.emplace(ResponseReader::Request{
      question->call.dialect, replica->server.key, MostTokens(question->call.body),
      question->call.max_tokens, question->call.observer.hides_usage});
  question->servers_last_output = &last_output[&server];
  question->began = SystemClock().Now();
  question->leaves_by.reset();
  question->deadline =
      SystemClock().Now() +
      (question->is_lookup() && !question->loads_model() ? kLookupTimeout : question->timeout);
  question->transfer.emplace(
      replica->server, question->Url(),
      question->tokenize_request.empty() ? question->call.body : question->tokenize_request,
      Duration::zero(),  // EndSilentTries takes the place of libcurl's timeout.
      [](char* bytes, size_t one, size_t count, void* to) -> size_t {
        return static_cast<Question*>(to)->Receive({bytes, one * count}) ? one * count : 0;
      },
      question.get());
  for (const std::string& header : question->call.headers) question->transfer->AddHeader(header);
  if (question->call.dialect->api == ModelApi::kMessages && !replica->server.key.empty())
    question->transfer->AddHeader("x-api-key: " + replica->server.key);
  CURL* easy = question->transfer->easy();
  curl_multi_add_handle(multi, easy);
  open[easy] = question;
}

}  // namespace warpsmith
