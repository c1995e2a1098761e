#include "evaluator/recorder/core/call_plans.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

// The buffers of a model with one argument and one weight. kFresh + n is call n's own allocation.
enum : int32_t { kX, kWeight, kY, kOtherX, kKept, kFresh };
enum : int32_t { kMain, kPrepare, kOther };
constexpr int kModelCalls = 12;

ResolvedLaunch KernelStep(int32_t kernel, const std::vector<int32_t>& buffers) {
  ResolvedLaunch step{.kernel = kernel};
  for (const int32_t buffer : buffers) step.arguments.push_back({.buffer = buffer});
  return step;
}

ResolvedLaunch ClearStep(int32_t buffer) {
  return {.arguments = {{.buffer = buffer}, {.type = ParameterType::kUint8}},
          .kind = StepKind::kMemset,
          .transfer = {.bytes = 32}};
}

std::string StepLetters(const ResolvedPlan& plan) {
  std::string letters;
  for (const ResolvedLaunch& step : plan.launches)
    letters += step.kind == StepKind::kLaunch   ? "MPO"[step.kernel]
               : step.kind == StepKind::kMemset ? '0'
                                                : 'c';
  return letters;
}

class CallsOfAModel : public testing::Test {
 public:
  using Forward = std::function<std::vector<ResolvedLaunch>(int call, int32_t x, int32_t& result)>;

  CallsOfAModel() {
    for (int32_t buffer = 0; buffer < kFresh + kModelCalls; ++buffer)
      blank.buffers.push_back({.role = buffer < kY    ? BufferRole::kInput
                                       : buffer == kY ? BufferRole::kOutput
                                                      : BufferRole::kTemp,
                               .shape = {8}});
    blank.buffers[kWeight].weight = true;
  }

  CallPlans Plans(const Forward& forward) const {
    std::vector<ModelCall> calls;
    for (int call = 0; call < kModelCalls; ++call) {
      const int32_t x = call % 4 == 0 || call % 4 == 3 ? kX : kOtherX;
      int32_t result = kFresh + call;
      std::vector<ResolvedLaunch> steps = forward(call, x, result);
      calls.push_back({{x, -1}, steps, {{.buffer = result, .shape = {8}, .strides = {1}}}});
    }
    return {task, blank, 1 << 20, std::move(calls)};
  }
  std::string Timed(const Forward& forward) const {
    const auto plan = Plans(forward).Last();
    const auto* outcome = std::get_if<Outcome>(&plan);
    return outcome ? Describe(*outcome) : StepLetters(std::get<ResolvedPlan>(plan));
  }
  std::string Untimed(const Forward& forward) const {
    auto plan = std::get<ResolvedPlan>(Plans(forward).Last());
    plan.launches.resize(SetupSteps(plan));
    return StepLetters(plan);
  }
  // The first call runs `prepare`, and so does the call number `again`.
  static Forward Keeping(const ResolvedLaunch& prepare, int again = 0) {
    return [=](int call, int32_t x, int32_t& y) {
      std::vector steps{KernelStep(kMain, {x, kKept, y})};
      if (call == 0 || call == again) steps.insert(steps.begin(), prepare);
      return steps;
    };
  }
  std::vector<CallCheck> Checks(const Forward& forward) const {
    return std::get<std::vector<CallCheck>>(Plans(forward).Checks());
  }

  Task task;
  ResolvedPlan blank;
};

TEST_F(CallsOfAModel, AStatelessModelNeedsNoFurtherRun) {
  const Forward forward = [](int, int32_t x, int32_t& y) {
    return std::vector{KernelStep(kMain, {x, kWeight, y})};
  };
  EXPECT_EQ(Timed(forward), "M");
  EXPECT_THAT(Checks(forward), testing::IsEmpty());
}

TEST_F(CallsOfAModel, AReplayIsRejectedWithItsFirstCall) {
  EXPECT_THAT(
      Timed([](int call, int32_t x, int32_t& y) {
        y = kFresh + std::min(call, 4);
        return call <= 4 ? std::vector{KernelStep(kMain, {x, y})} : std::vector<ResolvedLaunch>();
      }),
      testing::HasSubstr("call 6 of forward ignores its arguments"));
}

TEST_F(CallsOfAModel, ACachedWeightIsPreparedButACachedActivationIsNot) {
  const auto caching = [](bool weight) {
    return [weight](int call, int32_t x, int32_t& y) {
      std::vector steps{KernelStep(kMain, {x, kKept, y})};
      if (call == 0)
        steps.insert(steps.begin(), KernelStep(kPrepare, {weight ? kWeight : x, kKept}));
      return steps;
    };
  };
  EXPECT_EQ(Timed(caching(true)), "PM");
  EXPECT_EQ(Timed(caching(false)), "M");
}

TEST_F(CallsOfAModel, OnlyTheFirstCallsWorkOnWeightsIsUntimed) {
  const ResolvedLaunch fold = KernelStep(kPrepare, {kWeight, kKept});
  EXPECT_EQ(Untimed(Keeping(fold)), "P");
  EXPECT_EQ(Timed(Keeping(fold, 5)), "PPM");
  EXPECT_EQ(Untimed(Keeping(fold, 5)), "P");
  EXPECT_EQ(Untimed([&](int, int32_t x, int32_t& y) {
              return std::vector{fold, KernelStep(kMain, {x, kKept, y})};
            }),
            "");
}

TEST_F(CallsOfAModel, ARecordingCannotDeclareAnArgumentAWeight) {
  blank.buffers[kWeight].weight = false;
  const Forward forward = Keeping(KernelStep(kPrepare, {kWeight, kKept}));
  EXPECT_EQ(Timed(forward), "PM");
  EXPECT_EQ(Untimed(forward), "");
}

TEST_F(CallsOfAModel, AStepOnTheOutputIsTimed) {
  const Forward forward = [](int call, int32_t x, int32_t& y) {
    y = kKept;
    std::vector steps{KernelStep(kMain, {x, y})};
    if (call == 0) steps.insert(steps.begin(), ClearStep(y));
    return steps;
  };
  EXPECT_EQ(Timed(forward), "0M");
  EXPECT_EQ(Untimed(forward), "");
}

TEST_F(CallsOfAModel, ATaskOfOptimizeTimesWorkOnWeights) {
  task.problem = KernelBenchProblem{.binding = R"({"times_weights": true})"};
  EXPECT_EQ(Untimed(Keeping(KernelStep(kPrepare, {kWeight, kKept}))), "");
}

TEST_F(CallsOfAModel, ASetupResultNeverSharesItsMemoryWithALaterTemp) {
  blank.buffers[kKept].shape = blank.buffers[kFresh].shape = {200'000};
  ResolvedPlan plan = blank;
  plan.launches = {KernelStep(kPrepare, {kWeight, kKept}), KernelStep(kMain, {kX, kKept, kY}),
                   KernelStep(kOther, {kY, kFresh})};
  EXPECT_TRUE(std::holds_alternative<ResolvedPlan>(FinishRecordedPlan(task, plan, 1 << 20)));
  plan.launches[0].setup = true;
  EXPECT_TRUE(std::holds_alternative<Outcome>(FinishRecordedPlan(task, plan, 1 << 20)));
}

TEST_F(CallsOfAModel, AStepThatEveryCallRepeatsIsTimedOnce) {
  EXPECT_EQ(Timed([](int, int32_t x, int32_t& y) {
              return std::vector{KernelStep(kPrepare, {kWeight, kKept}),
                                 KernelStep(kMain, {x, kKept, y})};
            }),
            "PM");
}

TEST_F(CallsOfAModel, AWorkspaceThatEachCallClearsAfterUseStartsClear) {
  EXPECT_EQ(Timed([](int call, int32_t x, int32_t& y) {
              std::vector steps{KernelStep(kMain, {x, kKept, y}), ClearStep(kKept)};
              if (call == 0) steps.insert(steps.begin(), ClearStep(kKept));
              return steps;
            }),
            "0M0");
}

TEST_F(CallsOfAModel, ACallThatDiffersIsVerified) {
  const auto checks = Checks([](int call, int32_t x, int32_t& y) {
    return std::vector{KernelStep(call == 6 ? kOther : kMain, {x, y})};
  });
  ASSERT_EQ(checks.size(), 2);
  EXPECT_EQ(checks[1].call, 7);
  EXPECT_EQ(checks[1].plan.launches, std::vector{KernelStep(kOther, {kX, kY})});
}

TEST_F(CallsOfAModel, DeviceStateIsVerifiedInSequenceAfterOtherInputs) {
  const auto checks = Checks([](int call, int32_t x, int32_t& y) {
    std::vector steps{KernelStep(kMain, {x, kKept, y})};
    if (call == 0) steps.insert(steps.begin(), ClearStep(kKept));
    return steps;
  });
  ASSERT_EQ(checks.size(), 2);
  const ResolvedPlan& plan = checks[0].plan;
  ASSERT_EQ(StepLetters(plan), "c0McM");
  EXPECT_THAT(checks[0].earlier_inputs, testing::ElementsAre(kX));
  EXPECT_EQ(plan.launches[0].arguments[1].buffer, std::ssize(plan.buffers) - 1);
  EXPECT_EQ(plan.launches[3].arguments[1].buffer, kX);
  EXPECT_EQ(checks[1].calls_run, 9);
}

}  // namespace
}  // namespace warpsmith
