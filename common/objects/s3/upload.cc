#include "common/objects/s3/upload.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cctype>
#include <map>
#include <optional>
#include <utility>

#include "common/base/text.h"

namespace warpsmith {
namespace {

// Sending a smaller file again costs no more than asking for it.
constexpr uint64_t kSmallestResumedBytes = 1 << 20;

struct FileUpload {
  std::vector<FilePart> parts;
  std::string object_etag;           // It is set if an object of the same size exists.
  std::vector<std::string> digests;  // These are computed only for comparison with that object.
  bool is_stored = false;
  std::optional<MultipartUpload> multipart;
  std::vector<std::string> etags;  // A part that the storage lacks has an empty one.
  std::atomic<size_t> finished_parts = 0;
};

bool EtagNames(std::string_view etag, const std::string& md5, const std::string& suffix = "") {
  std::string expected;
  for (const char byte : md5) expected += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return std::ranges::equal(Trim(etag, "\""), expected + suffix, {},
                            [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
}

bool MatchesObject(const FileUpload& file) {
  if (file.digests.empty()) return false;
  if (file.digests.size() == 1) return EtagNames(file.object_etag, file.digests[0]);
  std::string joined;
  for (const std::string& digest : file.digests) joined += digest;
  return EtagNames(file.object_etag, *S3Body::OfBytes(joined).Md5(),
                   fmt::format("-{}", file.digests.size()));
}

// A query that the storage rejects finds nothing, because a key may lack the permission to list.
template <typename T>
Result<std::optional<T>> FoundOrNothing(Result<T> answer) {
  if (answer) return std::optional(std::move(*answer));
  if (answer.error().code == ErrorCode::kUnavailable) return tl::unexpected(answer.error());
  return std::nullopt;
}

Status LookForObject(const S3Bucket& bucket, const UploadSource& source, FileUpload& file) {
  if (source.size < kSmallestResumedBytes) return {};
  ASSIGN_OR_RETURN(const auto object, FoundOrNothing(bucket.Head(source.key)));
  if (!object || object->size != source.size) return {};
  file.object_etag = object->etag;
  file.digests.resize(file.parts.size());
  return {};
}

Status BeginOrResume(const S3Bucket& bucket, const std::string& key, FileUpload& file) {
  file.etags.resize(file.parts.size());
  ASSIGN_OR_RETURN(file.multipart, FoundOrNothing(bucket.FindUpload(key)));
  if (file.multipart) {
    ASSIGN_OR_RETURN(auto stored, FoundOrNothing(bucket.ListParts(*file.multipart)));
    if (stored) {
      for (const FilePart& part : file.parts) file.etags[part.index] = (*stored)[part.index + 1];
      return {};
    }
  }
  ASSIGN_OR_RETURN(file.multipart, bucket.CreateUpload(key));
  return {};
}

Status SendPart(const S3Bucket& bucket, const UploadSource& source, FileUpload& file,
                const FilePart& part) {
  ASSIGN_OR_RETURN(const S3Body body, source.open(part));
  ASSIGN_OR_RETURN(const std::string md5, body.Md5());
  if (!file.multipart) return bucket.Put(source.key, body, md5);
  std::string& etag = file.etags[part.index];
  if (!EtagNames(etag, md5)) {
    ASSIGN_OR_RETURN(etag, bucket.PutPart(*file.multipart, part.index + 1, body, md5));
  }
  if (++file.finished_parts < file.parts.size()) return {};
  Status completed = bucket.CompleteUpload(*file.multipart, file.etags);
  // The next attempt must not continue an upload whose parts the storage rejects.
  if (!completed && completed.error().code == ErrorCode::kInvalidInput)
    (void)bucket.AbortUpload(*file.multipart);
  return completed;
}

}  // namespace

Status UploadObjects(const S3Bucket& bucket, const std::vector<UploadSource>& sources) {
  std::vector<FileUpload> files(sources.size());
  const auto for_parts = [&](const auto& is_chosen, const auto& work) {
    std::vector<FilePart> parts;
    for (const FileUpload& file : files)
      if (is_chosen(file)) parts.insert(parts.end(), file.parts.begin(), file.parts.end());
    return ForEachInParallel(parts.size(), [&](size_t i) { return work(parts[i]); });
  };
  RETURN_IF_ERROR(ForEachInParallel(files.size(), [&](size_t i) {
    files[i].parts = PartsOfFile(i, sources[i].size);
    return LookForObject(bucket, sources[i], files[i]);
  }));
  const auto digest = [&](const FilePart& part) -> Status {
    ASSIGN_OR_RETURN(const S3Body body, sources[part.file].open(part));
    ASSIGN_OR_RETURN(files[part.file].digests[part.index], body.Md5());
    return {};
  };
  RETURN_IF_ERROR(for_parts([](const FileUpload& file) { return !file.digests.empty(); }, digest));
  RETURN_IF_ERROR(ForEachInParallel(files.size(), [&](size_t i) -> Status {
    files[i].is_stored = MatchesObject(files[i]);
    if (files[i].is_stored || files[i].parts.size() == 1) return {};
    return BeginOrResume(bucket, sources[i].key, files[i]);
  }));
  return for_parts([](const FileUpload& file) { return !file.is_stored; },
                   [&](const FilePart& part) {
                     return SendPart(bucket, sources[part.file], files[part.file], part);
                   });
}

}  // namespace warpsmith
