// For tests of the oracle: a real one in a thread, on a device of plain memory, with a runner that
// is a thread too; the test is the supervisor. The oracle runs on a virtual clock and with fixed
// seeds, so a test has the same result on any machine. --gtest_random_seed selects other seeds.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "common/model/outcomes/outcome.h"
#include "common/wire/codec.h"
#include "evaluator/judgement/nearby_case.h"
#include "evaluator/oracle/oracle_server.h"
#include "evaluator/oracle/reference.h"
#include "evaluator/oracle/testing_tasks.h"
#include "tests/support/fake_oracle_device.h"
#include "tests/support/fake_runner.h"
#include "tests/support/virtual_clock.h"

namespace warpsmith {

inline constexpr Duration kPatience = std::chrono::seconds(60);

inline CompiledCandidate OneLaunch() {
  CompiledCandidate candidate;
  candidate.architecture = "x86_64";
  candidate.plan.launches = {
      {.kernel = "k", .grid = {"max(rows, 1)"}, .block = {"32"}, .args = {"x", "y"}}};
  candidate.kernels = {{.name = "k",
                        .symbol = "k",
                        .parameters = {ParameterType::kPointer, ParameterType::kPointer}}};
  candidate.binary = "a binary";
  return candidate;
}

inline int64_t Rows(const FakeRun& run) { return run.plan.buffers[0].shape[0]; }
inline int64_t Cols(const FakeRun& run) { return run.plan.buffers[0].shape[1]; }

inline void Softmax(const FakeRun& run) {
  const float* x = run.floats(0);
  float* y = run.floats(1);
  for (int64_t row = 0; row < Rows(run); ++row, x += Cols(run), y += Cols(run)) {
    const float most = *std::max_element(x, x + Cols(run));
    float sum = 0;
    for (int64_t i = 0; i < Cols(run); ++i) sum += y[i] = std::exp(x[i] - most);
    for (int64_t i = 0; i < Cols(run); ++i) y[i] /= sum;
  }
}

// A kernel long enough for the times that tests let it claim.
inline void SlowSoftmax(const FakeRun& run) {
  Softmax(run);
  if (run.timed) KernelTakes(std::chrono::microseconds(120));
}

inline FakeBehaviour Honest(std::function<void(const FakeRun&)> kernel) {
  FakeBehaviour behaviour;
  behaviour.kernel = std::move(kernel);
  return behaviour;
}

inline FakeBehaviour Claiming(double us, std::function<void(const FakeRun&)> kernel = SlowSoftmax) {
  FakeBehaviour behaviour = Honest(std::move(kernel));
  behaviour.said_us = [us](const FakeRun&, double) { return us; };
  return behaviour;
}

// The supervisor's side: gives out runners, kills them at their limits, keeps what it was told.
class OracleUnderTest {
 public:
  explicit OracleUnderTest(BaselineKinds baselines = {.eager = EagerBaseline(), .others = {}},
                           int timing_attempts = 0) {
    auto ends = FrameSocket::MakePair();
    supervisor_ = std::move(ends->first);
    thread_ = std::thread([this, timing_attempts, end = std::move(ends->second),
                           kinds = std::move(baselines)]() mutable {
      UseVirtualClockInThisThread();
      ConfigureTorch(1);
      OracleServer server(
          std::move(end), device_, "the tests", std::move(kinds),
          {.grace = std::chrono::milliseconds(300), .profile = std::chrono::milliseconds(500)}, {},
          timing_attempts);
      served_ = server.Serve().has_value();
    });
    EXPECT_TRUE(std::holds_alternative<OracleReady>(Hear()));
  }
  ~OracleUnderTest() {
    supervisor_.Shutdown();
    thread_.join();
    EXPECT_TRUE(served_) << "a supervisor that hangs up is no error";
    EXPECT_EQ(device_.held(), 0u) << "buffers were left behind";
  }

  FakeOracleDevice& device() { return device_; }

  EvaluateReply Evaluate(const Task& task, const FakeBehaviour& behaviour,
                         Depth depth = Depth::kVerify,
                         const CompiledCandidate& candidate = OneLaunch()) {
    discarded_.clear();
    longest_limit = {};
    behaviour_ = behaviour;
    if (runner_)
      runner_->Become(behaviour);
    else
      AttachRunner();
    seed_ = again_.value_or(EvaluationSeed(secret_, random_.Bits64()));
    Say(EvaluateRequest{.id = ++id_,
                        .task = task,
                        .compiled = candidate,
                        .depth = depth,
                        .locked_clock_mhz = locked_clock_mhz,
                        .seed = seed_,
                        .failed_on = failed_on_,
                        .profile = profiles,
                        .baselines = named_baselines,
                        .extra = extra});
    for (;;) {
      const FromOracle message = Hear();
      if (const auto* reply = std::get_if<EvaluateReply>(&message)) {
        EXPECT_EQ(reply->id, id_);
        return *reply;
      }
      if (const auto* began = std::get_if<StageBegan>(&message)) {
        EXPECT_EQ(began->runner, runner_number_);
        runner_->Limit(kills_ ? std::optional(began->limit) : std::nullopt);
        longest_limit = std::max(longest_limit, began->limit);
      } else if (const auto* request = std::get_if<RecordRequest>(&message)) {
        Say(record(*request));
      } else if (const auto* discard = std::get_if<DiscardRunner>(&message)) {
        discarded_.push_back(discard->why);
        if (discard->profiler) ++profilers;
        if (discard->runner == runner_number_) AttachRunner(discard->library && has_library);
      }
    }
  }

  std::string Label(const Task& task, const FakeBehaviour& behaviour, Depth depth = Depth::kVerify,
                    const CompiledCandidate& candidate = OneLaunch()) {
    reply_ = Evaluate(task, behaviour, depth, candidate);
    return OutcomeLabel(reply_.outcome);
  }
  std::string Label(const FakeBehaviour& behaviour, Depth depth = Depth::kVerify) {
    return Label(SoftmaxTask(), behaviour, depth);
  }
  const EvaluateReply& reply() const { return reply_; }
  std::string Story() const { return Describe(reply_.outcome) + "; seed " + std::to_string(seed_); }
  // Of the last evaluation. Each has its own, but for what is judged after Again.
  uint64_t seed() const { return seed_; }
  void Again(uint64_t seed, std::optional<Trial> failed_on = {}) {
    again_ = seed;
    failed_on_ = std::move(failed_on);
  }
  template <typename T>
  T Get() const {
    const T* outcome = std::get_if<T>(&reply_.outcome);
    EXPECT_NE(outcome, nullptr) << Story();
    return outcome ? *outcome : T{};
  }
  const std::vector<std::string>& discarded() const { return discarded_; }
  std::function<RecordedCase(const RecordRequest&)> record;  // It stands for the host code.
  uint32_t locked_clock_mhz = 0;                             // that the supervisor tells of
  bool profiles = false;                                     // what it asks for
  std::vector<std::string> named_baselines;
  ExtraFigures extra;
  int profilers = 0;         // that the oracle asked it for
  bool has_library = true;   // it has runners that do library steps
  Duration longest_limit{};  // of the last evaluation's stages
  // A supervisor that does not keep to its limits.
  void NeverKills() { kills_ = false; }
  // Nobody tells the oracle.
  void RunnerDiesIdle() { runner_->Die(); }

 private:
  void Say(const ToOracle& message, std::span<const int> fds = {}) {
    EXPECT_TRUE(supervisor_.Send(Encode(message), fds, kPatience));
  }
  FromOracle Hear() {
    const auto frame = supervisor_.Receive(kPatience);
    EXPECT_TRUE(frame) << frame.error().message;
    if (!frame) return OracleFailed{};
    auto message = Decode<FromOracle>(frame->bytes);
    EXPECT_TRUE(message);
    return *message;
  }
  void AttachRunner(bool library = false) {
    auto ends = FrameSocket::MakePair();
    const int fds[] = {ends->second.fd()};
    Say(RunnerAttached{++runner_number_, library}, fds);
    runner_ = std::make_unique<FakeRunner>(std::move(ends->first), behaviour_);
  }

  FakeOracleDevice device_;
  FrameSocket supervisor_;
  std::thread thread_;
  bool served_ = false;
  FakeBehaviour behaviour_;
  std::unique_ptr<FakeRunner> runner_;
  uint64_t runner_number_ = 0;
  uint64_t id_ = 0;
  Random random_{static_cast<uint64_t>(GTEST_FLAG_GET(random_seed))};
  const uint64_t secret_ = random_.Bits64();
  uint64_t seed_ = 0;
  std::optional<uint64_t> again_;
  std::optional<Trial> failed_on_;
  bool kills_ = true;
  std::vector<std::string> discarded_;
  EvaluateReply reply_;
};

}  // namespace warpsmith
