#include "tests/support/fake_runner.h"

#include <sys/mman.h>

#include <utility>

#include "common/wire/codec.h"
#include "tests/support/virtual_clock.h"

namespace warpsmith {
namespace {

constexpr Duration kPatience = std::chrono::seconds(60);
constexpr Duration kRoundTripTime = std::chrono::microseconds(30);
constexpr Duration kShortestRun = std::chrono::microseconds(10);

// This is the virtual time that the runner of this thread has spent on its current message.
thread_local Duration message_time;

}  // namespace

void KernelTakes(Duration time) { message_time += time; }

FakeRunner::FakeRunner(FrameSocket socket, FakeBehaviour behaviour)
    : socket_(std::move(socket)), behaviour_(std::move(behaviour)) {
  thread_ = std::thread([this] { Serve(); });
}

FakeRunner::~FakeRunner() {
  socket_.Shutdown();
  Limit(Duration::zero());  // The thread may be waiting for a limit.
  thread_.join();
  Forget();
}

void FakeRunner::Forget() {
  for (auto& [number, set] : sets_)
    for (size_t i = 0; i < set.mappings.size(); ++i) ::munmap(set.mappings[i], set.sizes[i]);
  sets_.clear();
}

void FakeRunner::Become(FakeBehaviour behaviour) {
  const std::lock_guard lock(mutex_);
  behaviour_ = std::move(behaviour);
}

void FakeRunner::Limit(std::optional<Duration> limit) {
  const std::lock_guard lock(mutex_);
  limits_.push_back(limit);
  limited_.notify_one();
}

// Time passes until the oracle hangs up. One step would not do, because the oracle may compute its
// deadline after that step.
void FakeRunner::Hang() {
  for (;;) {
    AdvanceVirtualClock(std::chrono::seconds(1));
    const auto frame = socket_.Receive(std::chrono::milliseconds(10));
    if (!frame && frame.error().code != ErrorCode::kTimeout) return;
  }
}

FromRunner FakeRunner::Answer(const FakeBehaviour& behaviour, const ToRunner& message,
                              Frame& frame) {
  if (const auto* load = std::get_if<LoadModule>(&message)) {
    Forget();
    module_ = *load;
    runs_ = 0;
  } else if (const auto* bind = std::get_if<BindBuffers>(&message)) {
    Set set;
    size_t next = 0;
    for (const BufferHandle& handle : bind->buffers) {
      if (handle.size == 0) {
        set.buffers.push_back(nullptr);
        continue;
      }
      void* mapping = ::mmap(nullptr, handle.mapping_bytes, PROT_READ | PROT_WRITE, MAP_SHARED,
                             frame.fds.at(next++).get(), 0);
      set.mappings.push_back(mapping);
      set.sizes.push_back(handle.mapping_bytes);
      set.buffers.push_back(static_cast<char*>(mapping) + handle.offset);
    }
    sets_[bind->set] = std::move(set);
  } else if (const auto* run = std::get_if<RunPlan>(&message)) {
    Done done;
    for (uint32_t number : run->sets) {
      const FakeRun context{module_.plan, sets_.at(number).buffers, runs_++, run->timed};
      const Duration began = message_time;
      KernelTakes(kShortestRun);
      if (behaviour.kernel) behaviour.kernel(context);
      const std::chrono::duration<double, std::micro> took = message_time - began;
      if (!run->timed) continue;
      done.run_us.push_back(behaviour.said_us ? behaviour.said_us(context, took.count())
                                              : took.count());
    }
    return done;
  } else if (std::holds_alternative<ProfilePlan>(message)) {
    return Profiled{.kernels = std::vector<KernelProfile>(module_.plan.launches.size(),
                                                          {.us = 1, .occupancy = 0.5})};
  }
  return Done{};
}

void FakeRunner::Serve() {
  std::string bytes = Encode(FromRunner(RunnerReady{}));
  if (!socket_.Send(bytes, {}, kPatience)) return;
  for (;;) {
    auto frame = socket_.Receive(kPatience);
    if (!frame) return;
    const auto message = Decode<ToRunner>(frame->bytes);
    if (!message) return;
    FakeBehaviour behaviour;
    std::optional<Duration> limit;
    {
      std::unique_lock lock(mutex_);
      limited_.wait(lock, [this] { return !limits_.empty(); });
      limit = limits_.front();
      limits_.pop_front();
      behaviour = behaviour_;
    }
    const bool hangs = behaviour.hangs && behaviour.hangs(*message);
    if (hangs && !limit) return Hang();
    message_time = kRoundTripTime;
    std::optional<std::string> answer;
    if (!hangs) answer = Encode(Answer(behaviour, *message, *frame));
    if (limit && (hangs || message_time >= *limit)) {
      AdvanceVirtualClock(*limit);
      return socket_.Shutdown();
    }
    AdvanceVirtualClock(message_time);
    if (behaviour.tongue) answer = behaviour.tongue(*message, std::move(*answer));
    if (!answer) return socket_.Shutdown();
    if (!socket_.Send(*answer, {}, kPatience)) return;
  }
}

}  // namespace warpsmith
