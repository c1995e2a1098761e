// Sends requests to one bucket, and repeats those that fail for a transient reason. libcurl signs
// them. Each thread keeps its own connection. Thread-safe.
#pragma once

#include <atomic>
#include <boost/property_tree/ptree.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/objects/s3/body.h"
#include "common/objects/s3/settings.h"

namespace warpsmith {

struct S3Credentials {
  std::string key;  // It is empty for anonymous requests.
  std::string secret;
  std::string token;
  bool operator==(const S3Credentials&) const = default;
};

struct S3Request {
  std::string method;
  std::string key = {};
  std::map<std::string, std::string> query = {};
  std::vector<std::string> headers = {};
  S3Body body = {};
  bool returns_xml = false;
  size_t expected_bytes = 0;  // The response's buffer starts with this capacity.
  int64_t silence_s = 60;     // An attempt fails after this time without progress.
};

struct S3Response {
  std::string body;
  boost::property_tree::ptree xml;  // This is the root element, if the request expected XML.
  std::string etag;
  uint64_t content_length = 0;
};

class S3Connection {
 public:
  // `credentials` is called for each attempt, because temporary ones expire during a transfer.
  S3Connection(S3Settings settings, const std::string& bucket,
               std::function<S3Credentials()> credentials);

  // Fails with kNotFound for the status 404, with kInvalidInput if the storage rejects the request
  // otherwise, and with kUnavailable if a transient failure lasts. It also returns the errors of
  // the body.
  [[nodiscard]] Result<S3Response> Send(const S3Request& request) const;

 private:
  [[nodiscard]] Result<S3Response> Attempt(const S3Request& request) const;

  const S3Settings settings_;
  const std::string url_;
  const std::function<S3Credentials()> credentials_;
  mutable std::atomic<bool> has_answered_ = false;
};

}  // namespace warpsmith
