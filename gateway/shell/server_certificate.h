// The gateway's TLS certificate, which is read again when its files change. One thread owns it.
#pragma once

#include <boost/asio/ssl/context.hpp>
#include <memory>
#include <string>

#include "common/base/clock.h"
#include "common/base/result.h"

namespace warpsmith {

class ServerCertificate {
 public:
  [[nodiscard]] static Result<ServerCertificate> Open(std::string chain_file, std::string key_file);

  // Returns the context for a new connection. While the files do not belong together, as in the
  // middle of a renewal, the previous certificate stays in use.
  [[nodiscard]] std::shared_ptr<boost::asio::ssl::context> Now(TimePoint now);

 private:
  [[nodiscard]] Status LoadIfChanged();

  std::string chain_file_;
  std::string key_file_;
  std::string contents_;  // of both files, at the last look
  TimePoint looked_{};
  std::shared_ptr<boost::asio::ssl::context> context_;
};

}  // namespace warpsmith
