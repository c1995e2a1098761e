#include "common/suite/source_encoding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

using std::string_view_literals::operator""sv;

TEST(DecodeSource, DropsTheMarkAndUnifiesLineEnds) {
  for (const char* saved : {"é\n\nb\n", "\xef\xbb\xbfé\r\n\r\nb\r\n", "é\r\rb\r", "é\r\r\nb\n"})
    EXPECT_EQ(DecodeSource(saved).value(), "é\n\nb\n");
  EXPECT_EQ(DecodeSource("").value(), "");
}

TEST(DecodeSource, FollowsAMarkOfUtf16AndKeepsOtherBytes) {
  EXPECT_EQ(DecodeSource("\xff\xfe\xe9\0\r\0\n\0\x3d\xd8\0\xde"sv).value(), "é\n\U0001F600");
  EXPECT_EQ(DecodeSource("\xfe\xff\0\xe9\0\r"sv).value(), "é\n");
  EXPECT_EQ(DecodeSource("// caf\xe9\n").value(), "// caf\xe9\n");
}

TEST(DecodeSource, NamesTheByteAtWhichUtf16IsDamaged) {
  for (const auto saved : {"\xff\xfei\0m"sv, "\xff\xfei\0\x3d\xd8m\0"sv})
    EXPECT_THAT(DecodeSource(saved).error().message, testing::HasSubstr("UTF-16, but byte 5"));
}

}  // namespace
}  // namespace warpsmith
