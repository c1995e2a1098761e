#include "common/objects/s3/connection.h"

#include <curl/curl.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/property_tree/xml_parser.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <random>
#include <sstream>
#include <thread>
#include <utility>

#include "common/base/clock.h"
#include "common/base/text.h"

namespace warpsmith {
namespace {

// Storage that has not answered this process yet is reported soon, because no work is lost. The
// time still outlasts a limit of one write per second to an object.
constexpr Duration kFirstRequestPatience = std::chrono::milliseconds(1500);
constexpr Duration kTransferPatience = std::chrono::seconds(60);
constexpr Duration kFirstBackoff = std::chrono::milliseconds(100);
constexpr Duration kLongestBackoff = std::chrono::seconds(5);
constexpr long kConnectSeconds = 5;
constexpr long kSocketBufferBytes = 256 << 10;

// libcurl 7 signs the URL as it is, so the URL must have the signature's canonical form.
std::string PercentEncoded(std::string_view text, std::string_view kept) {
  std::string encoded;
  for (const char c : text)
    encoded += IsWordCharacter(c) || kept.find(c) != std::string_view::npos
                   ? std::string(1, c)
                   : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  return encoded;
}

std::string PathAndQuery(const S3Request& request) {
  std::string target = "/" + PercentEncoded(request.key, "-.~/");
  char separator = '?';
  for (const auto& [name, value] : request.query)
    target += std::exchange(separator, '&') + name + "=" + PercentEncoded(value, "-.~");
  return target;
}

size_t AppendToBody(char* bytes, size_t /*size*/, size_t count, void* body) {
  static_cast<std::string*>(body)->append(bytes, count);
  return count;
}

struct BodyCursor {
  const S3Body& body;
  uint64_t offset = 0;
  Status status = {};
};

size_t ReadFromBody(char* buffer, size_t /*size*/, size_t capacity, void* argument) {
  auto& cursor = *static_cast<BodyCursor*>(argument);
  const size_t count = std::min(capacity, cursor.body.size - cursor.offset);
  if (count > 0) cursor.status = cursor.body.read(cursor.offset, {buffer, count});
  cursor.offset += count;
  return cursor.status ? count : CURL_READFUNC_ABORT;
}

std::optional<boost::property_tree::ptree::value_type> RootElement(std::string_view body) {
  // White space keeps the connection alive while the storage completes an upload.
  std::istringstream text{std::string(Trim(body))};
  boost::property_tree::ptree document;
  try {
    read_xml(text, document, boost::property_tree::xml_parser::no_comments);
  } catch (const boost::property_tree::xml_parser_error&) {
    return std::nullopt;
  }
  return document.empty() ? std::nullopt : std::optional(document.front());
}

ErrorCode CodeOfFailure(long status, const std::string& code) {
  // A response with the status 200 can still hold an error.
  const bool is_transient = status / 100 == 2 || status == 408 || status == 429 ||
                            (status >= 500 && status != 501) || code == "RequestTimeout" ||
                            code == "ExpiredToken" || code == "BadDigest" ||
                            code == "OperationAborted";
  if (is_transient) return ErrorCode::kUnavailable;
  return status == 404 && code != "NoSuchBucket" ? ErrorCode::kNotFound : ErrorCode::kInvalidInput;
}

Result<S3Response> Interpret(const S3Request& request, long status, S3Response response) {
  const bool is_ok = status / 100 == 2;
  if (is_ok && !request.returns_xml) return response;
  auto root = RootElement(response.body);
  if (root) response.xml.swap(root->second);
  if (is_ok && root && root->first != "Error") return response;
  const std::string code = response.xml.get("Code", "");
  return Fail(CodeOfFailure(status, code),
              std::string(Trim(fmt::format("HTTP status {} {} {}", status, code,
                                           response.xml.get("Message", "")))));
}

}  // namespace

S3Connection::S3Connection(S3Settings settings, const std::string& bucket,
                           std::function<S3Credentials()> credentials)
    : settings_(std::move(settings)),
      url_(settings_.BucketUrl(bucket)),
      credentials_(std::move(credentials)) {
  curl_global_init(CURL_GLOBAL_DEFAULT);
}

Result<S3Response> S3Connection::Send(const S3Request& request) const {
  std::optional<TimePoint> first_failure;
  for (Duration backoff = kFirstBackoff;; backoff = std::min(2 * backoff, kLongestBackoff)) {
    Result<S3Response> response = Attempt(request);
    const bool is_final = response || response.error().code != ErrorCode::kUnavailable;
    if (is_final) has_answered_ = true;
    if (response) return response;
    const TimePoint now = SystemClock().Now();
    if (!first_failure) first_failure = now;
    if (is_final ||
        now - *first_failure > (has_answered_ ? kTransferPatience : kFirstRequestPatience))
      return Wrap(response.error(), fmt::format("{} /{}", request.method, request.key));
    std::random_device jitter;
    std::this_thread::sleep_for(backoff * std::uniform_real_distribution(0.5, 1.0)(jitter));
  }
}

Result<S3Response> S3Connection::Attempt(const S3Request& request) const {
  thread_local const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle(curl_easy_init(),
                                                                                curl_easy_cleanup);
  CURL* easy = handle.get();
  curl_easy_reset(easy);
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(nullptr, curl_slist_free_all);
  const auto add_header = [&](const std::string& line) {
    headers.reset(curl_slist_append(headers.release(), line.c_str()));
  };
  std::ranges::for_each(request.headers, add_header);
  if (const S3Credentials credentials = credentials_(); !credentials.key.empty()) {
    curl_easy_setopt(easy, CURLOPT_AWS_SIGV4, ("aws:amz:" + settings_.region + ":s3").c_str());
    curl_easy_setopt(easy, CURLOPT_USERNAME, credentials.key.c_str());
    curl_easy_setopt(easy, CURLOPT_PASSWORD, credentials.secret.c_str());
    // The signature covers a body through its header Content-MD5, which saves a second digest.
    add_header("x-amz-content-sha256: UNSIGNED-PAYLOAD");
    if (!credentials.token.empty()) add_header("x-amz-security-token: " + credentials.token);
  }
  BodyCursor cursor{request.body};
  if (request.method == "PUT" || request.method == "POST") {
    add_header("Content-Type: application/octet-stream");
    curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size));
    curl_easy_setopt(easy, CURLOPT_POST, 1L);
    curl_easy_setopt(easy, CURLOPT_READFUNCTION, ReadFromBody);
    curl_easy_setopt(easy, CURLOPT_READDATA, &cursor);
  }
  if (request.method == "HEAD") curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
  S3Response response;
  response.body.reserve(request.expected_bytes);
  std::array<char, CURL_ERROR_SIZE> error{};
  curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(easy, CURLOPT_URL, (url_ + PathAndQuery(request)).c_str());
  curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, AppendToBody);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &response.body);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, error.data());
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy, CURLOPT_PROXY, "");  // A proxy for hosted models must not apply here.
  curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl_easy_setopt(easy, CURLOPT_BUFFERSIZE, kSocketBufferBytes);
  curl_easy_setopt(easy, CURLOPT_UPLOAD_BUFFERSIZE, kSocketBufferBytes);
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, long{request.silence_s});
  if (!settings_.ca_file.empty()) curl_easy_setopt(easy, CURLOPT_CAINFO, settings_.ca_file.c_str());
  if (!settings_.ca_folder.empty())
    curl_easy_setopt(easy, CURLOPT_CAPATH, settings_.ca_folder.c_str());

  const CURLcode result = curl_easy_perform(easy);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, nullptr);
  RETURN_IF_ERROR(cursor.status);
  if (result != CURLE_OK)
    return Fail(ErrorCode::kUnavailable,
                error[0] != '\0' ? error.data() : curl_easy_strerror(result));
  long status = 0;
  curl_off_t length = 0;
  curl_header* etag = nullptr;
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
  if (curl_easy_header(easy, "ETag", 0, CURLH_HEADER, -1, &etag) == CURLHE_OK)
    response.etag = etag->value;
  if (request.method == "HEAD" && status == 200 && length < 0)
    return Fail(ErrorCode::kInvalidInput, "the response has no Content-Length");
  response.content_length = static_cast<uint64_t>(std::max<curl_off_t>(length, 0));
  return Interpret(request, status, std::move(response));
}

}  // namespace warpsmith
