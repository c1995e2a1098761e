#include "common/runtime/joined_files.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/base/check.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr size_t kLongestJoinedName = 128;

tl::unexpected<Error> PartError(const char* verb, const fs::path& path, int error) {
  const std::string what = std::string(verb) + " " + path.string() + ": " + std::strerror(error);
  if (error == ENOSPC || error == EDQUOT)
    return Fail(ErrorCode::kExhausted, what + "; free some space on this file system");
  return Fail(error == ENOENT ? ErrorCode::kNotFound : ErrorCode::kInternal, what);
}

bool IsPlainFileName(std::string_view name) {
  return !name.empty() && name.size() <= kLongestJoinedName && name.front() != '.' &&
         name.find_first_not_of(
             "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") == name.npos;
}

bool CanBeJoined(const std::vector<WeightsFile>& files, uint64_t size_bytes) {
  std::string_view before;
  for (const WeightsFile& file : files) {
    if (!IsPlainFileName(file.name) || file.name <= before || file.size_bytes > size_bytes)
      return false;
    before = file.name;
    size_bytes -= file.size_bytes;
  }
  return size_bytes == 0 && files.size() <= kMostJoinedFiles;
}

std::shared_ptr<char> MapToRead(int fd, size_t bytes) {
  void* const at = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, fd, 0);
  if (at == MAP_FAILED) return nullptr;
  return {static_cast<char*>(at), [bytes](char* pages) { ::munmap(pages, bytes); }};
}

// False where a look at them would be SIGBUS: the file was cut, or its disk fails. Before
// Linux 5.14 always.
bool BringIn(char* mapped, uint64_t offset, uint64_t bytes) {
  const uint64_t before = offset % static_cast<uint64_t>(::getpagesize());
  return ::madvise(mapped + offset - before, before + bytes, MADV_POPULATE_READ) == 0;
}

Result<std::vector<std::string>> SortedNamesIn(const fs::path& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator entry(folder, error); !error && entry != end(entry);
       entry.increment(error))
    names.push_back(entry->path().filename());
  if (error) return PartError("list", folder, error.value());
  std::ranges::sort(names);
  return names;
}

}  // namespace

Result<JoinedFiles> JoinedFiles::Open(const fs::path& path) {
  JoinedFiles joined;
  if (std::error_code ignored; !fs::is_directory(path, ignored)) {
    RETURN_IF_ERROR(joined.AddToRead(path));
    return joined;
  }
  ASSIGN_OR_RETURN(auto names, SortedNamesIn(path));
  // NFS keeps a removed file that is still open under such a name.
  std::erase_if(names, [](const std::string& name) { return name.starts_with('.'); });
  if (names.size() > kMostJoinedFiles)
    return Fail(ErrorCode::kInvalidInput, path.string() + " has more than " +
                                              std::to_string(kMostJoinedFiles) +
                                              " files; make fewer and larger ones");
  for (const std::string& name : names) {
    RETURN_IF_ERROR(joined.AddToRead(path / name));
    joined.files_.push_back({name, joined.parts_.back().end - joined.parts_.back().begin});
  }
  return joined;
}

Result<JoinedFiles> JoinedFiles::Create(const fs::path& path, const std::vector<WeightsFile>& files,
                                        uint64_t size_bytes) {
  JoinedFiles joined;
  if (files.empty()) {
    RETURN_IF_ERROR(joined.AddToWrite(path, size_bytes));
    return joined;
  }
  if (!CanBeJoined(files, size_bytes))
    return Fail(ErrorCode::kCorrupt, "files with invalid names or sizes");
  std::error_code error;
  if (!fs::is_directory(path, error)) fs::remove(path, error);
  fs::create_directory(path, error);
  if (error) return PartError("make folder", path, error.value());
  ASSIGN_OR_RETURN(const auto there, SortedNamesIn(path));
  for (const std::string& name : there)
    if (!std::ranges::binary_search(files, name, {}, &WeightsFile::name))
      fs::remove_all(path / name, error);
  for (const WeightsFile& file : files)
    RETURN_IF_ERROR(joined.AddToWrite(path / file.name, file.size_bytes));
  joined.files_ = files;
  return joined;
}

Status JoinedFiles::AddToRead(const fs::path& path) {
  UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat status;
  if (!fd.valid() || ::fstat(fd.get(), &status) != 0) return PartError("open", path, errno);
  const uint64_t begin = size_bytes(), bytes = static_cast<uint64_t>(status.st_size);
  auto mapped = MapToRead(fd.get(), bytes);
  parts_.push_back({path, std::move(fd), begin, begin + bytes, std::move(mapped)});
  return {};
}

Status JoinedFiles::AddToWrite(const fs::path& path, uint64_t bytes) {
  std::error_code ignored;
  if (!fs::is_regular_file(path, ignored) || fs::hard_link_count(path, ignored) != 1)
    fs::remove_all(path, ignored);
  UniqueFd fd(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
  if (!fd.valid() || ::ftruncate(fd.get(), static_cast<off_t>(bytes)) != 0)
    return PartError("create", path, errno);
  const uint64_t begin = size_bytes();
  parts_.push_back({path, std::move(fd), begin, begin + bytes});
  return {};
}

template <typename Call, typename Byte>
Status JoinedFiles::Transfer(const char* verb, Call call, uint64_t offset, Byte* data,
                             uint64_t bytes) const {
  for (uint64_t done = 0; done < bytes;) {
    const uint64_t at = offset + done;
    const Part& part = *std::ranges::upper_bound(parts_, at, {}, &Part::end);
    const ssize_t n = call(part.fd.get(), data + done, std::min(bytes - done, part.end - at),
                           static_cast<off_t>(at - part.begin));
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return PartError(verb, part.path, n < 0 ? errno : ENODATA);
    done += static_cast<uint64_t>(n);
  }
  return {};
}

Result<std::string> JoinedFiles::Read(uint64_t offset, uint64_t bytes) const {
  std::string read(std::min(bytes, size_bytes() - std::min(offset, size_bytes())), '\0');
  RETURN_IF_ERROR(Transfer("read", ::pread, offset, read.data(), read.size()));
  return read;
}

Result<SharedBytes> JoinedFiles::Share(uint64_t offset, uint64_t bytes) const {
  const auto part = std::ranges::upper_bound(parts_, offset, {}, &Part::end);
  if (part != parts_.end() && part->mapped && bytes <= part->end - offset &&
      BringIn(part->mapped.get(), offset - part->begin, bytes))
    return SharedBytes{{part->mapped.get() + (offset - part->begin), bytes}, part->mapped};
  return Read(offset, bytes).map(SharedBytes::Of);
}

void JoinedFiles::TakeBack() const {
  for (const Part& part : parts_)
    if (part.mapped.use_count() > 1)  // in one step, so that who reads them meanwhile finds pages
      CHECK(::mmap(part.mapped.get(), part.end - part.begin, PROT_READ,
                   MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) != MAP_FAILED,
            "a mapping can be replaced by one of its size");
}

Status JoinedFiles::Write(uint64_t offset, std::string_view bytes) const {
  CHECK(offset <= size_bytes() && bytes.size() <= size_bytes() - offset, "within the files");
  return Transfer("write", ::pwrite, offset, bytes.data(), bytes.size());
}

}  // namespace warpsmith
