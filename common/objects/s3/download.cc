#include "common/objects/s3/download.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <set>
#include <string_view>
#include <system_error>

#include "common/base/text.h"
#include "common/base/unique_fd.h"
#include "common/objects/s3/parts.h"
#include "common/runtime/checksum.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

tl::unexpected<Error> CannotWrite(const std::filesystem::path& path) {
  return Fail(ErrorCode::kInternal, fmt::format("cannot write {}: {}", path.string(),
                                                std::generic_category().message(errno)));
}

Result<UniqueFd> OpenForWriting(const std::filesystem::path& path, int flags = 0) {
  if (path.has_parent_path()) RETURN_IF_ERROR(MakeDirectories(path.parent_path()));
  UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0666));
  if (!file.valid()) return CannotWrite(path);
  return file;
}

Result<std::string> ReadPart(const std::filesystem::path& path, const FilePart& part) {
  ASSIGN_OR_RETURN(const S3Body body, S3Body::OfFile(path, part.offset, part.size));
  std::string bytes(part.size, '\0');
  RETURN_IF_ERROR(body.read(0, bytes));
  return bytes;
}

Status WritePart(const std::filesystem::path& path, uint64_t offset, std::string_view bytes) {
  ASSIGN_OR_RETURN(const UniqueFd file, OpenForWriting(path));
  for (size_t done = 0; done < bytes.size();) {
    const ssize_t count = ::pwrite(file.get(), bytes.data() + done, bytes.size() - done,
                                   static_cast<off_t>(offset + done));
    if (count < 0) return CannotWrite(path);
    done += static_cast<size_t>(count);
  }
  // The disk then works beside the network, instead of after it.
  ::sync_file_range(file.get(), static_cast<off_t>(offset), static_cast<off_t>(bytes.size()),
                    SYNC_FILE_RANGE_WRITE);
  return {};
}

}  // namespace

Status DownloadObjects(const S3Bucket& bucket, const std::vector<DownloadTarget>& targets,
                       const std::filesystem::path& journal) {
  std::vector<ObjectHead> objects(targets.size());
  RETURN_IF_ERROR(ForEachInParallel(targets.size(), [&](size_t i) -> Status {
    ASSIGN_OR_RETURN(objects[i], bucket.Head(targets[i].key));
    return {};
  }));
  std::vector<FilePart> parts;
  for (size_t i = 0; i < objects.size(); ++i)
    for (const FilePart& part : PartsOfFile(i, objects[i].size))
      if (part.size > 0) parts.push_back(part);

  const std::string earlier = ReadFile(journal).value_or("");
  const std::vector<std::string_view> lines = SplitAt(earlier, '\n');
  const std::set<std::string_view> written(lines.begin(), lines.end());
  ASSIGN_OR_RETURN(const UniqueFd appender, OpenForWriting(journal, O_APPEND));
  const auto fetch = [&](size_t i) -> Status {
    const FilePart& part = parts[i];
    const auto& [key, path] = targets[part.file];
    const std::string& etag = objects[part.file].etag;
    const auto entry_for = [&](const std::string& bytes) {
      return Xxh128Hex(fmt::format("{}\n{}\n{}\n{}", key, etag, part.offset, Xxh128Hex(bytes)));
    };
    if (!written.empty() && !etag.empty())
      if (const auto present = ReadPart(path, part);
          present && written.contains(entry_for(*present)))
        return {};
    ASSIGN_OR_RETURN(const std::string bytes, bucket.GetRange(key, etag, part.offset, part.size));
    RETURN_IF_ERROR(WritePart(path, part.offset, bytes));
    // The leading newline ends an entry that a full disk has cut short.
    const std::string line = "\n" + entry_for(bytes);
    if (::write(appender.get(), line.data(), line.size()) < 0) return CannotWrite(journal);
    return {};
  };
  RETURN_IF_ERROR(ForEachInParallel(parts.size(), fetch));
  return ForEachInParallel(targets.size(), [&](size_t i) -> Status {
    ASSIGN_OR_RETURN(const UniqueFd file, OpenForWriting(targets[i].path));
    if (::ftruncate(file.get(), static_cast<off_t>(objects[i].size)) != 0 ||
        ::fsync(file.get()) != 0)
      return CannotWrite(targets[i].path);
    return {};
  });
}

}  // namespace warpsmith
