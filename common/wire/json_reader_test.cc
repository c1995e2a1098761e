#include "common/wire/json_reader.h"

#include <gmock/gmock.h>

#include "common/base/random.h"

namespace warpsmith {
namespace {

std::string JsonProblemOf(std::string_view text, const JsonLimits& limits = {}) {
  const Result<Json> json = ReadJson(text, limits);
  return json ? "" : json.error().message;
}

// Objects have few names, so that many of them have duplicates.
std::string RandomJsonText(Random& random, int depth) {
  constexpr std::array kScalars = {"null", "true", "-1", "18446744073709551615", "0.5", R"("\n")"};
  constexpr std::array kNames = {R"("":)", R"("a":)", R"("b":)", R"("ab":)", R"("\u0061":)"};
  const uint64_t kind = depth == 0 ? 0 : random.Below(3);
  if (kind == 0) return kScalars[random.Below(kScalars.size())];
  std::string items;
  for (uint64_t left = random.Below(7); left > 0; --left) {
    if (kind == 1) items += kNames[random.Below(kNames.size())];
    items += RandomJsonText(random, depth - 1) + (left > 1 ? "," : "");
  }
  return kind == 1 ? "{" + items + "}" : "[" + items + "]";
}

TEST(ReadJson, AgreesWithTheLibraryOnValidAndDamagedTexts) {
  Random random(1);
  for (int round = 0; round < 500; ++round) {
    std::string text = RandomJsonText(random, 3);
    if (round % 2 == 1) text.erase(random.Below(text.size()), 1);
    const Json expected = Json::parse(text, nullptr, /*allow_exceptions=*/false);
    EXPECT_EQ(JsonLine(ParseJson(text)), JsonLine(expected)) << text;
    EXPECT_EQ(ReadJson(text).has_value(), !expected.is_discarded()) << text;
  }
  EXPECT_THROW((void)ParseJsonOrThrow("[1,"), Json::parse_error);
}

TEST(ReadJson, StopsAtTheFirstValueBeyondALimit) {
  const JsonLimits limits{.max_depth = 2, .max_values = 4};
  EXPECT_EQ(JsonProblemOf(R"([{"a": 1}, 2])", limits), "");
  EXPECT_EQ(JsonProblemOf("[[[ no JSON", limits), "is nested deeper than 2 levels");
  EXPECT_EQ(JsonProblemOf("[1, 2, 3, {} no JSON", limits), "has more than 4 JSON values");
}

TEST(ReadJson, QuotesOnlyTheStartOfALongToken) {
  const std::string problem = JsonProblemOf('"' + std::string(100'000, 'x'));
  EXPECT_THAT(problem, testing::HasSubstr("missing closing quote"));
  EXPECT_LT(problem.size(), 400);
}

}  // namespace
}  // namespace warpsmith
