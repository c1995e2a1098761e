// What was compiled before, by a key that the supervisor computes: in memory, and in a folder for
// the next process and for others that share it. Both are bounded by bytes, and the least recently
// used goes first. Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "common/model/outcomes/outcome.h"
#include "common/runtime/file_cache.h"
#include "evaluator/core/evaluation_steps.h"
#include "evaluator/shell/lru_cache.h"

namespace warpsmith {

class CompileCache {
 public:
  // `bytes` bounds the memory. `files`: nothing outlives the process without it.
  explicit CompileCache(size_t bytes, std::unique_ptr<FileCache> files = nullptr)
      : memory_(bytes), files_(std::move(files)) {}

  std::optional<SharedCompileResult> Find(const std::string& key);
  // Replaces what was there. An entry larger than the whole cache is not kept. The folder gets what
  // follows from the text alone: binaries, compile errors and rejections; no limit that was
  // reached, which may be this machine's doing, nor anything else.
  void Add(const std::string& key, SharedCompileResult result);
  size_t bytes() const { return memory_.bytes(); }  // in memory

 private:
  void AddToMemory(const std::string& key, SharedCompileResult result);
  void AddToFiles(const std::string& key, const SharedCompileResult& result);

  LruCache<SharedCompileResult> memory_;
  const std::unique_ptr<FileCache> files_;
  std::atomic<bool> cannot_write_ = false;  // said once
};

}  // namespace warpsmith
