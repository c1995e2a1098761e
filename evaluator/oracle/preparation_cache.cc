// A task's lint, the bounds of each case and each input pattern are separate parts, which lie in
// the cache's folder `prepared`. A key covers the task, the oracle's build, and the device's model,
// memory and driver. Oracles that meet a new task together divide its patterns among themselves. A
// part that runs out of memory is not stored, and is tried again after ten minutes.
//
// The bounds include the reference's rough time, from which timeouts follow. A task that was
// prepared on busy cores therefore keeps longer timeouts until the folder is deleted.
#include "evaluator/oracle/preparation_cache.h"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <chrono>
#include <thread>
#include <utility>

#include "common/base/unique_fd.h"
#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "common/runtime/sha256.h"
#include "evaluator/oracle/prepared_part_codec.h"
#include "evaluator/oracle/work_counts.h"

namespace warpsmith {
namespace {

constexpr uint64_t kPreparedBytes = uint64_t{1} << 30;
// The supervisor replaces an oracle that is silent for 180 s. A stopped process keeps its lock.
constexpr auto kLongestPartWait = std::chrono::seconds(120);
constexpr auto kPartLockPoll = std::chrono::milliseconds(2);
// Keys with the same first digits share a lock file, which bounds the number of files.
constexpr size_t kLockDigits = 3;

// The lock ends with its descriptor, and so with a process that dies.
class PartLock {
 public:
  PartLock(const std::filesystem::path& folder, const std::string& key)
      : file_(::open((folder / key.substr(0, kLockDigits)).c_str(), O_RDWR | O_CREAT | O_CLOEXEC,
                     0644)) {}

  // Returns false only while another process holds the lock.
  [[nodiscard]] bool Take() const {
    return !file_.valid() || ::flock(file_.get(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
  }

 private:
  UniqueFd file_;
};

}  // namespace

PreparationCache::PreparationCache(const PreparationOptions& options, OracleDevice& device,
                                   std::function<void()> make_room,
                                   std::function<void()> keep_alive)
    : locks_(options.folder / "locks"),
      device_(&device),
      make_room_(std::move(make_room)),
      keep_alive_(std::move(keep_alive)) {
  if (options.folder.empty() || !MakeDirectories(locks_)) return;
  files_ = std::make_unique<FileCache>(options.folder, kPreparedBytes);
  const DeviceFacts& facts = device.facts();
  for (const std::string& part :
       {options.program, facts.name, facts.architecture, std::to_string(facts.sm_count),
        std::to_string(facts.memory_bytes), facts.driver, facts.toolkit})
    identity_ += part + "\n";
}

std::string PreparationCache::KeyOf(const std::string& name) const {
  return Sha256Hex(identity_ + name);
}

std::optional<PreparedPart> PreparationCache::Find(const std::string& key) {
  const std::optional<std::string> bytes = files_->Find(key);
  if (!bytes) return std::nullopt;
  Result<PreparedPart> part = DecodePreparedPart(*bytes, device_->facts());
  if (!part) return std::nullopt;
  return std::make_optional(std::move(*part));
}

Result<PreparedPart> PreparationCache::MeasureNow(const Measure& measure) {
  make_room_();
  ++Work().preparations;
  Result<PreparedPart> part = measure();
  keep_alive_();
  // After a device fault every reference fails, which would look like one that is not well behaved.
  if (part) RETURN_IF_ERROR(device_->Synchronize());
  return part;
}

Result<PreparedPart> PreparationCache::Get(const std::string& name, const Measure& measure) {
  if (!files_) return MeasureNow(measure);
  const std::string key = KeyOf(name);
  if (auto found = Find(key)) return std::move(*found);
  const PartLock lock(locks_, key);
  if (!lock.Take()) {
    const auto deadline = std::chrono::steady_clock::now() + kLongestPartWait;
    while (!lock.Take() && std::chrono::steady_clock::now() < deadline)
      std::this_thread::sleep_for(kPartLockPoll);
    keep_alive_();
  }
  if (auto found = Find(key)) return std::move(*found);
  ASSIGN_OR_RETURN(PreparedPart part, MeasureNow(measure));
  const Status stored = EncodePreparedPart(part).and_then(
      [&](const std::string& bytes) { return files_->Add(key, bytes); });
  if (!stored) LogWarn("preparation_not_stored", {{"why", stored.error().message}});
  return part;
}

bool PreparationCache::IsBusy(const std::string& name) const {
  return files_ && !PartLock(locks_, KeyOf(name)).Take();
}

}  // namespace warpsmith
