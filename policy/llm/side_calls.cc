#include "policy/llm/side_calls.h"

#include <utility>

namespace warpsmith {
namespace {

constexpr size_t kMostSideCallBytes = 16 << 20;

}  // namespace

SideCalls::~SideCalls() {
  for (const auto& [easy, call] : calls_) curl_multi_remove_handle(multi_, easy);
}

void SideCalls::Start(const HttpEndpoint& endpoint, const std::string& path, std::string body,
                      Duration timeout, Done done) {
  auto call = std::make_unique<Call>(std::move(body), std::move(done));
  CURL* easy = call->transfer
                   .emplace(endpoint, UrlOfPath(endpoint, path), call->body, timeout,
                            AppendUpTo<kMostSideCallBytes>, &call->received)
                   .easy();
  curl_multi_add_handle(multi_, easy);
  calls_[easy] = std::move(call);
}

void SideCalls::End(CURL* easy, bool is_whole) {
  const std::unique_ptr<Call> call = std::move(calls_.extract(easy).mapped());
  curl_multi_remove_handle(multi_, easy);
  long status = 0;
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
  if (!is_whole) return call->done(std::nullopt);
  call->done(HttpResponse{static_cast<int>(status), std::move(call->received)});
}

}  // namespace warpsmith
