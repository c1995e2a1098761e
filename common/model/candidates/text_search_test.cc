#include "common/model/candidates/text_search.h"

#include <gtest/gtest.h>

#include <string>

#include "common/base/random.h"

namespace warpsmith {
namespace {

std::vector<std::string_view> LettersAsLines(std::string_view text) {
  std::vector<std::string_view> lines;
  for (size_t i = 0; i < text.size(); ++i) lines.push_back(text.substr(i, 1));
  return lines;
}

TEST(TextSearch, FindsAllOverlappingMatchesThatTheStandardLibraryFinds) {
  Random random(1);
  const auto draw = [&](uint64_t length) {
    std::string text;
    while (text.size() < length) text += random.Below(3) == 0 ? 'b' : 'a';
    return text;
  };
  for (int round = 0; round < 2000; ++round) {
    const std::string text = draw(random.Below(30)), part = draw(1 + random.Below(6));
    std::vector<size_t> expected;
    for (size_t at = 0; at <= text.size() + 1; ++at) {
      ASSERT_EQ(FindText(text, part, at), text.find(part, at));
      if (text.find(part, at) == at) expected.push_back(at);
    }
    ASSERT_EQ(FindLineRuns(LettersAsLines(text), LettersAsLines(part)), expected);
  }
}

TEST(LineLookup, FindsPartsOfLinesOnlyInItsFirstScans) {
  LineLookup lookup("  int i = 0;\ny[i] = x[i];");
  EXPECT_FALSE(lookup.Contains("long"));
  int found = 0;
  for (int i = 0; i < 100; ++i) found += lookup.Contains("x[i]") ? 1 : 0;
  EXPECT_EQ(found, 15);
  EXPECT_TRUE(lookup.Contains("int i = 0;\n"));
}

}  // namespace
}  // namespace warpsmith
