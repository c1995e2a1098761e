// One runner child: the process, and the oracle's end of its socket until it is handed over.
#pragma once

#include <atomic>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "common/net/frame_socket.h"
#include "common/runtime/subprocess.h"
#include "evaluator/shell/process_evaluator.h"
#include "schema/device.h"

namespace warpsmith {

struct LaneOptions {
  DeviceKind kind = DeviceKind::kHost;
  int index = 0;  // ordinal of the device on this host
  ChildPrograms programs;
  EvaluationLimits limits;
  std::filesystem::path log_directory;
  std::vector<int> cores;  // of oracle and runners; empty: inherited
  MakeClockLock clock_lock;
  std::filesystem::path baselines;  // of compiled references, for the oracle; or empty
  bool allow_direct = false;
  uint64_t solution_bytes = 0;     // This limits a runner whose candidate can allocate host memory.
  std::filesystem::path prepared;  // The oracles of a node share their tasks' bounds in it.
  std::filesystem::path own_locks;  // See DeviceLockStem.
};

// The command line and files of a lane's child: `program --device K --index N --fd 3`. The first of
// its kind says what its sandbox is.
SubprocessOptions LaneChild(const LaneOptions& options, const std::filesystem::path& program,
                            const std::string& log, int fd, bool first);

class RunnerChild {
 public:
  // Starts one and waits until its context is up, which it tells by its first frame; the frame
  // stays unread, for the oracle. kUnavailable: it died or `stop` became true; kTimeout.
  // `--profiler`: it can read the device's counters, and is no good for anything else; `--library`:
  // it does library steps, too; `--direct`: it executes a solution directly.
  static Result<RunnerChild> Start(const LaneOptions& options, uint64_t number,
                                   const std::atomic<bool>& stop, const std::string& flag = "");

  uint64_t number() const { return number_; }
  int pid() const { return process_.pid(); }
  bool library() const { return library_; }
  bool direct() const { return direct_; }
  // The oracle's end; given away once.
  int oracle_end() const { return oracle_end_.get(); }
  void HandedOver() { oracle_end_.Reset(); }

  // Nothing: it is dead. Else it would not die within `limit`, and may hold its device.
  std::optional<Subprocess> Kill(Duration limit);

 private:
  uint64_t number_ = 0;
  bool library_ = false;
  bool direct_ = false;
  Subprocess process_;
  UniqueFd oracle_end_;
};

}  // namespace warpsmith
