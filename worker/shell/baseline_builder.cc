#include "worker/shell/baseline_builder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "common/runtime/python_command.h"
#include "common/runtime/sha256.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr Duration kBuildLimit = std::chrono::minutes(10);

tl::unexpected<Error> NoBaseline(const std::string& why) {
  return Fail(ErrorCode::kMissing, "a compiled baseline is named, but " + why);
}

std::string LastLineOf(std::string log) {
  log.erase(log.find_last_not_of(" \n") + 1);
  return log.substr(log.rfind('\n') + 1).substr(0, 400);
}

}  // namespace

void BaselineBuilder::Prepare(const Task& task, const DeviceFacts& device,
                              const std::vector<std::string>& baselines, const Done& done) {
  if (options_.folder.empty())
    return done(NoBaseline(
        "this worker has no packages of torch.compile: start it with --baseline-builders 1, or "
        "with --baselines and a folder that tools/baselines has made"));
  Request request{.task = JsonLine(ToJson(task)), .device = device, .baselines = baselines};
  request.key = fmt::format("{} {} {}", Sha256Hex(request.task), device.architecture,
                            fmt::join(baselines, " "));
  std::unique_lock lock(mutex_);
  const auto [found, fresh] = tasks_.try_emplace(request.key, std::vector<Done>());
  auto& waiting = found->second;
  if (!waiting) {
    lock.unlock();
    return done({});
  }
  waiting->push_back(done);
  if (!fresh) return;
  queue_.push_back(std::move(request));
  if (std::ssize(threads_) < std::max(options_.builders, 1))
    threads_.emplace_back([this](const std::stop_token& stop) { Work(stop); });
  queued_.notify_one();
}

void BaselineBuilder::Work(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (queued_.wait(lock, stop, [&] { return !queue_.empty(); })) {
    const Request request = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    const Status built = Build(request, stop);
    if (stop.stop_requested()) return;
    lock.lock();
    const auto waiting = std::exchange(tasks_.at(request.key), std::nullopt);
    if (!built) tasks_.erase(request.key);  // The operator may fix it before the next run.
    lock.unlock();
    for (const Done& done : waiting.value_or(std::vector<Done>())) done(built);
    lock.lock();
  }
}

Status BaselineBuilder::Build(const Request& request, const std::stop_token& stop) const {
  const DeviceFacts& device = request.device;
  const auto orders =
      RunProgram({.argv = {options_.oracle, "--task-packages", ToString(device.kind),
                           device.architecture, "/dev/stdin"}},
                 request.task, stop);
  if (!orders) return NoBaseline("its packages cannot be listed: " + orders.error().message);
  std::istringstream lines(*orders);
  for (std::string line; std::getline(lines, line);) {
    const Json order = Json::parse(line, nullptr, false);
    if (!order.is_object()) return NoBaseline("the oracle's list of packages is not JSON");
    if (std::ranges::count(request.baselines, order.value("baseline", "")) == 0) continue;
    const std::filesystem::path package = options_.folder / order.value("folder", "");
    std::error_code ignored;
    if (std::filesystem::exists(package, ignored)) continue;
    if (options_.builders == 0)
      return NoBaseline(fmt::format(
          "{} does not exist: run tools/baselines, or start the worker with --baseline-builders 1",
          package.string()));
    RETURN_IF_ERROR(MakeDirectories(package.parent_path()));
    const std::string script = ShareDirectory() / "inductor/compile.py";
    const auto made = RunProgram({.argv = {"/usr/bin/env", Python(), script, package}}, line, stop);
    // Another worker that shares the folder may have finished first.
    if (std::filesystem::exists(package, ignored)) {
      LogInfo("baseline_built", {{"package", package.string()}});
      continue;
    }
    // Without a working PyTorch no task would have the baseline, which must not pass unnoticed.
    const Status has_torch =
        RunProgram({.argv = {"/usr/bin/env", Python(), "-c", "import torch"}}, "", stop)
            .map([](const std::string&) {});
    if (!has_torch) return NoBaseline("PyTorch does not start: " + has_torch.error().message);
    LogWarn("baseline_not_built",
            {{"package", package.string()}, {"why", made ? "no output" : made.error().message}});
  }
  return {};
}

Result<std::string> BaselineBuilder::RunProgram(SubprocessOptions program, const std::string& input,
                                                const std::stop_token& stop) const {
  ASSIGN_OR_RETURN(const TempDirectory scratch, TempDirectory::Make("warpsmith-baseline"));
  RETURN_IF_ERROR(WriteFileAtomically(scratch.path() / "in", input, Sync::kNo));
  const UniqueFd in(::open((scratch.path() / "in").c_str(), O_RDONLY | O_CLOEXEC));
  program.fds = {{0, in.get()}};
  program.stdout_path = scratch.path() / "out";
  program.stderr_path = scratch.path() / "err";
  program.cores = options_.cores;
  ASSIGN_OR_RETURN(Subprocess child, Subprocess::Start(program));
  const TimePoint deadline = SystemClock().Now() + kBuildLimit;
  while (!stop.stop_requested() && SystemClock().Now() < deadline)
    if (const auto ended = child.Wait(std::chrono::milliseconds(100))) {
      if (ended->status == 0) return ReadFile(program.stdout_path);
      return Fail(ErrorCode::kInternal, LastLineOf(ReadFile(program.stderr_path).value_or("")));
    }
  return Fail(ErrorCode::kTimeout, "it did not finish within 10 minutes");
}

}  // namespace warpsmith
