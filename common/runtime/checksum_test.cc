#include "common/runtime/checksum.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

// Other releases compare it with theirs.
TEST(Xxh128Hex, IsWhatXxh128sumPrints) {
  EXPECT_EQ(Xxh128Hex(""), "99aa06d3014798d86001c324468d497f");
  EXPECT_EQ(Xxh128Hex(std::string(100'000, '\0')), "e1f876364c6fec62315c72a64b7df4d2");
}

}  // namespace
}  // namespace warpsmith
