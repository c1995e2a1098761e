#include "coordinator/core/safeguards.h"

#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using std::chrono::hours;
using testing::HasSubstr;

TEST(Safeguards, ABackupIsOldAfterTwoIntervals) {
  SafeguardHealth health{
      .backup_interval = hours(6), .knows_backup = true, .backup_age = hours(12)};
  EXPECT_TRUE(SafeguardWarningsOf(health, "").empty());
  health.backup_age = hours(13);
  EXPECT_EQ(SafeguardWarningsOf(health, "").at(0).problem,
            "the newest backup is 13 h old, although one is due every 6 h");
  health.knows_backup = false;
  EXPECT_THAT(SafeguardWarningsOf(health, "").at(0).problem, HasSubstr("no backup has been found"));
  health.backup_interval = {};
  EXPECT_TRUE(SafeguardWarningsOf(health, "").empty());
}

TEST(Safeguards, OnlyAnExpectedStandbyIsMissed) {
  EXPECT_TRUE(SafeguardWarningsOf({}, "").empty());
  EXPECT_TRUE(SafeguardWarningsOf({.standbys = 1, .expected_standbys = 1}, "").empty());
  EXPECT_EQ(SafeguardWarningsOf({.expected_standbys = 1}, "").at(0).safeguard, Safeguard::kStandby);
}

TEST_F(CoordinatorTest, TheStatusShowsFailingUploadsUntilTheyRecover) {
  const auto warnings = [&] { return std::get<ClusterStatus>(Ask(GetCluster{})).warnings; };
  LearnerJoins("learner");
  Do(SafeguardHealth{.upload_errors = {{"backups", "access denied"}}});
  LearnerSays("learner", Heartbeat{.object_store_error = "no route"});
  EXPECT_EQ(warnings().at(0).cause, "access denied");
  EXPECT_EQ(warnings().at(1).cause, "no route");
  Do(SafeguardHealth{});
  LearnerSays("learner", Heartbeat{});
  EXPECT_TRUE(warnings().empty());
}

TEST_F(CoordinatorTest, ABoundClientSeesAWarningWithoutTheStoragesError) {
  Do(SafeguardHealth{.upload_errors = {{"backups", "the key AKIA is unknown"}}});
  Do(ClientAsked{ClientId("client"), {1, GetCluster{}}, "vision"});
  const auto status = std::get<ClusterStatus>(Done<AnswerClient>().back().answer.reply);
  EXPECT_THAT(status.warnings.at(0).problem, HasSubstr("backups"));
  EXPECT_EQ(status.warnings.at(0).cause, "");
}

}  // namespace
}  // namespace warpsmith
