#include "common/model/episodes/token_context.h"

#include <gtest/gtest.h>

#include "common/base/random.h"

namespace warpsmith {
namespace {

TEST(TokenContext, RejectsAPrefixLongerThanTheContext) {
  TokenContext context;
  ASSERT_TRUE(context.Expand({.prompt = {1, 2}, .ids = {3}}));
  EXPECT_EQ(context.Expand({.prompt_shared = 4}).error().code, ErrorCode::kCorrupt);
  EXPECT_FALSE(context.Expand({.prompt_shared = 1})) << "the context after it is unknown";
}

TEST(TokenContext, StoresEachIdOfAGrowingConversationOnce) {
  TokenContext context;
  std::vector<int32_t> conversation;
  size_t stored = 0;
  for (int32_t call = 0; call < 150; ++call) {
    conversation.insert(conversation.end(), 600, call);
    Generation generation{.prompt = conversation, .ids = std::vector<int32_t>(70, call + 1)};
    conversation.insert(conversation.end(), generation.ids.begin(), generation.ids.end());
    context.Compress(generation);
    stored += generation.prompt.size() + generation.ids.size();
  }
  EXPECT_EQ(stored, conversation.size());
}

TEST(TokenContext, RestoresRandomPromptsAlsoAfterAResume) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    const auto draw = [&] {
      std::vector<int32_t> ids(random.Below(6));
      for (int32_t& id : ids) id = static_cast<int32_t>(random.Below(2));
      return ids;
    };
    TokenContext writer;
    TokenContext reader;
    for (int turn = 0; turn < 8; ++turn) {
      const std::vector<int32_t> prompt = draw();
      Generation generation{.prompt = prompt, .ids = draw()};
      writer.Compress(generation);
      ASSERT_EQ(reader.Expand(generation), prompt) << "seed " << seed;
      if (random.Chance(0.3)) writer = reader;
    }
  }
}

}  // namespace
}  // namespace warpsmith
