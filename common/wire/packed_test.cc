#include "common/wire/packed.h"

#include <gtest/gtest.h>

#include "common/wire/codec.h"
#include "schema/worker.h"

namespace warpsmith {
namespace {

std::string SmallRecord() { return Encode(Evaluation{.log = "a line of the compiler's"}); }

TEST(Packed, WhatIsCutOrTooLargeIsCorrupt) {
  const std::string record = SmallRecord(), packed = Pack(record);
  for (size_t size = 0; size < packed.size(); ++size) {
    std::string_view cut(packed.data(), size);
    EXPECT_FALSE(Unpack(cut, record.size())) << size;
  }
  std::string_view whole = packed;
  EXPECT_FALSE(Unpack(whole, record.size() - 8));
}

TEST(Packed, ARecordComesBackAndWhatFollowsItStays) {
  const std::string record = SmallRecord(), kept = Pack(record) + "checksum";
  EXPECT_LT(kept.size(), record.size() / 2);
  EXPECT_TRUE(IsPacked(kept));
  EXPECT_FALSE(IsPacked(record));
  std::string_view bytes = kept;
  EXPECT_EQ(Unpack(bytes, record.size()).value(), record);
  EXPECT_EQ(bytes, "checksum");
}

}  // namespace
}  // namespace warpsmith
