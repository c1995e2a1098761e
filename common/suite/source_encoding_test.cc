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

TEST(DecodeSource, NamesUtf16WithAndWithoutAMark) {
  for (const auto saved :
       {"\xff\xfei\0m\0"sv, "\xfe\xff\0i\0m"sv, "i\0m\0"sv, "\0i\0m"sv, "\0\0\xfe\xff\0\0\0i"sv})
    EXPECT_THAT(DecodeSource(saved).error().message, testing::HasSubstr("UTF-16"));
}

}  // namespace
}  // namespace warpsmith
