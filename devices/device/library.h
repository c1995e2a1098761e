// Steps of a plan that PyTorch's routines do between the candidate's kernels
// (common/suite/library_step.h). The runner does them itself: a library of its own,
// warpsmith-library.so, brings PyTorch into those runners that were started for such plans, and
// into no others. Thread-compatible.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "schema/outcome.h"
#include "schema/plan.h"

namespace warpsmith {

class Library {
 public:
  virtual ~Library() = default;

  // This plan's steps come next. Memory kept for an earlier one is given back.
  virtual void Begin(const ResolvedPlan& plan) = 0;

  // Does the plan's steps once, and keeps no result: what a routine loads, chooses and allocates at
  // its first use is no part of a run that counts. Once is enough until the next Begin. Answers as
  // Do does.
  virtual std::optional<Outcome> MakeReady(std::span<void* const> buffers) = 0;

  // Does a launch of the plan, whose buffers lie at `buffers`, on the CPU; on a GPU it is put into
  // the legacy default stream of the current context. Nothing, or why it was not done: LaunchError
  // with PyTorch's words, ResourceError for a routine that wants more memory than the plan's temps
  // leave it of what they may take, Infrastructure where the device does not even have that.
  virtual std::optional<Outcome> Do(size_t launch, std::span<void* const> buffers) = 0;
};

// With `threads` for one routine, on a GPU where `gpu` is its index and no -1. Null: `why`. The
// name in the library is kMakeLibrary.
using MakeLibrary = Library*(int gpu, int threads, std::string& why);
inline constexpr const char* kMakeLibrary = "warpsmith_make_library";
inline constexpr const char* kLibraryFile = "warpsmith-library.so";  // beside the programs

}  // namespace warpsmith
