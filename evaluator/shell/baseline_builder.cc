#include "evaluator/shell/baseline_builder.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <system_error>
#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "common/runtime/package_target.h"
#include "common/runtime/python_command.h"
#include "common/runtime/sha256.h"
#include "common/wire/json.h"
#include "evaluator/shell/ask_for_json.h"
#include "evaluator/shell/build_request.h"

namespace warpsmith {
namespace {

tl::unexpected<Error> NoBaseline(const std::string& why) {
  return Fail(ErrorCode::kMissing, "a compiled baseline is named, but " + why);
}

bool PackageExists(const std::filesystem::path& package) {
  std::error_code ignored;
  return std::filesystem::exists(package, ignored);
}

std::string TargetOf(const DeviceFacts& device) {
  return PackageTarget(device.architecture, device.kind == DeviceKind::kCuda ? device.name : "");
}

// Releases up to 0.6 named a GPU's package by the architecture alone.
std::string FolderWithoutModel(std::string folder, const DeviceFacts& device) {
  const std::string target = TargetOf(device) + "/";
  const size_t at = folder.find(target);
  if (at != std::string::npos) folder.replace(at, target.size(), device.architecture + "/");
  return folder;
}

}  // namespace

// The children of one builder thread.
class BaselineBuilder::Session {
 public:
  Session(const Options& options, TempDirectory scratch)
      : options_(options),
        scratch_(std::move(scratch)),
        oracle_({.argv = {options.oracle, "--serve-packages"},
                 .stderr_path = scratch_.path() / "oracle.log",
                 .cores = options.cores}),
        compiler_({.argv = {"/usr/bin/env", Python(), ShareDirectory() / "inductor/build_server.py",
                            scratch_.path()},
                   .stderr_path = scratch_.path() / "compiler.log",
                   .cores = options.cores}) {}

  [[nodiscard]] Status Build(const Request& request, const std::stop_token& stop) {
    const auto listed = AskForJson(oracle_,
                                   {{"device", ToString(request.device.kind)},
                                    {"architecture", TargetOf(request.device)},
                                    {"task", request.task}},
                                   options_.limit, stop);
    if (!listed) return NoBaseline("its packages cannot be listed: " + listed.error().message);
    for (const Json& order : listed->value("orders", Json::array()))
      if (std::ranges::count(request.baselines, order.value("baseline", "")) > 0 &&
          (request.holdout || !order.value("holdout", false)))
        RETURN_IF_ERROR(BuildPackage(order, request.device, stop));
    return {};
  }

 private:
  [[nodiscard]] Status BuildPackage(const Json& order, const DeviceFacts& device,
                                    const std::stop_token& stop) {
    const std::filesystem::path package = options_.folder / order.value("folder", "");
    if (PackageExists(package)) return {};
    if (options_.builders == 0) {
      if (order.contains("fallback") &&
          PackageExists(options_.folder / order.value("fallback", "")))
        return {};
      // Another GPU model may have built this package, so the verdicts list the baseline as
      // missing.
      if (const auto outdated =
              options_.folder / FolderWithoutModel(order.value("folder", ""), device);
          PackageExists(outdated)) {
        LogWarn("baseline_outdated",
                {{"package", outdated.string()},
                 {"why", "it does not name its GPU model: run tools/baselines again"}});
        return {};
      }
      return NoBaseline(fmt::format(
          "{} does not exist: run tools/baselines, or start the worker with --baseline-builders 1",
          package.string()));
    }
    RETURN_IF_ERROR(MakeDirectories(package.parent_path()));
    const auto made =
        AskForJson(compiler_, BuildRequest(order, package, device, options_.own_locks),
                   options_.limit, stop, options_.memory_bytes);
    // Another worker that shares the folder may have finished first.
    if (PackageExists(package)) {
      LogInfo("baseline_built", {{"package", package.string()}});
      return {};
    }
    // The server survives a failed build, and exits if it has no working PyTorch. No task would
    // have the baseline then, which must not pass unnoticed.
    if (!made && made.error().code == ErrorCode::kUnavailable)
      return NoBaseline("PyTorch does not start: " + made.error().message);
    LogWarn("baseline_not_built",
            {{"package", package.string()}, {"why", made ? "no output" : made.error().message}});
    return {};
  }

  const Options& options_;
  const TempDirectory scratch_;
  LineProcess oracle_;
  LineProcess compiler_;
};

void BaselineBuilder::Prepare(const Task& task, const DeviceFacts& device,
                              const std::vector<std::string>& baselines, bool holdout,
                              const Done& done) {
  if (options_.folder.empty())
    return done(NoBaseline(
        "this worker has no packages of torch.compile: start it with --baseline-builders 1, or "
        "with --baselines and a folder that tools/baselines has made"));
  Request request{
      .task = ToJson(task), .device = device, .baselines = baselines, .holdout = holdout};
  request.key = fmt::format("{} {} {} {}", Sha256Hex(JsonLine(request.task)), TargetOf(device),
                            holdout, fmt::join(baselines, " "));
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
  std::unique_ptr<Session> session;
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    if (!queued_.wait_for(lock, stop, options_.idle, [&] { return !queue_.empty(); })) {
      lock.unlock();
      session.reset();
      lock.lock();
      continue;
    }
    const Request request = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    Status built;
    if (session == nullptr)
      built = TempDirectory::Make("warpsmith-baseline").map([&](TempDirectory scratch) {
        session = std::make_unique<Session>(options_, std::move(scratch));
      });
    if (built) built = session->Build(request, stop);
    if (stop.stop_requested()) return;
    lock.lock();
    const auto waiting = std::exchange(tasks_.at(request.key), std::nullopt);
    if (!built) tasks_.erase(request.key);  // The operator may fix it before the next run.
    lock.unlock();
    for (const Done& done : waiting.value_or(std::vector<Done>())) done(built);
    lock.lock();
  }
}

}  // namespace warpsmith
