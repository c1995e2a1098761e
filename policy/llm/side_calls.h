// Short requests that the model client makes beside its questions, such as polls of the load. They
// share its libcurl handle and its thread.
#pragma once

#include <curl/curl.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/serving/http_call.h"

namespace warpsmith {

class SideCalls {
 public:
  // It gets nothing if no whole response came in time.
  using Done = std::function<void(const std::optional<HttpResponse>&)>;

  // `multi` outlives this object.
  explicit SideCalls(CURLM* multi) : multi_(multi) {}
  ~SideCalls();
  SideCalls(const SideCalls&) = delete;
  SideCalls& operator=(const SideCalls&) = delete;

  // Sends GET if `body` is empty.
  void Start(const HttpEndpoint& endpoint, const std::string& path, std::string body,
             Duration timeout, Done done);
  [[nodiscard]] bool Has(CURL* easy) const { return calls_.contains(easy); }
  void End(CURL* easy, bool is_whole);

 private:
  struct Call {
    std::string body;
    Done done;
    std::string received = {};
    std::optional<HttpTransfer> transfer = {};
  };

  CURLM* const multi_;
  std::map<CURL*, std::unique_ptr<Call>> calls_;
};

}  // namespace warpsmith
