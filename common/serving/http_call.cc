#include "common/serving/http_call.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/check.h"
#include "common/serving/core/weight_routes.h"

namespace warpsmith {
namespace {

constexpr Duration kConnectLimit = std::chrono::seconds(20);
constexpr Duration kCallLimit = std::chrono::minutes(30);
constexpr size_t kMostCallBytes = size_t{1} << 30;

long Milliseconds(Duration duration) {
  return static_cast<long>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

CURL* NewEasyHandle() {
  static const bool ready = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  CURL* easy = ready ? curl_easy_init() : nullptr;
  CHECK(easy != nullptr, "libcurl does not start");
  return easy;
}

int StopRequested(void* stop, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<std::stop_token*>(stop)->stop_requested() ? 1 : 0;
}

size_t ReadUpload(char* bytes, size_t size, size_t count, void* from) {
  return static_cast<HttpUpload*>(from)->read({bytes, size * count});
}

// The transfer must write into `received`.
Result<HttpResponse> Perform(const HttpTransfer& transfer, const std::string& path,
                             std::string& received, std::stop_token stop) {
  curl_easy_setopt(transfer.easy(), CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(transfer.easy(), CURLOPT_XFERINFODATA, &stop);
  curl_easy_setopt(transfer.easy(), CURLOPT_XFERINFOFUNCTION, StopRequested);
  if (const CURLcode code = curl_easy_perform(transfer.easy()); code != CURLE_OK)
    return Fail(ErrorCode::kUnavailable,
                path + ": " + curl_easy_strerror(code) + transfer.proxy().Note(false));
  long status = 0;
  curl_easy_getinfo(transfer.easy(), CURLINFO_RESPONSE_CODE, &status);
  return HttpResponse{static_cast<int>(status), std::move(received), transfer.proxy().Note(true)};
}

Result<std::string> SuccessfulBody(HttpResponse reply, const std::string& path,
                                   const std::string& key) {
  const TryEnd::Kind kind = KindOfStatus(reply.status);
  if (kind == TryEnd::Kind::kReplied) return std::move(reply.body);
  return Fail(kind == TryEnd::Kind::kAway ? ErrorCode::kUnavailable : ErrorCode::kInvalidInput,
              path + ": " + DescribeRefusal(reply, key));
}

}  // namespace

std::string UrlOfPath(const HttpEndpoint& endpoint, const std::string& path) {
  std::string url = endpoint.url;
  if (url.ends_with("/v1")) url.resize(url.size() - 3);
  return url + path;
}

std::string HostOfUrl(const std::string& url) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  char* host = nullptr;
  if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK ||
      curl_url_get(parsed.get(), CURLUPART_HOST, &host, 0) != CURLUE_OK)
    return "";
  return std::unique_ptr<char, decltype(&curl_free)>(host, curl_free).get();
}

HttpTransfer::HttpTransfer(const HttpEndpoint& endpoint, const std::string& url,
                           const std::string& body, Duration timeout, curl_write_callback write,
                           void* to, const std::string& content_type)
    : proxy_(endpoint.socket.empty() ? HttpProxy::For(url) : HttpProxy()),
      headers_(nullptr, curl_slist_free_all),
      connect_to_(nullptr, curl_slist_free_all),
      easy_(NewEasyHandle(), curl_easy_cleanup) {
  curl_slist* headers = curl_slist_append(nullptr, ("Content-Type: " + content_type).c_str());
  headers = curl_slist_append(headers, "Expect:");  // Some servers never answer it.
  if (!endpoint.key.empty())
    headers = curl_slist_append(headers, ("Authorization: Bearer " + endpoint.key).c_str());
  headers_.reset(headers);
  curl_easy_setopt(easy(), CURLOPT_URL, url.c_str());
  if (!endpoint.socket.empty())
    curl_easy_setopt(easy(), CURLOPT_UNIX_SOCKET_PATH, endpoint.socket.c_str());
  if (const std::string& address = endpoint.address; !address.empty()) {
    const std::string host = address.find(':') == std::string::npos ? address : "[" + address + "]";
    connect_to_.reset(curl_slist_append(nullptr, ("::" + host + ":").c_str()));
    curl_easy_setopt(easy(), CURLOPT_CONNECT_TO, connect_to_.get());
  }
  proxy_.ApplyTo(easy());
  curl_easy_setopt(easy(), CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy(), CURLOPT_HTTPHEADER, headers);
  if (!body.empty()) {
    curl_easy_setopt(easy(), CURLOPT_POSTFIELDS, body.data());
    curl_easy_setopt(easy(), CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
  }
  curl_easy_setopt(easy(), CURLOPT_WRITEFUNCTION, write);
  curl_easy_setopt(easy(), CURLOPT_WRITEDATA, to);
  curl_easy_setopt(easy(), CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy(), CURLOPT_CONNECTTIMEOUT_MS, Milliseconds(kConnectLimit));
  curl_easy_setopt(easy(), CURLOPT_TIMEOUT_MS, Milliseconds(timeout));
  curl_easy_setopt(easy(), CURLOPT_TCP_KEEPALIVE, 1L);
}

// The list is never empty, so appending keeps the head that libcurl already has.
void HttpTransfer::AddHeader(const std::string& line) {
  curl_slist_append(headers_.get(), line.c_str());
}

Status ConnectTo(const HttpEndpoint& endpoint, Duration timeout) {
  std::string unused;
  const HttpTransfer transfer(endpoint, endpoint.url, unused, timeout, AppendUpTo<kMostCallBytes>,
                              &unused);
  curl_easy_setopt(transfer.easy(), CURLOPT_CONNECT_ONLY, 1L);
  const CURLcode code = curl_easy_perform(transfer.easy());
  if (code == CURLE_OK) return {};
  return Fail(ErrorCode::kUnavailable,
              endpoint.url + ": " + curl_easy_strerror(code) + transfer.proxy().Note(false));
}

Result<HttpResponse> CallHttp(const HttpEndpoint& endpoint, const std::string& path,
                              const std::string& body, Duration timeout, std::stop_token stop) {
  std::string received;
  const HttpTransfer transfer(endpoint, UrlOfPath(endpoint, path), body, timeout,
                              AppendUpTo<kMostCallBytes>, &received);
  return Perform(transfer, path, received, std::move(stop));
}

Result<HttpResponse> UploadHttp(const HttpEndpoint& endpoint, const std::string& path,
                                HttpUpload body, Duration timeout, std::stop_token stop) {
  std::string received;
  const HttpTransfer transfer(endpoint, UrlOfPath(endpoint, path), "", timeout,
                              AppendUpTo<kMostCallBytes>, &received, body.content_type);
  curl_easy_setopt(transfer.easy(), CURLOPT_POST, 1L);
  curl_easy_setopt(transfer.easy(), CURLOPT_POSTFIELDSIZE_LARGE,
                   static_cast<curl_off_t>(body.bytes));
  curl_easy_setopt(transfer.easy(), CURLOPT_READDATA, &body);
  curl_easy_setopt(transfer.easy(), CURLOPT_READFUNCTION, ReadUpload);
  return Perform(transfer, path, received, std::move(stop));
}

Result<std::string> CallServer(const HttpEndpoint& endpoint, const std::string& path,
                               const std::string& body, std::stop_token stop) {
  ASSIGN_OR_RETURN(HttpResponse reply, CallHttp(endpoint, path, body, kCallLimit, std::move(stop)));
  return SuccessfulBody(std::move(reply), path, endpoint.key);
}

Duration WeightUpdateTimeout(const ModelServer& model) { return model.timeout + kCallLimit; }

Result<std::string> CallWeightRoute(const ModelServer& model, const Replica& replica,
                                    const std::string& path, const std::string& body,
                                    std::stop_token stop) {
  const HttpEndpoint& endpoint = NeedsAdminKey(path) ? replica.admin : replica.server;
  const Duration limit = body.empty() ? kCallLimit : WeightUpdateTimeout(model);
  ASSIGN_OR_RETURN(const HttpResponse reply,
                   CallHttp(endpoint, path, body, limit, std::move(stop)));
  Result<std::string> result = SuccessfulBody(reply, path, endpoint.key);
  if (result) return result;
  if (IsUnflushedCache(reply.body)) return Fail(ErrorCode::kCorrupt, result.error().message);
  // The advice comes first, because a long message is cut on its way to the user.
  const std::string advice = WeightRouteAdvice(*model.dialect, path, reply.status, reply.body);
  if (!advice.empty()) return Wrap(result.error(), advice);
  return result;
}

std::string DescribeRefusal(const HttpResponse& reply, const std::string& key) {
  const std::string message = RefusalText(WithoutKey(reply.body, key));
  return fmt::format("HTTP {}{}{}{}", reply.status, message.empty() ? "" : ": ", message,
                     reply.proxy_note);
}

std::string WithoutKey(std::string text, const std::string& key) {
  constexpr std::string_view kMask = "(key)";
  for (size_t at = key.empty() ? std::string::npos : text.find(key); at != std::string::npos;
       at = text.find(key, at + kMask.size()))
    text.replace(at, key.size(), kMask);
  return text;
}

}  // namespace warpsmith
