#include "worker/clockd/server.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <vector>

#include "common/runtime/log.h"
#include "common/wire/codec.h"
#include "worker/clockd/packets.h"

namespace warpsmith {
namespace {

constexpr size_t kMostConnections = 256;
constexpr size_t kMostBytes = 4096;  // of a request

TimePoint Now() { return SystemClock().Now(); }

}  // namespace

ClockServer::ClockServer(const Nvml& nvml, Options options,
                         const std::vector<std::string>& written_down)
    : options_(std::move(options)),
      gpus_(nvml),
      notes_(options_.directory / "locked"),
      keeper_(options_.lease, written_down) {}

Result<ClockServer> ClockServer::Start(const Nvml& nvml, Options options) {
  ASSIGN_OR_RETURN(const auto left, Notes(options.directory / "locked").Read());
  for (const std::string& gpu : left) LogWarn("left_locked", {{"gpu", gpu}});
  ClockServer server(nvml, std::move(options), left);
  RETURN_IF_ERROR(server.Settle());
  RETURN_IF_ERROR(server.Listen());
  return server;
}

Status ClockServer::Listen() {
  ASSIGN_OR_RETURN(const sockaddr_un address, ClockdAddress(options_.directory));
  const auto failed = [&](const char* what) {
    return Fail(ErrorCode::kInvalidInput, std::string(what) + " " + address.sun_path + ": " +
                                              std::strerror(errno) +
                                              "; choose another --directory, --user or --group");
  };
  listener_ = UniqueFd(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  ::unlink(address.sun_path);  // of one that was killed: the folder is locked, and ours
  // Nobody can connect before it listens, and then its mode is what it must be.
  if (::bind(listener_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return failed("cannot listen on");
  if (::chmod(address.sun_path, 0660) != 0 ||
      ::chown(address.sun_path, options_.peers.user, options_.peers.group) != 0)
    return failed("cannot change the owner of");
  if (::listen(listener_.get(), 64) != 0) return failed("cannot listen on");
  return {};
}

Status ClockServer::Serve(const StopSignals& signals) {
  while (!signals.requested()) {
    std::vector<pollfd> ready = {{signals.fd(), POLLIN, 0}, {listener_.get(), POLLIN, 0}};
    std::vector<Connection> order;
    for (const auto& [connection, socket] : connections_) {
      ready.push_back({socket.get(), POLLIN, 0});
      order.push_back(connection);
    }
    int wait_ms = -1;
    if (const auto wakes_at = keeper_.WakesAt()) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(*wakes_at - Now());
      wait_ms = static_cast<int>(std::clamp<int64_t>(left.count(), 0, 60'000));
    }
    if (options_.metrics && (wait_ms < 0 || wait_ms > 1000)) wait_ms = 1000;
    if (::poll(ready.data(), ready.size(), wait_ms) < 0 && errno != EINTR)
      return Fail(ErrorCode::kInternal, std::string("poll: ") + std::strerror(errno));
    // Leases are held to this moment: what somebody says while NVML is slow below comes in time.
    const TimePoint now = Now();
    for (size_t i = 0; i < order.size(); ++i) {
      if (ready[i + 2].revents == 0) continue;
      RETURN_IF_ERROR(Hear(order[i], now));
      RETURN_IF_ERROR(Settle());
    }
    if (ready[1].revents != 0) Accept();
    keeper_.Passed(now);
    RETURN_IF_ERROR(Settle());
    if (options_.metrics)
      options_.metrics->Turned([&](MetricSheet& sheet) { return TellMetrics(sheet); });
  }
  keeper_.Stop();
  RETURN_IF_ERROR(Settle());
  if (const auto changed = keeper_.Changed(); !changed.empty())
    return Fail(ErrorCode::kInternal, "the clock of " + changed.front() +
                                          " may still be locked; the next clockd resets it, or "
                                          "`nvidia-smi --reset-gpu-clocks`");
  return {};
}

void ClockServer::Accept() {
  UniqueFd socket(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  if (!socket.valid()) return;
  const auto refuse = [&](const std::string& why) {
    LogWarn("refused", {{"why", why}});
    (void)SendPacket(socket.get(), Encode(FromClockd(ClockRefused{why})));
  };
  const auto peer = PeerOf(socket.get());
  if (!peer) return refuse(peer.error().message);
  if (!IsAllowed(options_.peers, *peer))
    return refuse("process " + std::to_string(peer->pid) + " of user " +
                  std::to_string(peer->user) +
                  " may not lock clocks: clockd's --user or --group must name it");
  if (connections_.size() >= kMostConnections) return refuse("too many connections");
  connections_.emplace(++last_, std::move(socket));
}

Status ClockServer::Hear(Connection from, TimePoint now) {
  const auto found = connections_.find(from);
  if (found == connections_.end()) return {};  // ended meanwhile
  const auto bytes = ReceivePacket(found->second.get(), kMostBytes);
  if (bytes && !*bytes) return {};
  const auto message = bytes ? Decode<ToClockd>(**bytes) : tl::unexpected<Error>(bytes.error());
  if (!message) {
    if (message.error().code == ErrorCode::kCorrupt) {
      LogWarn("not_understood", {{"connection", from}, {"why", message.error().message}});
      Say(from, ClockRefused{message.error().message});
    }
    End(from);
    return {};
  }
  if (const auto* lock = std::get_if<LockClock>(&*message)) return Lock(from, *lock, now);
  if (!std::holds_alternative<AskGpus>(*message)) {
    Say(from, ClockRefused{"this clockd is of another release and does not support that request"});
    return {};
  }
  const auto all = gpus_.List();
  return Reply(from, all ? LookAt(*all) : tl::unexpected<Error>(all.error()));
}

Status ClockServer::Lock(Connection from, const LockClock& request, TimePoint now) {
  const auto asked = [&]() -> Status {
    ASSIGN_OR_RETURN(const std::string gpu, gpus_.Find(request.gpu));
    ASSIGN_OR_RETURN(const std::vector<uint32_t> clocks, gpus_.SupportedClocks(gpu));
    keeper_.Asked(from, gpu, clocks, request.mhz, now);
    return {};
  }();
  return asked ? Status() : Reply(from, tl::unexpected<Error>(asked.error()));
}

Result<GpusSeen> ClockServer::LookAt(const std::vector<std::string>& gpus) const {
  GpusSeen all{.lease = options_.lease};
  for (const std::string& gpu : gpus) {
    ASSIGN_OR_RETURN(Gpus::Seen seen, gpus_.Look(gpu));
    GpuState& state = seen.state;
    state.locked_mhz = keeper_.LockedAt(gpu);
    state.hold = JudgeHold(state.locked_mhz, state.sm_clock_mhz, seen.idle);
    all.gpus.push_back(std::move(state));
  }
  return all;
}

std::string ClockServer::TellMetrics(MetricSheet& sheet) const {
  const auto names = gpus_.List();
  const auto all = names ? LookAt(*names) : tl::unexpected<Error>(names.error());
  if (!all) return all.error().message;
  for (const GpuState& gpu : all->gpus) {
    const MetricSheet::Labels of{{"gpu", gpu.uuid}};
    sheet.Add("warpsmith_clockd_gpu_locked_hertz", gpu.locked_mhz * 1e6, of);
    sheet.Add("warpsmith_clockd_gpu_clock_hertz", gpu.sm_clock_mhz * 1e6, of);
    sheet.Add("warpsmith_clockd_gpu_temperature_celsius", gpu.temperature_c, of);
    sheet.Add("warpsmith_clockd_gpu_power_watts", gpu.power_w, of);
    sheet.Add("warpsmith_clockd_gpu_ecc_errors_total", gpu.ecc_errors, of);
  }
  return "";
}

Status ClockServer::Reply(Connection to, const Result<GpusSeen>& seen) {
  Say(to, seen ? FromClockd(*seen) : FromClockd(ClockRefused{seen.error().message}));
  if (seen || seen.error().code != ErrorCode::kUnavailable) return {};
  return tl::unexpected<Error>(seen.error());
}

void ClockServer::Say(Connection to, const FromClockd& message) {
  const auto found = connections_.find(to);
  if (found == connections_.end()) return;
  // Whoever waits for an answer cannot speak: its lease begins here.
  keeper_.Heard(to, Now());
  if (!SendPacket(found->second.get(), Encode(message))) End(to);
}

void ClockServer::End(Connection connection) {
  connections_.erase(connection);
  keeper_.Ended(connection);
}

Status ClockServer::Settle() {
  while (const auto act = keeper_.Next()) {
    const Status done = Do(*act);
    if (!done) LogWarn("failed", {{"why", done.error().message}});
    keeper_.Did(*act, done, Now());
    if (!done && done.error().code == ErrorCode::kUnavailable) return done;
  }
  return {};
}

Status ClockServer::Do(const Act& act) {
  if (const auto* write = std::get_if<WriteDown>(&act)) return notes_.WriteDown(write->gpu);
  if (const auto* strike = std::get_if<StrikeOut>(&act)) return notes_.StrikeOut(strike->gpu);
  if (const auto* set = std::get_if<SetClock>(&act)) {
    LogInfo("lock", {{"gpu", set->gpu}, {"mhz", set->mhz}});
    return gpus_.Lock(set->gpu, set->mhz);
  }
  if (const auto* reset = std::get_if<ResetClock>(&act)) {
    LogInfo("give_back", {{"gpu", reset->gpu}});
    return gpus_.Reset(reset->gpu);
  }
  if (const auto* end = std::get_if<HangUp>(&act)) {
    LogWarn("silent", {{"connection", end->on}});
    End(end->on);
    return {};
  }
  const auto& answer = std::get<Answer>(act);
  if (!answer.refused.empty()) {
    Say(answer.to, ClockRefused{answer.refused});
    return {};
  }
  return Reply(answer.to, LookAt({answer.gpu}));
}

}  // namespace warpsmith
