#include "gateway/shell/problem_imports.h"

#include "common/lowering/problem_import.h"
#include "common/runtime/log.h"
#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxQueuedImports = 256;
constexpr size_t kCachedImportBytes = size_t{128} << 20;
constexpr size_t kImportEntryBytes = 4096;  // This floor bounds the number of cached errors.

}  // namespace

ProblemImports::ProblemImports(int processes) {
  for (int i = 0; i < processes; ++i)
    threads_.emplace_back([this](const std::stop_token& stop) { Work(stop); });
}

std::optional<Result<std::string>> ProblemImports::Poll(const ProblemToImport& problem) {
  if (problem.source.size() > kMaxProblemBytes)
    return Fail(ErrorCode::kInvalidInput, "it is larger than 256 KiB");
  const std::string key = Sha256Hex(problem.source) + SettingsKey(problem.settings);
  const std::scoped_lock lock(mutex_);
  if (const auto found = known_.find(key); found != known_.end()) {
    auto result = found->second;
    // Only the problem's own errors are kept, because the others may pass.
    if (result && !*result && result->error().code != ErrorCode::kInvalidInput) known_.erase(found);
    return result;
  }
  if (queue_.size() >= kMaxQueuedImports)
    return Fail(ErrorCode::kExhausted, "too many problems wait for their import; retry later");
  known_[key] = std::nullopt;
  queue_.emplace_back(key, problem);
  queued_.notify_one();
  return std::nullopt;
}

void ProblemImports::Work(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (queued_.wait(lock, stop, [&] { return !queue_.empty(); }) && !stop.stop_requested()) {
    const auto [key, problem] = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    Result<std::string> suite = ImportUntrustedProblem(problem.source, problem.settings, stop);
    if (!suite && suite.error().code != ErrorCode::kInvalidInput)
      LogWarn("import_failed", {{"why", suite.error().message}});
    lock.lock();
    ended_.emplace_back(key, kImportEntryBytes + (suite ? suite->size() : 0));
    bytes_ += ended_.back().second;
    known_[key] = std::move(suite);
    for (; bytes_ > kCachedImportBytes; ended_.pop_front()) {
      bytes_ -= ended_.front().second;
      known_.erase(ended_.front().first);
    }
  }
}

}  // namespace warpsmith
