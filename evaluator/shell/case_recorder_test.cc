#include "evaluator/shell/case_recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <utility>
#include <vector>

#include "common/model/outcomes/outcome.h"

namespace warpsmith {
namespace {

// Lists the size of each case that it records, and fails for the size `failing`.
class ListingRecorder : public Recorder {
 public:
  ListingRecorder(std::vector<int64_t>& sizes, int64_t failing)
      : sizes_(sizes), failing_(failing) {}

  RecordResult Record(const RecordRequest& request) override {
    sizes_.push_back(request.dims.at("n"));
    if (sizes_.back() == failing_) return ResourceError{"too slow"};
    return Recording{};
  }

 private:
  std::vector<int64_t>& sizes_;
  int64_t failing_;
};

class RecordAhead : public ::testing::Test {
 public:
  RecordAhead() {
    task.outputs = {{.name = "y", .shape = {"n"}}};
    task.host_cases = {{CaseRole::kEdge, {{"n", 3}}}, {CaseRole::kTrain, {{"n", 500}}}};
  }

  // Returns the sizes of the cases that reached the recorder.
  std::vector<int64_t> Recorded(CaseRecorder::Options options, std::optional<uint64_t> seed = {}) {
    std::vector<int64_t> sizes;
    CaseRecorder recorder(std::make_unique<ListingRecorder>(sizes, failing), cache,
                          std::move(options));
    ahead = recorder.RecordAhead(task, {.form = CandidateForm::kLauncher}, {}, {0, 1}, seed, false);
    return sizes;
  }

  Task task;
  RecordingCache cache{1 << 20};
  int64_t failing = -1;
  PrerecordedCases ahead;
};

TEST_F(RecordAhead, CachesByCandidateExceptForConfirmations) {
  EXPECT_THAT(Recorded({.key = "a"}), ::testing::ElementsAre(3, 500));
  EXPECT_THAT(Recorded({.key = "a"}), ::testing::IsEmpty());
  EXPECT_EQ(ahead.cases.size(), 2U);
  EXPECT_EQ(Recorded({.key = "b"}).size(), 2U);
  EXPECT_EQ(Recorded({.key = "a", .fresh = true}).size(), 2U);
}

TEST_F(RecordAhead, IncludesTheUnlistedCaseOfTheSeed) {
  const std::vector<int64_t> sizes = Recorded({.key = "a"}, 7);
  ASSERT_EQ(sizes.size(), 3U);
  EXPECT_THAT(sizes[2], ::testing::AllOf(::testing::Gt(3), ::testing::Lt(500)));
}

TEST_F(RecordAhead, StopsAtAFailureAndDoesNotCacheIt) {
  failing = 3;
  EXPECT_THAT(Recorded({.key = "a"}, 7), ::testing::ElementsAre(3));
  EXPECT_EQ(ahead.failure, Outcome(ResourceError{"too slow"}));
  EXPECT_EQ(ahead.cases.at(0).failure, ahead.failure);
  EXPECT_THAT(Recorded({.key = "a"}), ::testing::ElementsAre(3));
}

}  // namespace
}  // namespace warpsmith
