#include "tools/warpsmith/cluster/embedded_server.h"

#include "common/runtime/python_command.h"
#include "common/serving/http_call.h"
#include "tools/warpsmith/cluster/kept.h"

namespace warpsmith {

SubprocessOptions EmbeddedServerCommand(const ModelServer& model, const Replica& replica) {
  SubprocessOptions command = EngineCommand(
      "serve", {"--model", model.training.base, "--name",
                model.model.empty() ? model.name : model.model, "--socket", replica.server.socket,
                "--dtype", model.training.dtype, "--device", replica.device});
  if (const int threads = model.training.server_threads; threads > 0)
    command.argv.insert(command.argv.end(), {"--threads", std::to_string(threads)});
  return command;
}

Result<Subprocess> StartEmbeddedServer(const ModelServer& model, const Replica& replica,
                                       const std::filesystem::path& log) {
  SubprocessOptions options = EmbeddedServerCommand(model, replica);
  options.stdout_path = options.stderr_path = log;
  ASSIGN_OR_RETURN(Subprocess server, Subprocess::Start(options));
  const SystemClock clock;
  const TimePoint deadline = clock.Now() + model.training.step_timeout;
  while (!CallHttp(replica.server, "/health", "", model.timeout)) {
    if (const auto ended = server.Wait(std::chrono::milliseconds(100)))
      return Fail(ErrorCode::kMissing,
                  "the embedded server did not start; " + EndOfLog(log, ended->status));
    if (clock.Now() > deadline)
      return Fail(ErrorCode::kTimeout, "the embedded server did not start within step_timeout_s");
  }
  return server;
}

}  // namespace warpsmith
