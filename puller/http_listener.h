// A small HTTP server for requests that may take minutes: one request per connection, and one
// thread for each, by Boost.Beast.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/base/result.h"
#include "common/serving/http_call.h"

namespace warpsmith {

struct IncomingRequest {
  std::string method, path, authorization, body;
};

class HttpListener {
 public:
  using Handler = std::function<HttpResponse(const IncomingRequest&)>;  // is called concurrently

  // `address` is IP:PORT or the absolute path of a Unix socket. kInvalidInput: it is neither, or
  // other hosts could reach it although `local_only` is set. kExhausted: it cannot be bound.
  // With `local_only`, other users of this machine get status 403.
  [[nodiscard]] static Result<std::unique_ptr<HttpListener>> Open(const std::string& address,
                                                                  bool local_only);
  HttpListener(const HttpListener&) = delete;
  HttpListener& operator=(const HttpListener&) = delete;
  ~HttpListener();

  // Serves until the process ends.
  [[noreturn]] void Serve(const Handler& handler);

 private:
  struct Parts;
  HttpListener();
  std::unique_ptr<Parts> parts_;
};

}  // namespace warpsmith
