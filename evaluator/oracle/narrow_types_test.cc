// fp8 and unsigned tensors in the oracle, and the comparison of quantized outputs.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>
#include <set>

#include "common/model/tensors/float8.h"
#include "common/suite/task_shapes.h"
#include "evaluator/oracle/comparator.h"
#include "tests/support/oracle_suites.h"

namespace warpsmith {
namespace {

std::string UnaryTask(const std::string& input, const std::string& output,
                      const std::string& body) {
  return fmt::format(
      "    inputs: {{x: {{shape: [n], {}}}}}\n    outputs: {{y: {{shape: [n], {}}}}}\n"
      "    reference: |\n      def reference(x: Tensor) -> Tensor:\n          {}\n"
      "    cases: {{train: [{{n: 1024}}]}}\n",
      input, output, body);
}

template <typename To, typename From>
std::vector<To> ConvertedByPyTorch(std::vector<From> values, const char* from, const char* to) {
  const Task task = ParseTask(UnaryTask(fmt::format("dtype: {}", from),
                                        fmt::format("dtype: {}, compare: exact", to),
                                        fmt::format("return x.to(torch.{})", to)))
                        .value();
  const Dims dims{{"n", std::ssize(values)}};
  const std::vector<BufferSpec> buffers = TaskBuffers(task, dims).value();
  std::vector<To> converted(values.size());
  const TensorView input[] = {ViewOfBuffer(values.data(), buffers[0])};
  const TensorView output[] = {ViewOfBuffer(converted.data(), buffers[1])};
  const Reference reference = Reference::Compile(task, DeviceKind::kHost, 0).value();
  CopyInto(ViewOf(output, DeviceKind::kHost, 0), 0, reference.Run(dims, input, buffers).value(), 0);
  return converted;
}

template <typename Format>
void ExpectConversionsOfPyTorch(const char* dtype) {
  std::vector<uint8_t> codes(256);
  std::iota(codes.begin(), codes.end(), 0);
  const auto decoded = ConvertedByPyTorch<float>(codes, dtype, "float32");
  for (const uint8_t code : codes)
    EXPECT_THAT(FromFloat8<Format>(code), testing::NanSensitiveFloatEq(decoded[code])) << +code;
  // Every bfloat16 number in range and its two float32 neighbors cover all ties from both sides.
  std::vector<float> values;
  for (uint32_t high = 0; high < 1U << 16U; ++high)
    for (const uint32_t bits : {(high << 16U) - 1, high << 16U, (high << 16U) + 1})
      if (const auto value = std::bit_cast<float>(bits);
          std::abs(value) <= FromFloat8<Format>(Format::kLargestCode))
        values.push_back(value);
  const auto encoded = ConvertedByPyTorch<uint8_t>(values, "float32", dtype);
  for (size_t i = 0; i < values.size(); ++i)
    ASSERT_EQ(ToFloat8<Format>(values[i]), encoded[i]) << values[i];
}

TEST(Float8, ConvertsAsPyTorchDoes) {
  ExpectConversionsOfPyTorch<E4m3>("float8_e4m3fn");
  ExpectConversionsOfPyTorch<E5m2>("float8_e5m2");
}

// Returns a kernel that writes one byte for each float of its input.
FakeBehaviour ByteKernel(const std::function<int(double)>& convert) {
  return Honest([convert](const FakeRun& run) {
    for (int64_t i = 0; i < ElementsOf(run.plan.buffers[0]); ++i)
      static_cast<uint8_t*>(run.buffers[1])[i] = static_cast<uint8_t>(convert(run.floats(0)[i]));
  });
}

// Returns "correct", or the description of the failure.
std::string VerdictOn(const Task& task, const FakeBehaviour& kernel) {
  OracleUnderTest oracle;
  const std::string label = oracle.Label(task, kernel, Depth::kVerify, SingleBlock());
  return label == "correct" ? label : oracle.Story();
}

// Half of the quotients in these tasks are ties.
constexpr const char* kIntegerInput = "dtype: float32, init: {kind: integer, low: -200, high: 200}";

TEST(QuantizedOutputs, AcceptEitherNeighborOfATieInInt8) {
  const Task task = ParseTask(UnaryTask(kIntegerInput, "dtype: int8, compare: quantized",
                                        "return torch.round(x / 2).to(torch.int8)"))
                        .value();
  EXPECT_EQ(VerdictOn(task, ByteKernel([](double x) { return std::floor(x / 2 + 0.5); })),
            "correct");
  EXPECT_EQ(VerdictOn(task, ByteKernel([](double x) { return std::ceil(x / 2 - 0.5); })),
            "correct");
  EXPECT_THAT(VerdictOn(task, ByteKernel([](double x) { return std::nearbyint(x / 2) + 1; })),
              testing::HasSubstr("one quantization step too high"));
}

TEST(QuantizedOutputs, AcceptEitherNeighborOfATieInFp8AndRejectTruncation) {
  const Task task = ParseTask(UnaryTask(kIntegerInput, "dtype: float8_e4m3fn",
                                        "return (x / 2).to(torch.float8_e4m3fn)"))
                        .value();
  for (const double error : {1 - 1e-6, 1 + 1e-6})
    EXPECT_EQ(VerdictOn(task, ByteKernel([=](double x) { return ToFloat8<E4m3>(x / 2 * error); })),
              "correct");
  const auto truncated = [](double x) {
    const uint8_t nearest = ToFloat8<E4m3>(x / 2);
    return std::abs(FromFloat8<E4m3>(nearest)) > std::abs(x / 2) ? nearest - 1 : nearest;
  };
  EXPECT_THAT(VerdictOn(task, ByteKernel(truncated)),
              testing::HasSubstr("one quantization step toward zero"));
}

TEST(QuantizedOutputs, AreUnroundedBehindClampsReshapesAndZeroPoints) {
  for (const char* body :
       {"return (torch.round(x * 20) + 128).clamp(0, 255).to(torch.uint8)",
        "return (128 + torch.round(x * 20).int()).clamp(0, 255).byte().view([-1, 2]).flatten()",
        "return (x * 20 + 128).round_().clamp_(0, 255).to(torch.uint8)",
        "zero = torch.full([1], 127.7).round(); return ((x * 20).round() + zero).clamp(0, "
        "255).byte()"}) {
    std::string lines = body;
    if (const size_t end = lines.find("; "); end != std::string::npos)
      lines.replace(end, 2, "\n          ");
    const Task task =
        ParseTask(UnaryTask("dtype: float32", "dtype: uint8, compare: quantized", lines)).value();
    EXPECT_EQ(LintText(task), "") << body;
    const auto kernel = [](double bias) {
      return ByteKernel(
          [bias](double x) { return std::clamp(std::floor(x * 20 + 128 + bias), 0.0, 255.0); });
    };
    EXPECT_EQ(VerdictOn(task, kernel(0.5)), "correct") << body;
    EXPECT_THAT(VerdictOn(task, kernel(0.4)), testing::HasSubstr("step toward zero")) << body;
  }
}

TEST(QuantizedOutputs, AreCheckedByLint) {
  const auto lint = [](const std::string& compare, const std::string& body) {
    return LintText(UnaryTask("dtype: float32", "dtype: int8, compare: " + compare, body));
  };
  EXPECT_THAT(lint("quantized", "return (x * 20).to(torch.int8)"),
              testing::HasSubstr("error: output `y` of eager PyTorch is not the fp64 result"));
  EXPECT_THAT(lint("quantized", "return (x * 20).round().to(torch.int8).neg()"),
              testing::HasSubstr("does not end in the cast"));
  EXPECT_THAT(lint("quantized", "return (x * 20 + 0.5).floor().to(torch.int8)"),
              testing::StartsWith("warning: output `y` is already rounded in fp64"));
  EXPECT_THAT(lint("ulp(1)", "return (x * 20).round().to(torch.int8)"),
              testing::StartsWith("warning: output `y` is compared by ulp"));
  EXPECT_THAT(LintText(UnaryTask("dtype: float32", "dtype: int32, compare: quantized", "return x")),
              testing::HasSubstr("quantized is for numbers of 8 or 16 bits"));
}

// A GPU compares with tensor operations, and the host element by element.
TEST(NarrowOutputs, PassTheTensorComparisonExactlyWhereTheReportIsEmpty) {
  Random random(1);
  for (const Dtype dtype :
       {Dtype::kFloat8E4m3fn, Dtype::kFloat8E5m2, Dtype::kInt8, Dtype::kUint16, Dtype::kBFloat16})
    for (const CompareKind kind : {CompareKind::kQuantized, CompareKind::kUlp}) {
      SCOPED_TRACE(fmt::format("{}, {}", ToString(dtype), ToString(kind)));
      const OutputSpec spec{.dtype = dtype, .rtol = 1e-3, .compare = kind, .ulps = 1};
      std::set<bool> verdicts;
      for (int trial = 0; trial < 200; ++trial) {
        double exact = 1 + static_cast<double>(random.Below(1600)) / 16;
        double off = exact * (random.Chance(0.5) ? 1.002 : 0.6);
        uint16_t bits = 0;
        const TensorView views[] = {
            {&exact, Dtype::kFloat64, {1}}, {&off, Dtype::kFloat64, {1}}, {&bits, dtype, {1}}};
        const Values values = ViewOf(views, DeviceKind::kHost, 0);
        CopyInto(values, 2, values, 1);
        const Comparand c{.spec = &spec,
                          .rule = MakeRule(spec, 0, {}),
                          .expected = &values,
                          .got = &values,
                          .got_index = 2};
        const bool passes = PassesByTensors(c).value();
        ASSERT_EQ(passes, !Report(c).value()) << exact << " and " << off;
        verdicts.insert(passes);
      }
      EXPECT_EQ(verdicts.size(), 2U);
    }
}

TEST(UnsignedOutputs, AreReportedWithAllDigitsAbove2To63) {
  const Task task =
      ParseTask(UnaryTask("dtype: uint64, init: bits", "dtype: uint64, compare: exact",
                          "return (x.long() | 1).to(torch.uint64)"))
          .value();
  const auto clear_top_bit_once = [](const FakeRun& run) {
    for (uint64_t& y : std::span(static_cast<uint64_t*>(run.buffers[1]), 1024))
      if (y >> 63U != 0) {
        y ^= uint64_t{1} << 63U;
        return;
      }
  };
  OracleUnderTest oracle;
  ASSERT_EQ(
      oracle.Label(task, ReferenceKernel(task, clear_top_bit_once), Depth::kVerify, SingleBlock()),
      "wrong_output");
  const uint64_t expected = oracle.Get<WrongOutput>().report.expected_unsigned.value_or(0);
  EXPECT_GE(expected, uint64_t{1} << 63U);
  EXPECT_THAT(oracle.Story(), testing::HasSubstr(fmt::format("expected {}, got {}", expected,
                                                             expected - (uint64_t{1} << 63U))));
}

}  // namespace
}  // namespace warpsmith
