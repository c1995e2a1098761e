// What an oracle makes of a profile: whatever its runner does, the verdict stays.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/wire/codec.h"
#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;
using testing::SizeIs;

bool IsProfilePlan(const ToRunner& message) { return std::holds_alternative<ProfilePlan>(message); }

TEST(Profile, IsReadOnTheLargestCaseByARunnerThatIsThereForNothingElse) {
  OracleUnderTest oracle;
  oracle.profiles = true;
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct");
  const auto profile = oracle.reply().profile;
  ASSERT_TRUE(profile);
  EXPECT_EQ(profile->unavailable, "");
  ASSERT_THAT(profile->kernels, SizeIs(1));
  EXPECT_EQ(profile->kernels[0].kernel, "k");
  EXPECT_EQ(profile->kernels[0].occupancy, 0.5);
  EXPECT_EQ(profile->kernels[0].tensor_share, -1) << "nobody said it";
  EXPECT_EQ(profile->profiled_case, SoftmaxTask().host_cases[0]);
  EXPECT_EQ(oracle.profilers, 1);
  EXPECT_THAT(oracle.discarded(), SizeIs(2)) << "one for the profiler, and the profiler itself";
  EXPECT_EQ(oracle.reply().stages.back().stage, Stage::kProfile);
}

TEST(Profile, WhoIsWrongOrWasNotAskedForHasNone) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct");
  EXPECT_FALSE(oracle.reply().profile);
  oracle.profiles = true;
  EXPECT_EQ(oracle.Label(Honest(nullptr)), "wrong_output");
  EXPECT_FALSE(oracle.reply().profile);
  EXPECT_EQ(oracle.profilers, 0);
}

TEST(Profile, ARunnerThatDiesHangsOrLiesThereChangesNoVerdict) {
  const auto answering = [](std::optional<FromRunner> answer) {
    FakeBehaviour behaviour = Honest(Softmax);
    behaviour.tongue = [answer](const ToRunner& message,
                                std::string honest) -> std::optional<std::string> {
      if (!IsProfilePlan(message)) return honest;
      return answer ? std::optional(Encode(*answer)) : std::nullopt;
    };
    return behaviour;
  };
  FakeBehaviour hanging = Honest(Softmax);
  hanging.hangs = IsProfilePlan;
  const Profiled many{.kernels = std::vector<KernelProfile>(1000)};
  const std::vector<std::pair<FakeBehaviour, const char*>> stories = {
      {answering(std::nullopt), "died"},
      {hanging, "timeout(profile)"},
      {answering(Done{}), "violated the protocol"},
      {answering(Failed{.outcome = WrongOutput{}}), "violated the protocol"},
      {answering(Failed{.outcome = DeviceFault{"700"}}), "violated the protocol"},
      {answering(many), "reported 1000 launches"}};
  OracleUnderTest oracle;
  for (const auto& [behaviour, reason] : stories) {
    oracle.profiles = true;
    EXPECT_EQ(oracle.Label(behaviour), "correct") << reason;
    ASSERT_TRUE(oracle.reply().profile) << reason;
    EXPECT_THAT(oracle.reply().profile->unavailable, HasSubstr(reason));
    EXPECT_TRUE(oracle.reply().profile->kernels.empty());
    oracle.profiles = false;
    EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct") << "after: " << reason;
  }
}

}  // namespace
}  // namespace warpsmith
