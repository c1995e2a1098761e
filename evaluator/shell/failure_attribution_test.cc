#include "evaluator/shell/failure_attribution.h"

#include <gmock/gmock.h>

#include <future>
#include <set>
#include <thread>

#include "common/model/devices/worker_parts.h"
#include "common/model/outcomes/unsupported.h"

namespace warpsmith {
namespace {

// Gives the candidate one outcome and each control another, on a thread as a real evaluator does.
class TwoOutcomes : public Evaluator {
 public:
  TwoOutcomes(Outcome candidate, Outcome control, std::set<std::string>& controls)
      : candidate_(std::move(candidate)), control_(std::move(control)), controls_(controls) {}
  ~TwoOutcomes() override {
    const std::scoped_lock lock(mutex_);
    threads_.clear();
  }

  [[nodiscard]] std::vector<DeviceFacts> Devices() const override { return {}; }
  void Submit(EvaluationOrder order, std::function<void(Evaluation)> done) override {
    const bool is_control = order.task != nullptr || order.query != TaskQuery::kNone;
    const std::scoped_lock lock(mutex_);
    if (is_control) controls_.insert(order.candidate);
    threads_.emplace_back(std::move(done),
                          Evaluation{.outcome = is_control ? control_ : candidate_});
  }

 private:
  const Outcome candidate_, control_;
  std::set<std::string>& controls_;
  std::mutex mutex_;
  std::vector<std::jthread> threads_;
};

struct FailureAttribution : testing::Test {
  Infrastructure Attribute(const Outcome& candidate, const Outcome& control,
                           const std::string& source = "a plan") {
    std::promise<Evaluation> ended;
    AttributingEvaluator evaluator(std::make_unique<TwoOutcomes>(candidate, control, controls),
                                   {{kLaunchersPart, "no recorder"}});
    evaluator.Submit({.candidate = source},
                     [&](Evaluation record) { ended.set_value(std::move(record)); });
    return std::get<Infrastructure>(ended.get_future().get().outcome);
  }

  std::set<std::string> controls;
  const Infrastructure driver{InfrastructureKind::kDriver, "no such library"};
};

TEST_F(FailureAttribution, AFailureThatTheControlLacksDoesNotCountAgainstTheDevice) {
  for (const auto kind : {InfrastructureKind::kDriver, InfrastructureKind::kDisk,
                          InfrastructureKind::kUnsupportedArchitecture}) {
    const Infrastructure reported = Attribute(Infrastructure{kind, "the cause"}, Correct{});
    EXPECT_FALSE(MeansDeviceGone(reported.kind));
    EXPECT_THAT(reported.detail, testing::StartsWith("the cause"));
  }
  EXPECT_EQ(controls.size(), 3U) << "no control may come from the compile cache";
}

TEST_F(FailureAttribution, AFailureThatTheControlSharesKeepsItsKindAndItsCause) {
  EXPECT_EQ(Attribute(driver, Infrastructure{InfrastructureKind::kDriver, "another"}), driver);
}

TEST_F(FailureAttribution, AFailureStaysProvokedOnlyIfTheControlPasses) {
  for (const auto kind : {InfrastructureKind::kInternal, InfrastructureKind::kDriver,
                          InfrastructureKind::kOutOfMemory, InfrastructureKind::kTooNoisy}) {
    const Outcome provoked = Provoked(kind, "the cause");
    EXPECT_TRUE(IsRewarded(AsSeenInTraining(Attribute(provoked, Correct{}))));
    EXPECT_FALSE(IsRewarded(AsSeenInTraining(Attribute(provoked, driver))));
  }
  EXPECT_FALSE(Attribute(driver, Correct{}).provoked) << "the control needs fewer programs";
}

TEST_F(FailureAttribution, AHardwareFailureNeedsNoControl) {
  const Infrastructure sick{InfrastructureKind::kDeviceSick, "an ECC error"};
  EXPECT_EQ(Attribute(sick, Correct{}, "f<<<1, 1>>>();"), sick);
  EXPECT_THAT(controls, testing::IsEmpty());
}

TEST_F(FailureAttribution, ACandidateThatNeedsAMissingPartNamesIt) {
  const Infrastructure reported = Attribute(driver, Correct{}, "f<<<1, 1>>>();");
  EXPECT_EQ(reported.kind, InfrastructureKind::kMissingPart);
  EXPECT_THAT(reported.detail, testing::HasSubstr("`launchers`: no recorder"));
  EXPECT_TRUE(HasKind(Attribute(UnsupportedCode("graphs"), Correct{}, "f<<<1, 1>>>();"),
                      InfrastructureKind::kUnsupported));
}

}  // namespace
}  // namespace warpsmith
