#include "evaluator/runner/direct_runner.h"

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <sstream>
#include <utility>

#include "common/model/candidates/candidate.h"
#include "common/model/outcomes/outcome.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr int kRoundTripSamples = 25;
constexpr double kShortestDirectRunUs = 1;

// A solution can forge its answer, so no word gives an outcome that training would mask.
Outcome OutcomeOfAnswer(std::string_view word, const std::string& text) {
  if (word == "compile_error") return CompileError{text};
  if (word == "resource_error") return ResourceError{text};
  if (word == "device_fault") return DeviceFault{text};
  if (word == "wrong_shape") return WrongShape(text);
  if (word == "build_tools") return Rejected{text, RejectionKind::kUnsupported, Cause::kBuildTools};
  if (word == "no_such_config")
    return Rejected{text, RejectionKind::kUnsupported, Cause::kNoSuchConfig};
  if (const auto kind = ParseWord<RejectionKind>(word)) return Rejected{text, *kind};
  return LaunchError{text};
}

}  // namespace

Status DirectRunner::StartProcess() {
  process_.reset();
  ASSIGN_OR_RETURN(process_, DirectProcess::Start(kind_, index_));
  // A busy machine only lengthens a sample, and too long an estimate would favor the solution.
  round_trip_us_ = INFINITY;
  for (int sample = 0; sample < kRoundTripSamples; ++sample) {
    RETURN_IF_ERROR(device_.flush());
    ASSIGN_OR_RETURN(const DirectProcess::Answer answer, process_->Ask("idle"));
    round_trip_us_ = std::min(round_trip_us_, answer.us);
  }
  return {};
}

std::variant<DirectProcess::Answer, Failed> DirectRunner::Ask(const std::string& command,
                                                              std::span<const int> fds) {
  if (!process_) return Failed{Infrastructure{InfrastructureKind::kInternal, "nothing is loaded"}};
  Result<DirectProcess::Answer> answer = process_->Ask(command, fds);
  if (!answer) {
    Failed failed{DeviceFault{answer.error().message}, process_->TakeOutput()};
    process_.reset();
    return failed;
  }
  const std::string word = answer->text.substr(0, answer->text.find(' '));
  answer->text.erase(0, word.size() + 1);
  if (word == "ok") return std::move(*answer);
  return Failed{OutcomeOfAnswer(word, answer->text), process_->TakeOutput()};
}

RunnerDevice::Reply DirectRunner::Load(const LoadModule& module) {
  sets_.clear();
  if (!module.direct && !process_) return Done{};
  const std::string command = "load " + module.plan.direct_case;
  if (module.direct && (!process_ || program_ != *module.direct)) {
    program_ = *module.direct;
    const Status started = StartProcess().and_then([&] {
      const PythonProgram solution = PythonProgramOf(program_.solution);
      Json json = ToJson(program_);
      json.update({{"main_file", solution.main_file}, {"files", solution.files}});
      return WriteFileAtomically(process_->folder() / "program.json", AsciiJsonLine(json),
                                 Sync::kNo);
    });
    if (!started) {
      process_.reset();
      return Failed{Infrastructure{InfrastructureKind::kInternal, started.error().message}};
    }
  }
  inputs_ = static_cast<size_t>(
      std::ranges::count(module.plan.buffers, BufferRole::kInput, &BufferSpec::role));
  auto answer = Ask("precision " + std::string(ToString(module.plan.precision)));
  if (!std::holds_alternative<Failed>(answer)) answer = Ask(command);
  if (auto* failed = std::get_if<Failed>(&answer)) return std::move(*failed);
  return Done{.output = process_->TakeOutput()};
}

RunnerDevice::Reply DirectRunner::Bind(const BindBuffers& buffers, std::span<const int> fds) {
  const std::vector<UniqueFd> owned(fds.begin(), fds.end());
  Result<LibraryView> view;
  if (kind_ == DeviceKind::kHost) view = LibraryView::Map(buffers, fds);
  if (!view) return Failed{Infrastructure{InfrastructureKind::kOutOfMemory, view.error().message}};
  sets_[buffers.set] = {std::move(*view), buffers.buffers};
  auto answer = Ask("bind " + JsonLine(ToJson(buffers)), fds);
  if (auto* failed = std::get_if<Failed>(&answer)) return std::move(*failed);
  return Done{.output = process_->TakeOutput()};
}

bool DirectRunner::CollectResults(const std::string& addresses, const BoundSet& set) const {
  std::istringstream numbers(addresses);
  for (size_t i = inputs_; i < set.view.data().size(); ++i) {
    uint64_t address = 0;
    if (!(numbers >> address)) return false;
    const std::span output(static_cast<char*>(set.view.data()[i]), set.handles[i].size);
    if (address != 0 && !process_->Read(address, output)) return false;
  }
  return true;
}

RunnerDevice::Reply DirectRunner::Run(const RunPlan& run) {
  Done done;
  int clock_samples = 0;
  const TimePoint began = std::chrono::steady_clock::now();
  for (const uint32_t number : run.sets) {
    const auto set = sets_.find(number);
    const Status flushed = run.timed ? device_.flush() : Status();
    if (set == sets_.end() || !flushed)
      return Failed{Infrastructure{InfrastructureKind::kInternal,
                                   flushed ? "the set is not bound" : flushed.error().message}};
    std::string command = "run " + std::to_string(number);
    // Triton's interpreter gives up before the supervisor kills the runner.
    if (kind_ == DeviceKind::kHost && run.limit > Duration::zero()) {
      const Duration left = began + (run.limit * 4 / 5) - std::chrono::steady_clock::now();
      command += " " + std::to_string(std::chrono::ceil<std::chrono::milliseconds>(left).count());
    }
    auto asked = Ask(command);
    if (auto* failed = std::get_if<Failed>(&asked)) return std::move(*failed);
    const auto& [addresses, us] = std::get<DirectProcess::Answer>(asked);
    done.output += process_->TakeOutput();
    if (!CollectResults(addresses, set->second))
      return Failed{DeviceFault{"the memory of a result cannot be read"}, done.output};
    if (!run.timed) continue;
    done.run_us.push_back(std::max(us - round_trip_us_, kShortestDirectRunUs));
    // A sample during the call would take time slices from it. Throttling outlasts the call.
    const Result<double> mhz = device_.read_clock ? device_.read_clock() : 0.0;
    if (!mhz) return Failed{Infrastructure{InfrastructureKind::kInternal, mhz.error().message}};
    if (*mhz > 0) done.sm_clock_mhz += (*mhz - done.sm_clock_mhz) / ++clock_samples;
  }
  return done;
}

}  // namespace warpsmith
