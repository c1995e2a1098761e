#include "evaluator/shell/model_recorder.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <cerrno>
#include <chrono>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "common/base/parse.h"
#include "common/model/candidates/candidate.h"
#include "common/model/candidates/file_sections.h"
#include "common/runtime/files.h"
#include "common/suite/compiler_options.h"
#include "common/wire/json.h"
#include "evaluator/recorder/core/problem_binding.h"
#include "evaluator/shell/recorder_output.h"

namespace warpsmith {
namespace {

// This bounds what is not the solution's: entering the sandbox, building the problem, and exiting.
constexpr std::chrono::seconds kModelSetUpLimit{60};
constexpr size_t kMaxModelErrorBytes = 8192;
constexpr size_t kMaxSourcesReplyValues = 8192;

Outcome ModelRecorderFailure(const std::string& why) {
  return Infrastructure{InfrastructureKind::kInternal, "the recorder of a ModelNew failed: " + why};
}

// A failure shows on the status socket.
void SendModelRequest(int socket, std::string_view line) {
  const timeval limit{.tv_sec = kModelSetUpLimit.count(), .tv_usec = 0};
  ::setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  while (!line.empty()) {
    const ssize_t sent = ::send(socket, line.data(), line.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) return;
    if (sent > 0) line.remove_prefix(static_cast<size_t>(sent));
  }
}

// Returns an outcome unless the process is about to execute the solution.
std::optional<Outcome> AwaitModelStart(const ForkedProcess& process) {
  const std::optional<std::string> packet = ReceivePacket(process.status.get(), kModelSetUpLimit);
  if (packet == "started") return std::nullopt;
  if (!packet) return ModelRecorderFailure("it did not build the task's problem within a minute");
  if (packet->empty()) return ModelRecorderFailure("the fork server ended");
  const std::string detail = packet->substr(packet->find(' ') + 1);
  if (!packet->starts_with("problem ")) return ModelRecorderFailure(detail);
  return Infrastructure{InfrastructureKind::kBadTask,
                        "the task's problem cannot be built: " + detail};
}

Outcome ModelProcessDeath(const ForkedProcess& process) {
  constexpr std::string_view kPrefix = "exit ";
  ::shutdown(process.status.get(), SHUT_WR);
  const std::string packet = ReceivePacket(process.status.get(), kModelSetUpLimit).value_or("");
  const auto code =
      packet.starts_with(kPrefix) ? ParseWhole<int>(packet.substr(kPrefix.size())) : std::nullopt;
  if (!code) return ModelRecorderFailure("the fork server ended");
  return RecorderDeath(*code < 0 ? ExitReport{.status = -1, .signal = -*code}
                                 : ExitReport{.status = *code});
}

// Returns the extensions' joined sources, or the error that executing the solution has raised.
// Throws if the untrusted line is no such reply, before it can build a large tree.
std::variant<std::string, Outcome> ReadSourcesReply(std::string_view line) {
  size_t values = 0;
  const Json reply = Json::parse(line, [&](int, Json::parse_event_t, Json&) {
    if (++values > kMaxSourcesReplyValues) throw std::length_error("too many values");
    return true;
  });
  if (const std::string error = reply.value("error", ""); !error.empty()) {
    if (error.size() > kMaxModelErrorBytes) throw std::length_error("too long an error");
    return CompileError{error};
  }
  std::string joined;
  for (const auto& [path, text] : reply.at("sources").items())
    joined += JoinedFile(path, WithoutFileMarkers(text.get<std::string>()) + "\n");
  const auto options = reply.at("options").get<std::string>();
  return options.empty() ? joined : fmt::format("{}{} {}\n", joined, kOptionsMarker, options);
}

}  // namespace

class ModelRecorders::ModelRecorder : public Recorder {
 public:
  ModelRecorder(ModelRecorders& owner, SharedTask task, std::string solution,
                std::shared_ptr<const CompiledCandidate> compiled)
      : owner_(owner),
        task_(std::move(task)),
        solution_(std::move(solution)),
        compiled_(std::move(compiled)) {}

  RecordResult Record(const RecordRequest& request) override {
    auto line = owner_.Run(*task_, solution_, request, &compiled_->host_code);
    if (auto* outcome = std::get_if<Outcome>(&line)) return std::move(*outcome);
    return RecordingFromLine(std::get<std::string>(line));
  }

 private:
  ModelRecorders& owner_;
  const SharedTask task_;
  const std::string solution_;
  const std::shared_ptr<const CompiledCandidate> compiled_;
};

std::variant<std::string, Outcome> ModelRecorders::ExtensionSources(
    const Task& task, const std::string& solution, const RecordRequest& first_case) {
  auto reply = Run(task, solution, first_case, nullptr);
  const auto* line = std::get_if<std::string>(&reply);
  if (line == nullptr) return reply;
  try {
    return ReadSourcesReply(*line);
  } catch (const std::exception&) {
    return Rejected{"the solution corrupted the recorder's reply", RejectionKind::kCheat};
  }
}

std::unique_ptr<Recorder> ModelRecorders::Open(SharedTask task, std::string solution,
                                               std::shared_ptr<const CompiledCandidate> compiled) {
  return std::make_unique<ModelRecorder>(*this, std::move(task), std::move(solution),
                                         std::move(compiled));
}

std::variant<std::string, Outcome> ModelRecorders::Run(const Task& task,
                                                       const std::string& solution,
                                                       const RecordRequest& request,
                                                       const std::string* library) {
  const bool function = FormOf(solution) == CandidateForm::kPythonFunction;
  if (!task.problem && !function) return Rejected{kModelNeedsProblem};
  const Result<TempDirectory> folder = TempDirectory::Make("warpsmith-model");
  if (!folder) return Infrastructure{InfrastructureKind::kDisk, folder.error().message};
  if (library != nullptr) {
    const Status written =
        WriteFileAtomically(folder->path() / "extensions.so", *library, Sync::kNo);
    if (!written) return Infrastructure{InfrastructureKind::kDisk, written.error().message};
  }
  const Result<ForkedProcess> process = server_.Fork(folder->path(), UsesTriton(solution));
  if (!process) return ModelRecorderFailure(process.error().message);

  const PythonProgram program = PythonProgramOf(solution);
  Json message = {{"main_file", program.main_file},
                  {"files", program.files},
                  {"request", ToJson(request)},
                  {"compiled", library != nullptr}};
  if (!function) {
    message["problem"] = task.problem->source;
    message["binding"] = BindingWithProtocol(task);
  }
  SendModelRequest(process->data.get(), AsciiJsonLine(message) + "\n");
  if (auto failure = AwaitModelStart(*process)) return std::move(*failure);
  auto line = ReadRecorderLine(process->data.get(), limit_);
  if (const auto* text = std::get_if<std::string>(&line); text != nullptr && text->empty())
    return ModelProcessDeath(*process);
  return line;
}

}  // namespace warpsmith
