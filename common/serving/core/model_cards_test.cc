#include "common/serving/core/model_cards.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(ContextInModelCards, GivesAnAdapterTheContextOfItsBase) {
  const char* list = R"({"data": [{"id": "base", "max_model_len": 131072, "parent": null},
                                  {"id": "tuned", "max_model_len": null, "parent": "base"}]})";
  for (const char* model : {"", "base", "tuned"})
    EXPECT_EQ(ContextInModelCards(list, model), 131072) << model;
  EXPECT_EQ(ContextInModelCards(list, "other"), 0);
}

TEST(ContextInModelCards, ReadsTheListsOfHostedApis) {
  const char* list =
      R"([{"id": "a", "context_length": 8192}, {"id": "b", "context_window": 4096}])";
  EXPECT_EQ(ContextInModelCards(list, "a"), 8192);
  EXPECT_EQ(ContextInModelCards(list, "b"), 4096);
}

TEST(ContextInModelCards, ReturnsZeroWithoutAUsableLength) {
  for (const char* list : {"", "Not Found", R"({"data": []})", R"({"data": [7]})",
                           R"({"data": [{"id": "m", "max_model_len": -1}]})"})
    EXPECT_EQ(ContextInModelCards(list, "m"), 0) << list;
}

}  // namespace
}  // namespace warpsmith
