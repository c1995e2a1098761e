#include "common/model/outcomes/advice.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

using testing::HasSubstr;
using testing::Not;

const Case kFewRows = {CaseRole::kTrain, {{"rows", 64}}};
const Case kManyRows = {CaseRole::kTrain, {{"rows", 8192}}};

// A gigabyte a millisecond is half of the peak.
Measurement Timed(const Case& of, double bytes, double us) {
  return {.timed_case = of,
          .validity = Validity::kValid,
          .candidate_us = us,
          .floor_us = bytes / 2e6,
          .bytes = bytes};
}

Evaluation OnAGpu(std::vector<Measurement> measurements) {
  Evaluation evaluation;
  evaluation.device = {.kind = DeviceKind::kCuda,
                       .architecture = "sm_90a",
                       .peak_bandwidth_bytes_per_s = 2e12,
                       .peak_flops_per_s = 1e15};
  evaluation.kernels = {{.name = "k", .registers = 168, .spill_bytes = 0}};
  evaluation.outcome = Correct{.measurements = std::move(measurements), .speedup = 1};
  return evaluation;
}

KernelProfile Launch(const std::string& name, double us) {
  return {.kernel = name,
          .us = us,
          .occupancy = 0.17,
          .read_bytes = 5e8,
          .written_bytes = 5e8,
          .memory_share = 0.61,
          .l2_hit_share = 0.3,
          .tensor_share = 0,
          .issue_share = 0.2};
}

TEST(SpeedAdvice, WhoIsNotCorrectOrWasNotTimedHearsNothingOfSpeed) {
  Evaluation evaluation = OnAGpu({Timed(kManyRows, 1e9, 800)});
  evaluation.outcome = WrongOutput{};
  EXPECT_EQ(SpeedAdvice(evaluation), "");
  evaluation = OnAGpu({});
  evaluation.kernels = {};
  EXPECT_EQ(SpeedAdvice(evaluation), "");
}

TEST(SpeedAdvice, OnACpuNothingIsSaidOfWhatACpuHasNot) {
  Evaluation evaluation = OnAGpu({Timed(kManyRows, 1e9, 800)});
  evaluation.device = {.kind = DeviceKind::kHost, .architecture = "x86_64"};
  auto& measured = std::get<Correct>(evaluation.outcome).measurements[0];
  measured.floor_us = 0;
  EXPECT_EQ(SpeedAdvice(evaluation), "");
}

TEST(SpeedAdvice, TheLongestCaseSpeaksAndRegistersLimitTheOccupancy) {
  EXPECT_EQ(SpeedAdvice(OnAGpu({Timed(kFewRows, 1e5, 40), Timed(kManyRows, 1e9, 820)})),
            "memory-bound at 61 % of peak; at most 19 % occupancy from 168 registers per thread");
}

TEST(SpeedAdvice, FarFromEveryPeakNoReasonIsGuessed) {
  const std::string text = SpeedAdvice(OnAGpu({Timed(kManyRows, 1e9, 5000)}));
  EXPECT_THAT(text, HasSubstr("10 % of peak memory throughput"));
  EXPECT_THAT(text, Not(HasSubstr("bound")));
}

TEST(SpeedAdvice, AMeasurementThatDoesNotCountSaysNothing) {
  Measurement noisy = Timed(kManyRows, 1e9, 820);
  noisy.validity = Validity::kNoisy;
  EXPECT_THAT(SpeedAdvice(OnAGpu({noisy})), Not(HasSubstr("memory")));
}

TEST(SpeedAdvice, OperationsAreHeldAgainstTheTensorCores) {
  Measurement product = Timed(kManyRows, 1e8, 1000);
  product.flops = 7e11;
  EXPECT_THAT(SpeedAdvice(OnAGpu({product})), HasSubstr("compute-bound at 70 % of peak"));
}

TEST(SpeedAdvice, NearTheFloorThereIsNothingElseToSay) {
  EXPECT_EQ(SpeedAdvice(OnAGpu({Timed(kManyRows, 1e9, 520)})),
            "within 10 % of the roofline bound: little is left to gain");
}

TEST(SpeedAdvice, RepeatsAPerformanceWarningOfPtxas) {
  Evaluation evaluation = OnAGpu({Timed(kManyRows, 1e9, 820)});
  evaluation.log =
      "ptxas info    : (C7509) Potential Performance Loss: wgmma.mma_async instructions are "
      "serialized due to the presence of Extern calls in the function '_Z1kPf'\nprinted";
  EXPECT_THAT(SpeedAdvice(evaluation),
              testing::EndsWith("; ptxas warns that wgmma.mma_async instructions are serialized "
                                "due to the presence of Extern calls"));
}

TEST(SpeedAdvice, SpillsAreNamed) {
  Evaluation evaluation = OnAGpu({Timed(kManyRows, 1e9, 820)});
  evaluation.kernels[0].spill_bytes = 128;
  EXPECT_THAT(SpeedAdvice(evaluation), HasSubstr("k spills 128 bytes per thread"));
}

TEST(SpeedAdvice, AProfileTellsWhatWasWastedAndWhatIsMeasuredInPlaceOfWhatIsReckoned) {
  Evaluation evaluation = OnAGpu({Timed(kManyRows, 4e8, 800)});
  evaluation.profile = Profile{.profiled_case = kManyRows, .kernels = {Launch("k", 790)}};
  EXPECT_EQ(SpeedAdvice(evaluation),
            "memory-bound at 61 % of peak bandwidth; memory traffic is 2.5 times the minimum; 17 % "
            "occupancy from 168 registers per thread");
  evaluation.profile->profiled_case = kFewRows;
  EXPECT_THAT(SpeedAdvice(evaluation), Not(HasSubstr("must"))) << "the work of another case";
}

TEST(SpeedAdvice, OfSeveralLaunchesTheLongestIsNamedWithItsShare) {
  Evaluation evaluation = OnAGpu({Timed(kManyRows, 1e9, 1100)});
  evaluation.kernels.push_back({.name = "reduce", .registers = 32});
  KernelProfile idle = Launch("reduce", 800);
  idle.memory_share = 0.08;
  evaluation.profile = Profile{.profiled_case = kManyRows, .kernels = {Launch("k", 200), idle}};
  EXPECT_EQ(SpeedAdvice(evaluation),
            "reduce takes 80 % of the time; latency-bound: 8 % memory utilization, 20 % issue "
            "utilization; memory traffic is 2.0 times the minimum; "
            "17 % occupancy");
}

TEST(SpeedAdvice, WhereCountersWereRefusedTheTimesStillTellTheLongestLaunch) {
  Evaluation evaluation = OnAGpu({Timed(kManyRows, 1e9, 1100)});
  evaluation.profile = Profile{.profiled_case = kManyRows,
                               .kernels = {{.kernel = "k", .us = 900}, {.kernel = "j", .us = 100}},
                               .unavailable = "no privilege"};
  EXPECT_EQ(SpeedAdvice(evaluation),
            "k takes 90 % of the time; 45 % of peak memory throughput; at most 19 % occupancy "
            "from 168 registers per thread");
}

TEST(RoomForWarps, FollowsTheRegisterFileAndIsUnknownElsewhere) {
  const auto room = [](int registers, const char* architecture) {
    return RoomForWarps({.name = "k", .registers = registers}, architecture);
  };
  EXPECT_EQ(room(168, "sm_90a"), 0.1875);
  EXPECT_EQ(room(32, "sm_90a"), 1);
  EXPECT_EQ(room(33, "sm_90"), 48.0 / 64);
  EXPECT_EQ(room(255, "sm_100a"), 0.125);
  EXPECT_EQ(room(168, "sm_86"), 0.25);
  EXPECT_EQ(room(168, "x86_64"), 0);
  EXPECT_EQ(room(-1, "sm_90a"), 0);
  EXPECT_EQ(room(168, ""), 0);
}

}  // namespace
}  // namespace warpsmith
