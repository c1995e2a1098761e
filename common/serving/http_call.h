// HTTP requests to a model's server, its puller or the training engine, by
// libcurl. Redirects are not followed, so that a key reaches no other host. Thread-safe.
#pragma once

#include <curl/curl.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <stop_token>
#include <string>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/runtime/http_proxy.h"
#include "common/serving/core/refusal.h"
#include "common/serving/model_list.h"

namespace warpsmith {

// Returns the endpoint's address without its /v1, followed by `path`.
[[nodiscard]] std::string UrlOfPath(const HttpEndpoint& endpoint, const std::string& path);

// Returns "" for a text that is no URL.
[[nodiscard]] std::string HostOfUrl(const std::string& url);

// A write callback for libcurl that appends to the string `to`.
template <size_t kMostBytes>
size_t AppendUpTo(char* bytes, size_t size, size_t count, void* to) {
  auto& body = *static_cast<std::string*>(to);
  if (body.size() > kMostBytes) return 0;  // This ends the transfer.
  body.append(bytes, size * count);
  return size * count;
}

// One transfer that is set up but not performed. `body` and `to` must outlive it.
class HttpTransfer {
 public:
  // Sends GET if `body` is empty. The reply's bytes go to `write` with `to`.
  HttpTransfer(const HttpEndpoint& endpoint, const std::string& url, const std::string& body,
               Duration timeout, curl_write_callback write, void* to,
               const std::string& content_type = "application/json");

  // `line` is a whole header, as in "Name: value".
  void AddHeader(const std::string& line);
  [[nodiscard]] CURL* easy() const { return easy_.get(); }
  [[nodiscard]] const HttpProxy& proxy() const { return proxy_; }

 private:
  HttpProxy proxy_;
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers_, connect_to_;
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy_;
};

struct HttpResponse {
  int status = 0;
  std::string body;
  std::string proxy_note = {};  // It is set if a proxy may have written the response.
};

// Makes one request to `path` behind the endpoint's address without its /v1. kUnavailable: no whole
// reply came within the timeout, or before `stop`. A timeout of zero sets no limit.
[[nodiscard]] Result<HttpResponse> CallHttp(const HttpEndpoint& endpoint, const std::string& path,
                                            const std::string& body, Duration timeout,
                                            std::stop_token stop = {});

// A body that is produced while it is sent.
struct HttpUpload {
  std::string content_type;
  uint64_t bytes = 0;
  // Writes the next bytes and returns their number, which is 0 only at the end.
  std::function<size_t(std::span<char>)> read;
};

[[nodiscard]] Result<HttpResponse> UploadHttp(const HttpEndpoint& endpoint, const std::string& path,
                                              HttpUpload body, Duration timeout,
                                              std::stop_token stop);

// Opens a connection and sends no request. kUnavailable: it was not accepted within the timeout.
[[nodiscard]] Status ConnectTo(const HttpEndpoint& endpoint, Duration timeout);

// As CallHttp, and returns the body of a successful reply. kInvalidInput: the server rejects the
// request, with its message. kUnavailable also stands for a status that asks for a retry.
[[nodiscard]] Result<std::string> CallServer(const HttpEndpoint& endpoint, const std::string& path,
                                             const std::string& body, std::stop_token stop = {});

// A weight update may read a whole model, and SGLang unloads an adapter only after its replies. The
// callers know no run's token limit, so a model without `timeout_s` counts with kBaseReplyTimeout.
[[nodiscard]] Duration WeightUpdateTimeout(const ModelServer& model);

// As CallServer, for a route that lists or loads weights. It sends the key that the route takes,
// and an error begins with the flag or setting that is missing. kCorrupt: the server has loaded the
// weights, but keeps the KV cache of the old ones.
[[nodiscard]] Result<std::string> CallWeightRoute(const ModelServer& model, const Replica& replica,
                                                  const std::string& path, const std::string& body,
                                                  std::stop_token stop = {});

// Returns "HTTP 401: message". Servers quote keys in their errors, so `key` is removed.
std::string DescribeRefusal(const HttpResponse& reply, const std::string& key);
std::string WithoutKey(std::string text, const std::string& key);

}  // namespace warpsmith
