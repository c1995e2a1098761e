#include "common/model/messages/transferred_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>

namespace warpsmith {
namespace {

constexpr size_t kMaxTransferredFiles = 4096;
constexpr size_t kMaxTransferredNameBytes = 255;
constexpr uint64_t kMaxTransferredFileBytes = uint64_t{1} << 50;  // The sum cannot overflow.
constexpr size_t kSha256Digits = 64;

bool StaysInsideFolder(std::string_view name) {
  const std::string enclosed = fmt::format("/{}/", name);
  return std::ranges::none_of(name, [](unsigned char c) { return c < ' '; }) &&
         enclosed.find("//") == std::string::npos && enclosed.find("/./") == std::string::npos &&
         enclosed.find("/../") == std::string::npos;
}

}  // namespace

Status CheckTransferredFiles(std::span<const TransferredFile> files) {
  if (files.empty() || files.size() > kMaxTransferredFiles)
    return Fail(ErrorCode::kInvalidInput, fmt::format("a transfer has 1 to {} files, not {}",
                                                      kMaxTransferredFiles, files.size()));
  std::set<std::string> folders;
  for (const TransferredFile& file : files)
    if (file.name.size() > kMaxTransferredNameBytes || !StaysInsideFolder(file.name) ||
        file.size_bytes > kMaxTransferredFileBytes || !folders.insert(file.name + "/").second)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("a transferred file needs a unique relative name of at most {} bytes",
                              kMaxTransferredNameBytes));
  // In sorted order, a name inside a folder directly follows the folder's name.
  const auto nested = std::ranges::adjacent_find(
      folders, [](const auto& first, const auto& second) { return second.starts_with(first); });
  if (nested != folders.end())
    return Fail(ErrorCode::kInvalidInput, *nested + " is both a file and a folder");
  return {};
}

bool IsInUpload(std::string_view path, std::string_view tenant) {
  if (!path.starts_with('/') || !StaysInsideFolder(path.substr(1))) return false;
  const std::string marker = fmt::format("/{}/", kUploadsFolder);
  for (size_t at = path.find(marker); at != std::string_view::npos;
       at = path.find(marker, at + 1)) {
    const std::string_view rest = path.substr(at + marker.size());
    const std::string_view name = rest.substr(0, rest.find('/'));
    const std::string_view digest = name.substr(name.find('@') + 1);
    if (digest.size() == kSha256Digits &&
        digest.find_first_not_of("0123456789abcdef") == std::string_view::npos)
      return tenant.empty() || name.starts_with(fmt::format("{}@", tenant));
  }
  return false;
}

}  // namespace warpsmith
