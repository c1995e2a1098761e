#include "common/objects/s3/parts.h"

#include <algorithm>
#include <mutex>
#include <thread>
#include <utility>

namespace warpsmith {
namespace {

constexpr uint64_t kUsualPartBytes = 8 << 20;
constexpr uint64_t kMaxParts = 10'000;
// AWS's command-line client uses as many. Each stream of a download holds one part in memory.
constexpr size_t kStreams = 10;

}  // namespace

std::vector<FilePart> PartsOfFile(size_t file, uint64_t size) {
  const uint64_t step = std::max(kUsualPartBytes, (size + kMaxParts - 1) / kMaxParts);
  std::vector<FilePart> parts;
  for (uint64_t offset = 0; offset < size || parts.empty(); offset += step)
    parts.push_back({file, parts.size(), offset, std::min(step, size - offset)});
  return parts;
}

Status ForEachInParallel(size_t count, const std::function<Status(size_t)>& work) {
  std::mutex mutex;
  size_t next = 0;
  Status outcome;
  const auto serve = [&] {
    std::unique_lock lock(mutex);
    while (outcome && next < count) {
      const size_t number = next++;
      lock.unlock();
      Status status = work(number);
      lock.lock();
      if (outcome) outcome = std::move(status);
    }
  };
  std::vector<std::jthread> threads;
  for (size_t i = 1; i < std::min(count, kStreams); ++i) threads.emplace_back(serve);
  serve();
  threads.clear();
  return outcome;
}

}  // namespace warpsmith
