#include "common/serving/core/token_versions.h"

#include <gmock/gmock.h>

#include <utility>

#include "common/serving/core/weights_name.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

using ::testing::ElementsAre;
using ::testing::Optional;

WeightsAnnouncement FullWeightsOf(uint64_t step, uint64_t run = 1) {
  return {.run = RunId(run), .version = {1, step}, .sha256 = "ab", .kind = WeightsKind::kModel};
}

std::string PathOfStep(uint64_t step, uint64_t run = 1) {
  return "/served/" + WeightsName(FullWeightsOf(step, run));
}

// Reads a reply of four tokens with SGLang's `metadata`, to a request that was sent for step 5.
auto VersionsWith(const Json& metadata) {
  Json choice = {{"text", "x"}, {"response_token_ids", {1, 2, 3, 4}}};
  for (int i = 0; i < 4; ++i) choice["logprobs"]["content"].push_back({{"logprob", -1}});
  const Json body = {{"choices", Json::array({choice})}, {"metadata", metadata}};
  return TokenVersions(ReadReply(body.dump()).value(), FullWeightsOf(5));
}

auto VersionsOfSpans(const std::vector<std::pair<unsigned, std::string>>& spans) {
  Json metadata = {{"weight_version", spans.back().second}};
  for (const auto& [start, name] : spans)
    metadata["weight_versions"].push_back({{"version", name}, {"start", start}});
  return VersionsWith(metadata);
}

TEST(TokenVersions, KeepsEachSpanOfAReplyThatSpansUpdates) {
  EXPECT_THAT(VersionsOfSpans({{0, PathOfStep(5)}}), Optional(ElementsAre(VersionSpan{0, {1, 5}})));
  EXPECT_THAT(VersionsOfSpans({{0, PathOfStep(5)}, {1, PathOfStep(6)}, {3, PathOfStep(8)}}),
              Optional(ElementsAre(VersionSpan{0, {1, 5}}, VersionSpan{1, {1, 6}},
                                   VersionSpan{3, {1, 8}})));
}

TEST(TokenVersions, TheFirstTokenHasTheVersionOfTheCachedPrompt) {
  EXPECT_THAT(VersionsOfSpans({{0, PathOfStep(6)}}),
              Optional(ElementsAre(VersionSpan{0, {1, 5}}, VersionSpan{1, {1, 6}})));
  EXPECT_THAT(VersionsOfSpans({{0, PathOfStep(6)}, {1, PathOfStep(7)}}),
              Optional(ElementsAre(VersionSpan{0, {1, 5}}, VersionSpan{1, {1, 7}})));
}

TEST(TokenVersions, NeverUnderstatesTheAgeWithoutUsableSpans) {
  EXPECT_THAT(VersionsWith({{"weight_version", PathOfStep(7)}}),
              Optional(ElementsAre(VersionSpan{0, {1, 5}})));
  EXPECT_THAT(VersionsOfSpans({{2, PathOfStep(7)}}), Optional(ElementsAre(VersionSpan{0, {1, 5}})));
}

TEST(TokenVersions, RejectsAReplyWithAnyTokenOfOtherWeights) {
  for (const std::string& other : {std::string("default"), PathOfStep(4), PathOfStep(5, 2)}) {
    EXPECT_FALSE(VersionsOfSpans({{0, other}, {2, PathOfStep(5)}})) << other;
    EXPECT_FALSE(VersionsOfSpans({{0, PathOfStep(5)}, {2, other}})) << other;
    EXPECT_FALSE(VersionsWith({{"weight_version", other}})) << other;
  }
  EXPECT_FALSE(VersionsWith(Json::object()));
}

}  // namespace
}  // namespace warpsmith
