#include "learner/core/held_out.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

// Episode n has two sequences, which start with the id n.
std::vector<TokenSequence> NumberedEpisodes(int32_t count) {
  std::vector<TokenSequence> sequences;
  for (int32_t number = 0; number < count; ++number)
    for (const int32_t turn : {0, 1})
      sequences.push_back(
          OwningSequence(static_cast<size_t>(number), {number, turn}, {{.start = 1, .length = 1}}));
  return sequences;
}

TEST(HeldOutSet, TakesTheSameWholeEpisodesInEveryEpoch) {
  HeldOutSet held_out(0.1);
  for (int epoch = 0; epoch < 2; ++epoch) {
    std::vector<TokenSequence> trained = NumberedEpisodes(500);
    held_out.TakeFrom(trained);
    EXPECT_NEAR(static_cast<double>(held_out.sequences().size()), 100, 40);
    EXPECT_EQ(trained.size() + held_out.sequences().size(), 1000U);
    std::set<int32_t> numbers;
    for (const TokenSequence& sequence : held_out.sequences()) numbers.insert(sequence.Ids()[0]);
    for (const TokenSequence& sequence : trained) EXPECT_FALSE(numbers.contains(sequence.Ids()[0]));
  }
}

TEST(HeldOutSet, ADemonstratedKernelStaysOnItsSideWhateverItsPrompt) {
  const std::vector<Trajectory> batch(200, {.steps = {Generation{.next = Candidate{"kernel"}}}});
  std::vector<TokenSequence> trained = NumberedEpisodes(200);
  HeldOutSet(0.5).TakeFrom(trained, batch);
  EXPECT_EQ(trained.size() % 400, 0U);
}

TEST(HeldOutSet, AFullSetStillKeepsItsShareFromTraining) {
  HeldOutSet held_out(0.5);
  std::vector<TokenSequence> trained = NumberedEpisodes(1000);
  held_out.TakeFrom(trained);
  EXPECT_EQ(held_out.sequences().size(), 2 * kMaxHeldOutEpisodes);
  EXPECT_NEAR(static_cast<double>(trained.size()), 1000, 120);
}

}  // namespace
}  // namespace warpsmith
