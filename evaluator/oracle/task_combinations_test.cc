// Every combination of dtype, comparison, distribution and shape works, or lint refuses it.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <set>

#include "tests/support/oracle_suites.h"

namespace warpsmith {
namespace {

std::string RandomTask(Random& random) {
  static constexpr auto kDtypes = EnumWords<Dtype>::kWords;
  static constexpr std::array kFloatInits{"normal", "{kind: normal, scale: 100}", "uniform",
                                          "{kind: uniform, low: -3, high: 2, fan: n}"};
  static constexpr std::array kOtherInits{"{kind: integer, low: 0, high: 100}",
                                          "{kind: integer, low: -9, high: 9}",
                                          "{kind: index, bound: n + 20}",
                                          "{kind: index, bound: 100, distinct: true}",
                                          "{kind: index, bound: n + 9, distinct: per_row}",
                                          "bits",
                                          "one_hot",
                                          "mask",
                                          "{kind: constant, value: 1}"};
  static constexpr std::array kCompares{"rtol: 1e-2",
                                        "rtol: 0, atol: 1",
                                        "compare: exact",
                                        "compare: ulp(1)",
                                        "compare: ulp(3)",
                                        "compare: quantized",
                                        "compare: index_by_value, index_into: x",
                                        "compare: index_by_value, index_into: x.double() * 2"};
  static constexpr std::array kShapes{"", "n", "m, n", "n, m", "m, 1, n", "m, n, 2"};
  static constexpr std::array kEdges{"{m: 1, n: 1}", "{m: 0, n: 3}", "{m: 2, n: 0}",
                                     "{m: 3, n: 5}"};
  const auto pick = [&](const auto& list) { return std::string(list[random.Below(list.size())]); };
  const std::string from = pick(kDtypes), compare = pick(kCompares), shape = pick(kShapes);
  const bool floating = from.find("float") != std::string::npos;
  const std::string init = floating && random.Chance(0.7) ? pick(kFloatInits) : pick(kOtherInits);
  const bool indices = compare.find("index") != std::string::npos;
  const std::string to = random.Chance(0.5) ? (indices ? "int64" : from) : pick(kDtypes);
  std::string body = "x.flip([-1]) if x.dim() > 0 else x.neg()";
  if (indices && random.Chance(0.8)) body = "x.argsort(dim=-1, stable=True)";
  // libtorch has few operations for these types.
  if (from.starts_with("float8") || from.starts_with("uint")) body.insert(1, ".double()");
  if (compare == "compare: quantized") body = "x.double().mul(0.7).round().clamp(0, 99)";
  std::string strides;
  if (shape == "m, n" && random.Chance(0.6))
    strides = random.Chance(0.5) ? ", strides: [1, m]" : ", strides: [2 * n + 3, 2]";
  return fmt::format(
      "    inputs: {{x: {{dtype: {}, shape: [{}], init: {}{}}}}}\n"
      "    outputs: {{y: {{dtype: {}, shape: [{}], {}}}}}\n"
      "    reference: |\n      def reference(x: Tensor) -> Tensor:\n"
      "          return ({}).contiguous().to(torch.{})\n"
      "    cases: {{train: [{{m: 4, n: 12}}], edge: [{}]}}\n",
      from, shape, init, strides, to, shape, compare, body, to, pick(kEdges));
}

TEST(TaskCombinations, WorkOrAreRefusedByLint) {
  OracleUnderTest oracle;
  std::map<CompareKind, int> worked;
  int refused = 0;
  for (uint64_t seed = 0; seed < 500; ++seed) {
    Random random(seed);
    const std::string fields = RandomTask(random);
    SCOPED_TRACE(fields);
    const auto task = ParseTask(fields);
    const std::string problems = task ? LintText(*task) : "error: static";
    if (problems.find("error: ") != std::string::npos) {
      ++refused;
      continue;
    }
    oracle.Again((seed + 1) << 16);
    EXPECT_EQ(oracle.Label(*task, ReferenceKernel(*task), Depth::kVerify, SingleBlock()), "correct")
        << oracle.Story();
    EXPECT_EQ(oracle.Label(*task, Honest([](const FakeRun&) {}), Depth::kVerify, SingleBlock()),
              "wrong_output")
        << oracle.Story();
    ++worked[task->outputs[0].compare];
  }
  EXPECT_GT(refused, 50);
  EXPECT_EQ(worked.size(), 5u);
  for (const auto& [kind, count] : worked) EXPECT_GT(count, 10) << ToString(kind);
}

Task IntegerTask(const std::string& compare) {
  return ParseTask(
             "    inputs: {x: {dtype: int64, shape: [n], init: {kind: integer, low: 0, high: "
             "99}}}\n"
             "    outputs: {y: {dtype: int64, shape: [n], compare: " +
             compare +
             "}}\n    reference: |\n      def reference(x: Tensor) -> Tensor:\n"
             "          return x * 45035996273704961 + 4000000000000000001\n"
             "    cases: {train: [{n: 50}]}\n")
      .value();
}

std::function<void(const FakeRun&)> AddToOneElement(int64_t steps) {
  return [steps](const FakeRun& run) { static_cast<int64_t*>(run.buffers[1])[5] += steps; };
}

TEST(IntegerOutputs, CountUlpsInExactSteps) {
  const Task task = IntegerTask("ulp(2)");
  OracleUnderTest oracle;
  for (const int64_t steps : {-3, -2, 2, 3})
    EXPECT_EQ(oracle.Label(task, ReferenceKernel(task, AddToOneElement(steps)), Depth::kVerify,
                           SingleBlock()),
              std::abs(steps) <= 2 ? "correct" : "wrong_output")
        << oracle.Story();
}

TEST(IntegerOutputs, AreReportedWithAllDigits) {
  const Task task = IntegerTask("exact");
  OracleUnderTest oracle;
  oracle.Label(task, ReferenceKernel(task, AddToOneElement(1)), Depth::kVerify, SingleBlock());
  const WrongOutputReport report = oracle.Get<WrongOutput>().report;
  const int64_t expected = report.expected_integer.value_or(0);
  EXPECT_EQ((expected - 4000000000000000001) % 45035996273704961, 0);
  EXPECT_THAT(oracle.Story(),
              testing::HasSubstr(fmt::format("[5]: expected {}, got {}", expected, expected + 1)));
}

TEST(MismatchText, ShowsEnoughDigitsToDiffer) {
  const WrongOutputReport report{.first_index = {0}, .expected = 1, .got = 1 + 0x1p-23};
  EXPECT_THAT(Describe(WrongOutput{report}), testing::HasSubstr("expected 1, got 1.000000119"));
}

std::string ScatterTask(const std::string& index, const std::string& expression) {
  return "    inputs:\n      x: {dtype: float32, shape: [m, n], init: normal}\n"
         "      slot: {dtype: int64, " +
         index +
         "}\n    outputs: {y: {dtype: float32, shape: [slots, n], rtol: 1e-5}}\n"
         "    reference: |\n      def reference(x: Tensor, slot: Tensor, slots: int) -> Tensor:\n"
         "          y = x.new_zeros([slots, x.size(1)])\n          return " +
         expression + "\n    cases: {train: [{m: 6, n: 4, slots: 300}]}\n";
}

TEST(RepeatedWrites, AreRefusedUnlessTheIndicesAreDistinct) {
  const std::pair<const char*, const char*> writes[] = {
      {"[m]", "y.index_copy(0, slot, x)"},
      {"[m]", "y.index_copy_(0, slots - 1 - slot, x)"},
      {"[m]", "y.index_put_([slot], x)"},
      {"[m, n]", "y.scatter(0, slot, x)"},
      {"[m, n]", "y.put_(slot, x)"}};
  for (const auto& [shape, write] : writes) {
    const std::string index = fmt::format("shape: {}, init: {{kind: index, bound: slots", shape);
    EXPECT_THAT(LintText(ScatterTask(index + "}", write)),
                testing::HasSubstr("error: the indices in input `slot` can repeat"))
        << write;
    EXPECT_EQ(LintText(ScatterTask(index + ", distinct: true}", write)), "") << write;
  }
}

TEST(RepeatedWrites, AreFoundInAnInPlaceUpdate) {
  EXPECT_THAT(
      LintText(
          "    inputs:\n      y: {dtype: float16, shape: [slots, n], init: normal}\n"
          "      x: {dtype: float16, shape: [m, n], init: normal}\n"
          "      slot: {dtype: int64, shape: [m], init: {kind: index, bound: slots}}\n"
          "    outputs: {y: {dtype: float16, shape: [slots, n], compare: exact}}\n"
          "    reference: |\n      def reference(y: Tensor, x: Tensor, slot: Tensor) -> Tensor:\n"
          "          return y.index_copy_(0, slot, x)\n"
          "    cases: {train: [{m: 6, n: 4, slots: 8}]}\n"),
      testing::HasSubstr("error: the indices in input `slot` can repeat"));
}

TEST(RepeatedWrites, AreAcceptedWhereTheirOrderDoesNotMatter) {
  const std::string index = "shape: [m], init: {kind: index, bound: slots}";
  for (const char* write :
       {"y.index_add(0, slot, x)", "y.index_put_([slot], x, True)", "y.index_put_([slot], x[0])"})
    EXPECT_EQ(LintText(ScatterTask(index, write)), "") << write;
}

TEST(DistinctIndices, NeverRepeatAndCoverTheirRange) {
  for (const bool per_row : {false, true}) {
    const int64_t count = per_row ? 6 : 24, bound = count + 2;
    const auto task = ParseTask(fmt::format(
        "    inputs: {{x: {{dtype: int32, shape: [m, n], init: {{kind: index, bound: {}, "
        "distinct: {}}}}}}}\n    outputs: {{y: {{dtype: int32, shape: [m, n], compare: exact}}}}\n"
        "    reference: |\n      def reference(x: Tensor) -> Tensor:\n          return x + 1\n"
        "    cases: {{train: [{{m: 4, n: 6}}]}}\n",
        bound, per_row ? "per_row" : "true"));
    ASSERT_TRUE(task) << task.error().message;
    std::set<int32_t> seen, first;
    const auto check = [&](const FakeRun& run) {
      const auto* x = static_cast<const int32_t*>(run.buffers[0]);
      for (int64_t at = 0; at < 24; at += count)
        EXPECT_EQ(std::ssize(std::set(x + at, x + at + count)), count);
      seen.insert(x, x + 24);
      first.insert(x[0]);
    };
    OracleUnderTest oracle;
    for (uint64_t seed = 1; seed <= 20; ++seed) {
      oracle.Again(seed << 16);
      EXPECT_EQ(oracle.Label(*task, ReferenceKernel(*task, check), Depth::kVerify, SingleBlock()),
                "correct");
    }
    EXPECT_EQ(std::ssize(seen), bound);
    EXPECT_EQ(*seen.rbegin(), bound - 1);
    EXPECT_GT(std::ssize(first), bound / 2);
  }
}

TEST(DistinctIndices, MustFitBelowTheirBound) {
  EXPECT_THAT(LintText(ScatterTask("shape: [m], init: {kind: index, bound: 5, distinct: true}",
                                   "y.index_copy(0, slot, x)")),
              testing::HasSubstr("6 distinct indices do not fit below the bound 5"));
}

TEST(ConstantInputs, AreNamedInAWarning) {
  EXPECT_THAT(
      LintText(
          ScatterTask("shape: [m], init: {kind: constant, value: 2}", "y.index_add(0, slot, x)")),
      testing::StartsWith("warning: input `slot` is constant, so a kernel could ignore it"));
}

TEST(IndexedIntermediates, AreCheckedByLint) {
  const auto lint = [](const std::string& into) {
    return LintText(
        "    inputs: {x: {dtype: float32, shape: [m, n], init: normal}}\n"
        "    outputs: {y: {dtype: int64, shape: [m], compare: index_by_value, index_into: '" +
        into +
        "'}}\n    reference: |\n      def reference(x: Tensor) -> Tensor:\n"
        "          return x.exp().argmax(-1)\n    cases: {train: [{m: 7, n: 9}]}\n");
  };
  EXPECT_EQ(lint("torch.exp(x) / n"), "");
  EXPECT_THAT(lint("z"), testing::HasSubstr("index_into names no input `z`"));
  EXPECT_THAT(lint("torch.exp(z)"), testing::HasSubstr("output `y`, index_into"));
  EXPECT_THAT(lint("x[:2]"), testing::HasSubstr("output `y` does not hold indices along an axis"));
}

}  // namespace
}  // namespace warpsmith
