// The host device's RunnerDevice: each loaded module is a process of its own, so that "fresh" is
// exec and a fault is a death with a report. Time is what this side reads from the kernel's clocks
// (lane_clock.h), less the measured cost of handing over.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "devices/device/library.h"
#include "devices/device/runner_device.h"
#include "devices/host/cache_flush.h"
#include "devices/host/candidate_process.h"
#include "devices/host/lane_clock.h"
#include "devices/host/library_view.h"
#include "devices/host/race_checker.h"
#include "devices/host/triton_launches.h"

namespace warpsmith {

struct HostRunnerOptions {
  int workers = 0;  // threads of a candidate; 0: the cores of this process's affinity
  // A run that takes longer is killed: Failed with Timeout. The supervisor's own limit is shorter
  // as a rule.
  Duration run_limit = std::chrono::seconds(60);
  std::shared_ptr<Library> library = nullptr;  // for plans with steps of its
};

class HostRunnerDevice : public RunnerDevice {
 public:
  explicit HostRunnerDevice(HostRunnerOptions options = {});

  Reply Load(const LoadModule& module) override;
  Reply Bind(const BindBuffers& buffers, std::span<const int> fds) override;
  // Untimed runs alternate between the two orders of threads, so that a missing barrier cannot pass
  // by luck.
  Reply Run(const RunPlan& run) override;
  // Runs the plan once. The loaded module must be a CompiledCandidate::counting_binary.
  Profiled Profile(const ProfilePlan& plan) override;

 private:
  // Nothing: done. Else what to reply.
  std::optional<Failed> Command(const host::Command& command, std::span<const int> fds);
  // Runs the plan once on a set and returns microseconds. The candidate's process does all steps
  // but the library's and Triton's, which the runner does in between.
  std::variant<double, Failed> RunOnce(host::Command command, StepRange range);
  // Runs the command's steps one by one, each after its race check.
  std::optional<Failed> RunChecked(host::Command command);
  std::optional<Failed> RunOwnStep(size_t index, const host::Command& command);
  std::string TakeTritonOutput();
  void MeasureHandOver(bool cold);
  // On `clock_`. What a candidate goes on doing after it has answered is a part of its next run.
  double RunStart() const;

  HostRunnerOptions options_;
  CacheFlusher flusher_;
  std::unique_ptr<CandidateProcess> process_;
  std::optional<RaceChecker> race_checker_;  // It lives until a module's first run has ended.
  std::optional<LaneClock> clock_;           // of process_
  std::optional<LaneClock> work_;            // the CPU time of all its threads
  double charged_us_ = 0;                    // on `clock_`, when the last command was done
  double worked_us_ = 0;                     // on `work_`, then
  ResolvedPlan plan_;
  std::vector<KernelInfo> kernels_;
  LaunchWork counted_;  // The last command did this work.
  double hand_over_us_ = 0;
  bool has_cold_hand_over_ = false;
  uint64_t untimed_runs_ = 0, setup_runs_ = 0;
  ProgressWatch* watch_ = nullptr;  // It is set during a verification's runs.
  struct BoundSet {
    LibraryView view;  // It is empty if the runner does no step itself.
    std::vector<ttir::Buffer> buffers;
  };
  std::map<uint32_t, BoundSet> bound_;
  TritonLaunches triton_;
  std::string triton_output_;  // It keeps what was taken, so that its limit applies per module.
  size_t triton_output_taken_ = 0;
  bool has_run_ = false;  // from then on, what its process says is the candidate's word
};

}  // namespace warpsmith
