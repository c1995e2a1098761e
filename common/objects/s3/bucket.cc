#include "common/objects/s3/bucket.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>
#include <boost/property_tree/xml_parser.hpp>
#include <functional>
#include <sstream>
#include <utility>

namespace warpsmith {
namespace {

using XmlElement = boost::property_tree::ptree;

// Joining thousands of parts takes some servers minutes.
constexpr int64_t kCompletionSeconds = 900;

std::string ContentMd5Header(const std::string& md5) {
  std::array<unsigned char, 25> base64{};
  EVP_EncodeBlock(base64.data(), reinterpret_cast<const unsigned char*>(md5.data()),
                  static_cast<int>(md5.size()));
  return "Content-MD5: " + std::string(base64.begin(), base64.end() - 1);
}

// `markers` maps each query parameter that selects the next page to the element with its value.
Status VisitPages(const S3Connection& connection, S3Request request,
                  const std::map<std::string, std::string>& markers, const std::string& item,
                  const std::function<void(const XmlElement&)>& visit) {
  request.returns_xml = true;
  for (;;) {
    ASSIGN_OR_RETURN(const S3Response page, connection.Send(request));
    for (const auto& [name, element] : page.xml)
      if (name == item) visit(element);
    if (page.xml.get("IsTruncated", "") != "true") return {};
    const auto previous = request.query;
    for (const auto& [parameter, element] : markers)
      if (const std::string value = page.xml.get(element, ""); !value.empty())
        request.query[parameter] = value;
    if (request.query == previous)
      return Fail(ErrorCode::kInvalidInput, "a truncated listing names no next page");
  }
}

}  // namespace

Result<ObjectHead> S3Bucket::Head(const std::string& key) const {
  if (key.empty()) return Fail(ErrorCode::kNotFound, "a bucket is not an object");
  ASSIGN_OR_RETURN(const S3Response response, connection_.Send({.method = "HEAD", .key = key}));
  return ObjectHead{response.content_length, response.etag};
}

Result<std::vector<std::string>> S3Bucket::ListKeys(const std::string& prefix) const {
  std::vector<std::string> keys;
  RETURN_IF_ERROR(
      VisitPages(connection_, {.method = "GET", .query = {{"list-type", "2"}, {"prefix", prefix}}},
                 {{"continuation-token", "NextContinuationToken"}}, "Contents",
                 [&](const XmlElement& object) { keys.push_back(object.get("Key", "")); }));
  return keys;
}

Result<std::string> S3Bucket::GetRange(const std::string& key, const std::string& etag,
                                       uint64_t offset, uint64_t size) const {
  S3Request request{.method = "GET",
                    .key = key,
                    .headers = {fmt::format("Range: bytes={}-{}", offset, offset + size - 1)},
                    .expected_bytes = size};
  if (!etag.empty()) request.headers.push_back("If-Match: " + etag);
  ASSIGN_OR_RETURN(S3Response response, connection_.Send(request));
  if (response.body.size() != size)
    return Fail(ErrorCode::kInvalidInput, fmt::format("GET /{} returned {} bytes instead of {}",
                                                      key, response.body.size(), size));
  return std::move(response.body);
}

Status S3Bucket::Put(const std::string& key, const S3Body& body, const std::string& md5) const {
  RETURN_IF_ERROR(connection_.Send(
      {.method = "PUT", .key = key, .headers = {ContentMd5Header(md5)}, .body = body}));
  return {};
}

Status S3Bucket::Delete(const std::string& key) const {
  const auto response = connection_.Send({.method = "DELETE", .key = key});
  if (response || response.error().code == ErrorCode::kNotFound) return {};
  return tl::unexpected(response.error());
}

Result<MultipartUpload> S3Bucket::CreateUpload(const std::string& key) const {
  ASSIGN_OR_RETURN(
      const S3Response response,
      connection_.Send(
          {.method = "POST", .key = key, .query = {{"uploads", ""}}, .returns_xml = true}));
  MultipartUpload upload{key, response.xml.get("UploadId", "")};
  if (upload.id.empty()) return Fail(ErrorCode::kInvalidInput, "a new upload has no UploadId");
  return upload;
}

Result<MultipartUpload> S3Bucket::FindUpload(const std::string& key) const {
  MultipartUpload latest{key, ""};
  RETURN_IF_ERROR(
      VisitPages(connection_, {.method = "GET", .query = {{"prefix", key}, {"uploads", ""}}},
                 {{"key-marker", "NextKeyMarker"}, {"upload-id-marker", "NextUploadIdMarker"}},
                 "Upload", [&](const XmlElement& upload) {
                   if (upload.get("Key", "") == key) latest.id = upload.get("UploadId", "");
                 }));
  if (latest.id.empty()) return Fail(ErrorCode::kNotFound, key + " has no unfinished upload");
  return latest;
}

Result<std::map<size_t, std::string>> S3Bucket::ListParts(const MultipartUpload& upload) const {
  std::map<size_t, std::string> etags;
  RETURN_IF_ERROR(VisitPages(
      connection_, {.method = "GET", .key = upload.key, .query = {{"uploadId", upload.id}}},
      {{"part-number-marker", "NextPartNumberMarker"}}, "Part", [&](const XmlElement& part) {
        etags[part.get<size_t>("PartNumber", 0)] = part.get("ETag", "");
      }));
  return etags;
}

Result<std::string> S3Bucket::PutPart(const MultipartUpload& upload, size_t number,
                                      const S3Body& body, const std::string& md5) const {
  const S3Request request{
      .method = "PUT",
      .key = upload.key,
      .query = {{"partNumber", std::to_string(number)}, {"uploadId", upload.id}},
      .headers = {ContentMd5Header(md5)},
      .body = body};
  ASSIGN_OR_RETURN(const S3Response response, connection_.Send(request));
  return response.etag;
}

Status S3Bucket::CompleteUpload(const MultipartUpload& upload,
                                const std::vector<std::string>& etags) const {
  XmlElement document;
  XmlElement& parts = document.add("CompleteMultipartUpload", "");
  parts.put("<xmlattr>.xmlns", "http://s3.amazonaws.com/doc/2006-03-01/");
  for (size_t i = 0; i < etags.size(); ++i) {
    XmlElement& part = parts.add("Part", "");
    part.put("PartNumber", i + 1);
    part.put("ETag", etags[i]);
  }
  std::ostringstream text;
  write_xml(text, document);
  const S3Body body = S3Body::OfBytes(text.view());
  ASSIGN_OR_RETURN(const std::string md5, body.Md5());
  RETURN_IF_ERROR(connection_.Send({.method = "POST",
                                    .key = upload.key,
                                    .query = {{"uploadId", upload.id}},
                                    .headers = {ContentMd5Header(md5)},
                                    .body = body,
                                    .returns_xml = true,
                                    .silence_s = kCompletionSeconds}));
  return {};
}

Status S3Bucket::AbortUpload(const MultipartUpload& upload) const {
  RETURN_IF_ERROR(connection_.Send(
      {.method = "DELETE", .key = upload.key, .query = {{"uploadId", upload.id}}}));
  return {};
}

}  // namespace warpsmith
