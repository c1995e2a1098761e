#include "tools/warpsmith/help.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(NearestCommand, CorrectsTypos) {
  EXPECT_EQ(NearestCommand("evla"), "eval");
  EXPECT_EQ(NearestCommand("stauts"), "status");
  EXPECT_EQ(NearestCommand("tiny_model"), "tiny-model");
  EXPECT_EQ(NearestCommand("uncordn"), "uncordon");
}

TEST(NearestCommand, MatchesShorterAndLongerForms) {
  EXPECT_EQ(NearestCommand("leader"), "leaderboard");
  EXPECT_EQ(NearestCommand("evaluate"), "eval");
}

TEST(NearestCommand, SuggestsNothingForAnUnrelatedWord) {
  EXPECT_EQ(NearestCommand("frobnicate"), "");
  EXPECT_EQ(NearestCommand("x"), "");
  EXPECT_EQ(NearestCommand(""), "");
}

}  // namespace
}  // namespace warpsmith
