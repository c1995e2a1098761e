#include "coordinator/shell/store_identity.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <chrono>
#include <limits>

#include "common/base/parse.h"
#include "common/base/random.h"
#include "common/objects/cluster_names.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

// Its times are not asked for: once somebody has seen them, Linux (6.13 on) gives the next write a
// finer one, and each commit of the store would write to the file system's journal as well.
std::optional<std::pair<dev_t, ino_t>> FileAt(const std::filesystem::path& path) {
  struct statx status {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_INO, &status) != 0) return std::nullopt;
  return std::pair<dev_t, ino_t>{makedev(status.stx_dev_major, status.stx_dev_minor),
                                 status.stx_ino};
}

std::filesystem::path PathIn(const std::filesystem::path& directory) {
  return directory / "store.identity";
}

}  // namespace

Result<std::optional<StoreIdentity>> ReadStoreIdentity(const std::filesystem::path& directory) {
  constexpr const char* kRemedy = "remove it if the coordinator's store is the right one";
  const auto words = ReadIdentityWords(PathIn(directory), kRemedy);
  if (!words && words.error().code == ErrorCode::kNotFound) return std::nullopt;
  if (!words) return tl::unexpected(words.error());
  std::vector<uint64_t> numbers;
  for (size_t i = 1; i < words->size(); ++i)
    if (const auto number = ParseWhole<uint64_t>((*words)[i])) numbers.push_back(*number);
  if (numbers.empty() || numbers.size() + 1 != words->size())
    return Fail(ErrorCode::kCorrupt, PathIn(directory).string() + " is damaged: " + kRemedy);
  numbers.resize(4);  // Earlier releases wrote only the epoch.
  return StoreIdentity{
      words->front(), numbers[0], {.run = numbers[1], .job = numbers[2], .learner = numbers[3]}};
}

Status WriteStoreIdentity(const std::filesystem::path& directory, const StoreIdentity& identity) {
  return WriteFileAtomically(
      PathIn(directory),
      fmt::format("{} {} {} {} {}\n", identity.cluster, identity.epoch, identity.highest.run,
                  identity.highest.job, identity.highest.learner));
}

Result<StoreMeta> ReadStoreMeta(Database& database) {
  StoreMeta meta;
  RETURN_IF_ERROR(database.Each("SELECT key, value FROM meta", [&](const Row& row) {
    if (row.Text(0) == "epoch") meta.identity.epoch = row.Id(1);
    if (row.Text(0) == "cluster") meta.identity.cluster = row.Text(1);
    // PostgreSQL's values are integers, so the name is in the key there.
    if (row.Text(0).starts_with(kClusterKeyPrefix))
      meta.identity.cluster = row.Text(0).substr(kClusterKeyPrefix.size());
    if (row.Text(0) == "lost_epoch") meta.lost.epoch = row.Id(1);
    if (row.Text(0) == "lost_learner") meta.lost.learner = row.Id(1);
    if (row.Text(0) == "backup") meta.backup = true;
  }));
  return meta;
}

std::string NewClusterName() { return fmt::format("{:012x}", SecretSeed() & 0xffffffffffff); }

uint64_t EpochBeforeTheFirst() {
  using std::chrono::minutes;
  constexpr auto k2026 = std::chrono::sys_days(std::chrono::year(2026) / 1 / 1);
  const auto since = std::chrono::floor<minutes>(std::chrono::system_clock::now() - k2026);
  return static_cast<uint64_t>(std::max<int64_t>(since.count(), 0));
}

FilesInPlace::FilesInPlace(const std::filesystem::path& store) {
  for (const char* part : {"", "-wal"}) {
    std::filesystem::path path = store.string() + part;
    if (const auto file = FileAt(path)) known_.push_back({std::move(path), *file});
  }
  std::error_code none;
  const uint64_t bytes = std::filesystem::file_size(store, none);
  if (!none) least_bytes_ = bytes;
}

Status FilesInPlace::Check() {
  for (const Known& known : known_)
    if (FileAt(known.path) != known.file)
      return Fail(ErrorCode::kUnavailable,
                  known.path.string() +
                      " was removed or replaced while the coordinator uses it: put it "
                      "back, or stop the coordinator and restore a backup; until then "
                      "nothing is accepted");
  if (known_.empty()) return {};
  std::error_code none;
  const std::filesystem::path& store = known_.front().path;
  const uint64_t bytes = std::filesystem::file_size(store, none);
  if (none) return {};  // gone just now: the next look says so
  if (bytes < least_bytes_) {
    least_bytes_ = std::numeric_limits<uint64_t>::max();
    return Fail(ErrorCode::kUnavailable,
                store.string() +
                    " was truncated while the coordinator uses it: stop the coordinator and "
                    "restore a backup; until then nothing is accepted");
  }
  least_bytes_ = bytes;
  return {};
}

}  // namespace warpsmith
