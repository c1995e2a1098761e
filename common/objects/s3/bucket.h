// The operations of the S3 API that the transfers use. They fail as S3Connection::Send does.
// Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/objects/s3/connection.h"

namespace warpsmith {

struct ObjectHead {
  uint64_t size = 0;
  std::string etag;
};

struct MultipartUpload {
  std::string key;
  std::string id;
};

class S3Bucket {
 public:
  // `connection` must outlive this object.
  explicit S3Bucket(const S3Connection& connection) : connection_(connection) {}

  [[nodiscard]] Result<ObjectHead> Head(const std::string& key) const;
  [[nodiscard]] Result<std::vector<std::string>> ListKeys(const std::string& prefix) const;
  // Fails if the object no longer has the ETag. `size` is positive.
  [[nodiscard]] Result<std::string> GetRange(const std::string& key, const std::string& etag,
                                             uint64_t offset, uint64_t size) const;
  // The storage verifies `md5`, which is the digest of the body.
  [[nodiscard]] Status Put(const std::string& key, const S3Body& body,
                           const std::string& md5) const;
  // Succeeds also if there is no such object.
  [[nodiscard]] Status Delete(const std::string& key) const;

  [[nodiscard]] Result<MultipartUpload> CreateUpload(const std::string& key) const;
  // Returns the key's latest unfinished upload. Fails with kNotFound if there is none.
  [[nodiscard]] Result<MultipartUpload> FindUpload(const std::string& key) const;
  // Returns the ETags by part number. The numbers start at 1.
  [[nodiscard]] Result<std::map<size_t, std::string>> ListParts(
      const MultipartUpload& upload) const;
  // Returns the part's ETag.
  [[nodiscard]] Result<std::string> PutPart(const MultipartUpload& upload, size_t number,
                                            const S3Body& body, const std::string& md5) const;
  [[nodiscard]] Status CompleteUpload(const MultipartUpload& upload,
                                      const std::vector<std::string>& etags) const;
  [[nodiscard]] Status AbortUpload(const MultipartUpload& upload) const;

 private:
  const S3Connection& connection_;
};

}  // namespace warpsmith
