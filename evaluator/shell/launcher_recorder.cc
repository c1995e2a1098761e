#include "evaluator/shell/launcher_recorder.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <string>
#include <string_view>

#include "common/base/descriptors.h"
#include "common/base/unique_fd.h"
#include "common/runtime/memory_file.h"
#include "common/runtime/subprocess.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/sandbox/recorder_start.h"
#include "evaluator/shell/recorder_output.h"

namespace warpsmith {
namespace {

constexpr Duration kRecorderExitLimit = std::chrono::seconds(2);

// Returns a sealed file in memory that holds `bytes`, positioned at its start.
Result<UniqueFd> SealedMemoryFile(const char* name, std::string_view bytes, unsigned flags) {
  ASSIGN_OR_RETURN(UniqueFd file,
                   MakeMemoryFile(name, flags | MFD_CLOEXEC | MFD_ALLOW_SEALING, bytes.size()));
  RETURN_IF_ERROR(WriteMemoryFile(file.get(), bytes, 0));
  if (fcntl(file.get(), F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK) != 0)
    return Fail(ErrorCode::kExhausted, std::string("fcntl: ") + std::strerror(errno));
  return file;
}

// An error means that the candidate's code never ran.
Result<RecordResult> RunLauncher(const LauncherRecorder::Options& options,
                                 std::string_view host_code, const RecordRequest& request) {
  ASSIGN_OR_RETURN(const UniqueFd program,
                   SealedMemoryFile("launcher", host_code, kExecutableMemory));
  ASSIGN_OR_RETURN(const UniqueFd question, SealedMemoryFile("request", RequestLine(request), 0));
  ASSIGN_OR_RETURN(auto answer, MakePipe());
  ASSIGN_OR_RETURN(auto failure, MakePipe(O_NONBLOCK));
  const auto cpu = std::chrono::ceil<std::chrono::seconds>(options.limit / 2);
  const SubprocessOptions start{.argv = {options.program.string(), std::to_string(cpu.count())},
                                .fds = {{kRecorderRequestFd, question.get()},
                                        {kRecorderAnswerFd, answer.second.get()},
                                        {kRecorderProgramFd, program.get()},
                                        {kRecorderFailureFd, failure.second.get()}},
                                .stdout_path = "/dev/null",
                                .stderr_path = "/dev/null",
                                .cores = options.cores};
  ASSIGN_OR_RETURN(Subprocess child, Subprocess::Start(start));
  answer.second.Reset();
  failure.second.Reset();

  auto line = ReadRecorderLine(answer.first.get(), options.limit);
  if (auto* outcome = std::get_if<Outcome>(&line)) return RecordResult(std::move(*outcome));
  if (!std::get<std::string>(line).empty()) return RecordingFromLine(std::get<std::string>(line));

  const ExitReport exit = child.Wait(kRecorderExitLimit).value_or(ExitReport{.signal = SIGKILL});
  std::array<char, 1024> reason{};
  const ssize_t got = read(failure.first.get(), reason.data(), reason.size());
  if (got > 0)
    return Fail(ErrorCode::kUnavailable, std::string(reason.data(), static_cast<size_t>(got)));
  return RecordResult(RecorderDeath(exit));
}

}  // namespace

RecordResult LauncherRecorder::Record(const RecordRequest& request) {
  auto result = RunLauncher(options_, compiled_->host_code, request);
  if (result) return std::move(*result);
  return Infrastructure{InfrastructureKind::kInternal,
                        "the recorder of a launcher did not start: " + result.error().message};
}

}  // namespace warpsmith
