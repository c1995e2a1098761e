#include "common/wire/stored_causes.h"

#include <gtest/gtest.h>

#include "common/model/devices/worker_parts.h"
#include "common/model/outcomes/unsupported.h"
#include "common/wire/codec.h"
#include "common/wire/from_json.h"

namespace warpsmith {
namespace {

// Returns the outcome as a store reads it, and checks that a JSON file gives the same.
Outcome Reread(const Outcome& stored) {
  const Evaluation record{.outcome = stored};
  const Outcome decoded = Decode<Evaluation>(Encode(record)).value().outcome;
  Evaluation from_file;
  EXPECT_TRUE(FromJson(ToJson(record), from_file));
  EXPECT_EQ(from_file.outcome, decoded);
  return decoded;
}

TEST(StoredCauses, AnEarlierReleasesFailureGetsItsTrueKind) {
  EXPECT_EQ(Reread(Infrastructure{InfrastructureKind::kInternal,
                                  "Warpsmith does not support this valid code: graphs"}),
            UnsupportedCode("graphs"));
  EXPECT_EQ(Reread(Infrastructure{InfrastructureKind::kInternal,
                                  "the worker lacks the part `direct`: no `allow_direct`"}),
            Outcome(MissingPartFailure({kDirectPart, "no `allow_direct`"})));
  EXPECT_EQ(Reread(Infrastructure{InfrastructureKind::kOutOfMemory,
                                  "the solution refuses the host device's sizes, and more; use "
                                  "--exact-sizes or a GPU"}),
            RefusedSizes("more"));
  EXPECT_EQ(CauseOf(Reread(WrongOutput{
                {.pattern = "tl.dot rounds float32 inputs to TF32 by default, but this task needs "
                            "full precision: pass input_precision=\"ieee\""}})),
            Cause::kTf32);
}

TEST(StoredCauses, OtherFailuresStayAsTheyAre) {
  for (const Outcome& outcome : std::vector<Outcome>{
           Infrastructure{InfrastructureKind::kInternal, "the oracle died"},
           Infrastructure{InfrastructureKind::kBadTask, "the worker lacks the part `direct`"},
           Rejected{"Warpsmith does not support this valid code: graphs"}, WrongOutput{},
           UnsupportedCode("graphs")})
    EXPECT_EQ(Reread(outcome), outcome);
}

}  // namespace
}  // namespace warpsmith
