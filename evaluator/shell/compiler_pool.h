// Compiler children: hostile text goes in, checked evidence comes out. Each child has a deadline a
// request, is replaced when it is killed or has served its uses, and belongs to one thread.
//
// No candidate is blamed for what the machine lacks: after a failure that could be the machine's,
// and after the first one of any kind, a candidate that is right must compile in a fresh child.
// Where it does not, the outcome is infrastructure and says what to do.
//
// A compiler that outgrows its share of memory borrows from the pool's budget. If other compilers
// hold the budget, it is killed and starts again once its whole limit is free. A verdict therefore
// does not depend on what else is being compiled.
#pragma once

#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/runtime/bounded_queue.h"
#include "common/runtime/files.h"
#include "common/runtime/subprocess.h"
#include "devices/device/cutlass_headers.h"
#include "evaluator/compiler/pytorch_headers.h"
#include "evaluator/shell/compile_cache.h"
#include "evaluator/shell/memory_budget.h"
#include "evaluator/shell/memory_watch.h"
#include "evaluator/shell/process_evaluator.h"

namespace warpsmith {

// This is the text of a ModelNew without extensions. Runners need a binary even then.
constexpr const char* kNoExtension = "// no extension\n";

class CompilerPool {
 public:
  struct Options {
    int compilers = 1;
    std::filesystem::path program;
    std::filesystem::path log_directory;
    std::filesystem::path scratch_directory;
    std::filesystem::path cache_directory;  // empty: nothing that was compiled outlives the pool
    std::vector<int> cores;                 // empty: inherited
    EvaluationLimits limits;
    int recorders = 1;  // SequenceRunner runs this many recorders at once.
    uint64_t budget_bytes = kCutlassMemoryFactor * kCompileLimitBytes;
    uint64_t share_bytes = kCompilerShareBytes;
  };

  // An error: no folder for scratch, or the compiler cannot be read.
  static Result<std::unique_ptr<CompilerPool>> Start(Options options);
  // Ends the children; what waits is done with Infrastructure(worker_lost).
  ~CompilerPool();

  // `done` is called once, on a compiler's thread. Thread-safe; blocks only when tens of thousands
  // wait.
  void Submit(CompileOrder order, std::function<void(CompileDone)> done);

  std::vector<int> ChildPids() const;

 private:
  struct Item {
    CompileOrder order;
    std::function<void(CompileDone)> done;
  };
  class Compiler;

  explicit CompilerPool(Options options);
  // Returns the headers that the order's extensions are checked against, or null if it has none.
  // The first call for a C++ standard can take a minute.
  [[nodiscard]] Result<const PyTorchHeaders*> HeadersFor(const CompileOrder& order);
  std::string KeyOf(const CompileOrder& order, const PyTorchHeaders* headers) const;
  // A timeout on the host device becomes a limit of that device if NVRTC finishes in time.
  CompileDone Serve(Compiler& compiler, const CompileOrder& order);
  [[nodiscard]] CompileDone ServeForItsDevice(Compiler& compiler, const CompileOrder& order);
  SharedCompileResult Compile(Compiler& compiler, const CompileOrder& order,
                              const PyTorchHeaders* headers = nullptr);
  // What stands in the way of a candidate that is right; nothing: the machine is sound.
  std::optional<Infrastructure> FindFault(Compiler& compiler, const CompileOrder& like);
  // Returns whether a fresh child compiles a known-good source that takes the same steps.
  [[nodiscard]] bool CompilesControl(Compiler& compiler, const CompileOrder& like,
                                     const PyTorchHeaders* headers);

  Options options_;
  std::string identity_;  // of the compiler
  TempDirectory own_scratch_;
  std::filesystem::path scratch_;
  CompileCache cache_;
  std::mutex headers_mutex_;
  std::map<int, PyTorchHeaders> headers_by_standard_;
  MemoryBudget budget_;
  MemoryWatch watch_;
  BoundedQueue<Item> queue_;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> answered_ = false;  // a child of this pool has given a valid answer
  std::atomic<bool> sound_ = false;     // something has compiled
  std::vector<std::unique_ptr<Compiler>> compilers_;
  std::vector<std::jthread> threads_;
};

}  // namespace warpsmith
