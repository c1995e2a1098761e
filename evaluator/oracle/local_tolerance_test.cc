#include "evaluator/oracle/local_tolerance.h"

#include <gtest/gtest.h>

#include <functional>

#include "common/base/random.h"
#include "evaluator/oracle/comparator.h"

namespace warpsmith {
namespace {

// An output of 32 rows of 256, whose element at a flat index is about as large as `loudness` says.
class UnevenOutput {
 public:
  using Loudness = std::function<double(size_t)>;
  static constexpr size_t kWidth = 256, kElements = 32 * kWidth;

  explicit UnevenOutput(const Loudness& loudness, std::vector<int64_t> shape = {32, kWidth})
      : exact_values_(View(exact.data(), Dtype::kFloat64, shape)),
        got_values_(View(got.data(), Dtype::kFloat32, shape)) {
    StripeMeter meter;
    for (int content = 0; content < 8; ++content) {
      Draw(loudness);
      meter.AddSizes(exact_values_, 0);
      meter.AddErrors(got_values_, exact_values_, 0);
      errors_.Merge(*ErrorsOf(got_values_, exact_values_, 0));
    }
    local = meter.Tolerance(spec_.rtol);
    Draw(loudness);
  }

  void Draw(const Loudness& loudness) {
    for (size_t i = 0; i < kElements; ++i) {
      exact[i] = loudness(i) * (1 + static_cast<double>(random_.Below(1000)) / 999);
      got[i] = static_cast<float>(exact[i]);
    }
  }

  bool IsRight() const {
    const Comparand c{.spec = &spec_,
                      .timed_case = {},
                      .rule = MakeRule(spec_, RmsOf(exact_values_, 0), errors_),
                      .expected = &exact_values_,
                      .got = &got_values_,
                      .local = local ? &*local : nullptr};
    const bool right = !Report(c).value();
    EXPECT_EQ(PassesByTensors(c).value(), right) << "the pass of a GPU disagrees";
    return right;
  }

  std::vector<double> exact = std::vector<double>(kElements);
  std::vector<float> got = std::vector<float>(kElements);
  std::optional<LocalTolerance> local;

 private:
  static Values View(void* data, Dtype dtype, const std::vector<int64_t>& shape) {
    const TensorView views[] = {{data, dtype, shape}};
    return ViewOf(views, DeviceKind::kHost, 0);
  }

  const OutputSpec spec_{.name = "y", .rtol = 1e-4};
  const Values exact_values_, got_values_;
  ErrorStats errors_;
  Random random_{3};
};

double EvenRowsLoud(size_t i) { return i / UnevenOutput::kWidth % 2 == 0 ? 1e9 : 1; }
double EvenColumnsLoud(size_t i) { return i % 2 == 0 ? 1e9 : 1; }
constexpr size_t kQuietPlace = UnevenOutput::kWidth + 1;

TEST(LocalTolerance, EqualRowsDoNotMakeAColumnQuietByChance) {
  constexpr int64_t kRows = 32, kWidth = 64;
  std::vector<double> exact(kRows * kWidth, 1);
  for (int64_t row = 0; row < kRows; ++row) exact[row * kWidth + 5] = 1e-5;
  const TensorView views[] = {{exact.data(), Dtype::kFloat64, {kRows, kWidth}}};
  const Values values = ViewOf(views, DeviceKind::kHost, 0);
  StripeMeter meter;
  for (int content = 0; content < 8; ++content) meter.AddSizes(values, 0);
  EXPECT_FALSE(meter.Tolerance(1e-4));
}

TEST(LocalTolerance, TheRoundingOfLoudPartsExcusesNothingInQuietOnes) {
  for (const auto loudness : {EvenRowsLoud, EvenColumnsLoud})
    for (const std::vector<int64_t>& shape : {std::vector<int64_t>{32, 256}, {8192}, {4, 8, 256}}) {
      UnevenOutput output(loudness, shape);
      EXPECT_TRUE(output.IsRight());
      output.got[kQuietPlace] *= 1.01f;
      EXPECT_FALSE(output.IsRight());
    }
}

TEST(LocalTolerance, ARowThatIsLoudForOnceMayRoundLikeALoudOne) {
  UnevenOutput output(EvenRowsLoud);
  output.Draw([](size_t) { return 1e9; });
  output.exact[kQuietPlace] = 3;  // what is left of two large numbers
  output.got[kQuietPlace] = 64;
  EXPECT_TRUE(output.IsRight());
}

TEST(LocalTolerance, AnEvenOutputNeedsNone) {
  EXPECT_FALSE(UnevenOutput([](size_t) { return 1.0; }).local);
}

}  // namespace
}  // namespace warpsmith
