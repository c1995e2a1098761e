// Two accesses to one byte do not race if both are atomic or volatile, or if the write stores the
// value that the byte already has. The checker runs a few blocks before a verification's first
// launch of a kernel. It therefore misses a race that occurs only in inner blocks of the grid, on
// an input pattern, in a later run or after a kernel's fourth launch in a plan. It also gives up on
// a launch whose checked blocks take over 2 s.
#include "devices/host/race_checker.h"

#include <chrono>
#include <utility>

#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

constexpr Duration kRacecheckLimit = std::chrono::seconds(2);
constexpr int kChecksPerKernel = 4;

}  // namespace

Result<RaceChecker> RaceChecker::Start(std::string_view executable, const HostProgram& program) {
  host::Program header = program.header;
  header.workers = 1;
  ASSIGN_OR_RETURN(auto process, CandidateProcess::Start(executable, header, program.image));
  return RaceChecker(std::move(process));
}

void RaceChecker::Bind(const host::Command& command, std::span<const int> fds) {
  if (process_ == nullptr) return;
  const auto answer = process_->Obey(command, fds, kRacecheckLimit);
  if (!answer || answer->ok == 0) process_.reset();
}

std::optional<CandidateDeath> RaceChecker::Check(host::Command command, const ResolvedLaunch& step,
                                                 ProgressWatch* watch) {
  if (process_ == nullptr) return std::nullopt;
  // Other steps run too, because they may fill device variables.
  if (IsKernelLaunch(step) && ++checks_by_kernel_[step.kernel] > kChecksPerKernel)
    return std::nullopt;
  // Thread 0 often publishes a result that makes the others return early, so it runs last.
  command.reversed = 1;
  // The check omits most blocks, so it never passes a grid-wide barrier.
  const Duration stall_limit = watch != nullptr ? watch->limit() / 4 : Duration::zero();
  if (process_->Obey(command, {}, kRacecheckLimit, watch, stall_limit)) return std::nullopt;
  const CandidateDeath death = std::exchange(process_, nullptr)->Death();
  return death.fault.kind == host::FaultKind::kSharedRace ? std::optional(death) : std::nullopt;
}

}  // namespace warpsmith
