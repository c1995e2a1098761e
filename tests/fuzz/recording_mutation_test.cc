// Gives the recording target seeded mutations of its corpus. Most mutations change a number,
// because byte-level fuzzing rarely produces an address or a size at a boundary.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <string>

#include "common/base/parse.h"
#include "common/base/random.h"
#include "common/runtime/files.h"
#include "evaluator/recorder/core/recording_format.h"
#include "tests/fuzz/target.h"
#include "tests/support/mutation_count.h"

namespace warpsmith {
namespace {

constexpr int kMutantsPerRecording = 1500;
constexpr const char* kDigits = "0123456789";

std::string NearbyNumber(uint64_t number, Random& random) {
  constexpr uint64_t kAddressStride = uint64_t{1} << 33;
  const uint64_t power = uint64_t{1} << random.Below(64);
  const std::array<uint64_t, 9> numbers = {number + random.Below(130),
                                           number - random.Below(130),
                                           number + kAddressStride,
                                           number - kAddressStride,
                                           number * 2,
                                           random.Below(3),
                                           power,
                                           power - 1,
                                           0 - power};
  return (random.Chance(0.05) ? "-" : "") + std::to_string(numbers[random.Below(numbers.size())]);
}

void MutateRecording(std::string& line, Random& random) {
  const size_t at = random.Below(line.size());
  if (random.Chance(0.05)) {
    line[at] = static_cast<char>(random.Bits());
  } else if (random.Chance(0.05)) {
    line.insert(at, line.substr(random.Below(line.size()), random.Below(200)));
  } else if (const size_t digit = line.find_first_of(kDigits, at); digit != std::string::npos) {
    const size_t start = line.find_last_not_of(kDigits, digit) + 1;
    const size_t length = line.find_first_not_of(kDigits, digit) - start;
    if (const auto number = ParseWhole<uint64_t>(line.substr(start, length)))
      line.replace(start, length, NearbyNumber(*number, random));
  }
}

TEST(RecordingFuzz, MutantsAreRejectedOrStayInsideTheirBuffers) {
  int parsed = 0;
  for (const auto& file : std::filesystem::directory_iterator(WARPSMITH_RECORDINGS)) {
    const std::string original = ReadFile(file.path()).value();
    ASSERT_TRUE(ParseRecording(original)) << file.path();
    Random random(original.size());
    for (int i = 0; i < MutationCount(kMutantsPerRecording); ++i) {
      std::string line = original;
      for (uint64_t left = 1 + random.Below(3); left > 0; --left) MutateRecording(line, random);
      parsed += ParseRecording(line) ? 1 : 0;
      // The target aborts if an accepted plan breaks an invariant.
      LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(line.data()), line.size());
    }
  }
  EXPECT_GT(parsed, MutationCount(kMutantsPerRecording));
}

}  // namespace
}  // namespace warpsmith
