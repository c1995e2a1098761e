#include "learner/core/validation_gate.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(ValidationGate, NeverHoldsARunWithoutValidation) {
  const ValidationGate gate{RunSpec{}};
  EXPECT_FALSE(gate.Holds({1, 0}, false));
  EXPECT_FALSE(gate.Holds({1, 7}, true));
}

TEST(ValidationGate, HoldsTheFirstAndLastWeightsAndThoseOfEachIntervalUntilTheyPass) {
  ValidationGate gate(RunSpec{.validation = ValidationSettings{.every_steps = 3}});
  EXPECT_TRUE(gate.Holds({1, 0}, false));
  EXPECT_FALSE(gate.Holds({1, 2}, false));
  EXPECT_TRUE(gate.Holds({1, 2}, true));
  EXPECT_TRUE(gate.Holds({1, 3}, false));
  gate.Pass({1, 3});
  EXPECT_FALSE(gate.Holds({1, 3}, true));
  EXPECT_TRUE(gate.Holds({1, 6}, false));
}

}  // namespace
}  // namespace warpsmith
