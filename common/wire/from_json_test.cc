#include "common/wire/from_json.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/wire/filled.h"
#include "schema/child.h"
#include "schema/client.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

template <typename T>
std::string Trouble(const std::string& json) {
  T record;
  const Status read = FromJson(Json::parse(json), record);
  return read ? "" : read.error().message;
}

TEST(FromJson, WhatIsWrongIsNamedWithItsPlace) {
  EXPECT_THAT(Trouble<Evaluation>("[]"), HasSubstr("no Evaluation"));
  EXPECT_EQ(Trouble<Evaluation>(R"({"device": {"sm_count": "8"}})"),
            "device: sm_count: wrong type or range for this number or boolean");
  EXPECT_EQ(Trouble<Evaluation>(R"({"stages": [{}, {"stage": "brewing"}]})"),
            "stages: [1]: stage: \"brewing\" is not a value that this release knows");
  EXPECT_THAT(Trouble<Evaluation>(R"({"outcome": {"burnt": {}}})"), HasSubstr("burnt"));
  EXPECT_THAT(Trouble<Evaluation>(R"({"outcome": "correct"})"), HasSubstr("outcome"));
  EXPECT_THAT(Trouble<Evaluation>(R"({"log": 7})"), HasSubstr("log: not a string"));
}

TEST(FromJson, AMemberThatIsMissingIsFreshAndOneThatIsUnknownIsPassedOver) {
  Evaluation read;
  ASSERT_TRUE(FromJson(Json::parse(R"({"candidate_hash": "ab", "of_tomorrow": [1]})"), read));
  EXPECT_EQ(read, Evaluation{.candidate_hash = "ab"});
}

template <typename T>
void ComesBack() {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    const T record = Filler(seed).Make<T>();
    T read;
    const Status status = FromJson(ToJson(record), read);
    ASSERT_TRUE(status) << status.error().message;
    ASSERT_EQ(read, record) << "seed " << seed;
  }
}

TEST(FromJson, EveryRecordComesBackAsItWas) {
  ComesBack<Evaluation>();
  ComesBack<Task>();
  ComesBack<CompiledCandidate>();
}

}  // namespace
}  // namespace warpsmith
