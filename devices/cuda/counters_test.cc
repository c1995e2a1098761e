// The half of counting that needs no GPU: which counters there are, and what their values mean.
#include "devices/cuda/counters.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>

namespace warpsmith {
namespace {

using testing::HasSubstr;

Result<std::unique_ptr<Counters>> ForChip(const std::string& chip) {
  ASSIGN_OR_RETURN(const Cupti* cupti, LoadCupti());
  return Counters::ForChip(*cupti, chip);
}

TEST(Counters, AnH200sNeedTwoPasses) {
  const auto counters = ForChip("GH100");
  ASSERT_TRUE(counters.has_value()) << counters.error().message;
  EXPECT_EQ((*counters)->names().size(), 6u) << "a figure of the profile has no counter";
  EXPECT_EQ((*counters)->passes(), 2u);
  EXPECT_FALSE((*counters)->schedule().empty());
}

TEST(Counters, OtherChipsHaveMostOfThemInAsManyPasses) {
  for (const char* chip : {"GA100", "GA102", "AD102", "GB100", "GB202"}) {
    const auto counters = ForChip(chip);
    ASSERT_TRUE(counters.has_value()) << chip << ": " << counters.error().message;
    EXPECT_GE((*counters)->names().size(), 4u) << chip;
    EXPECT_LE((*counters)->passes(), 2u) << chip;
  }
}

TEST(Counters, AChipThatCuptiDoesNotKnowIsNamed) {
  const auto counters = ForChip("GX999");
  ASSERT_FALSE(counters.has_value());
  EXPECT_EQ(counters.error().code, ErrorCode::kMissing);
  EXPECT_THAT(counters.error().message, HasSubstr("GX999"));
}

TEST(Counters, PercentBecomeSharesAndWhatWasNotCountedStaysUnknown) {
  const auto counters = ForChip("GH100");
  ASSERT_TRUE(counters.has_value()) << counters.error().message;
  std::vector<double> values;
  for (const std::string name : (*counters)->names())
    values.push_back(name.starts_with("sm__warps_active")    ? 33
                     : name == "dram__bytes_read.sum"        ? 4096
                     : name.starts_with("lts__t_sector_hit") ? NAN  // none was looked up
                                                             : 0);
  const KernelProfile profile = (*counters)->FromValues(values);
  EXPECT_DOUBLE_EQ(profile.occupancy, 0.33);
  EXPECT_EQ(profile.read_bytes, 4096);
  EXPECT_EQ(profile.written_bytes, 0);
  EXPECT_EQ(profile.l2_hit_share, -1);
  EXPECT_EQ(profile.us, -1) << "counters say no time";
}

TEST(Counters, BytesThatAreNoCounterImageAreRefused) {
  const auto counters = ForChip("GH100");
  ASSERT_TRUE(counters.has_value()) << counters.error().message;
  const auto read = (*counters)->Evaluate(std::vector<uint8_t>(10'000), 0);
  ASSERT_FALSE(read.has_value());
  EXPECT_THAT(read.error().message, HasSubstr("evaluating counters"));
}

}  // namespace
}  // namespace warpsmith
