#include "evaluator/oracle/task_filters.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/runtime/files.h"
#include "common/wire/json.h"
#include "evaluator/oracle/lint.h"
#include "evaluator/oracle/reference.h"
#include "tests/support/fake_oracle_device.h"
#include "tools/synthesis/synthesize.h"
#include "tools/synthesis/testing.h"

namespace warpsmith {
namespace {

Json FilterRequestOf(const std::string& expression, const std::string& ablated,
                     const std::string& rounded = "") {
  const std::string head = "def reference(x: Tensor, b: Tensor) -> Tensor: return ";
  return {{"suite",
           "suite: s\ntasks:\n  - id: t\n    inputs: {x: {dtype: float32, shape: [n], init: "
           "normal}, b: {dtype: float32, shape: [n], init: normal}}\n    outputs: {y: {dtype: "
           "float32, shape: [n], rtol: 1e-4}}\n    cases: {train: [{n: 512}]}\n    reference: |\n"
           "      " +
               head + expression + "\n"},
          {"rounded_reference", head + (rounded.empty() ? expression : rounded) + "\n"},
          {"ablated_references", Json::array({head + ablated + "\n"})},
          {"gpu_samples", Json::array()}};
}

Json FilterRequestOf(const synthesis::FilterRequest& request) {
  return {{"suite", request.suite},
          {"rounded_reference", request.rounded_reference},
          {"ablated_references", request.ablated_references},
          {"gpu_samples", request.gpu_samples}};
}

// Returns the synthesizer's request for a task of the quickstart's seed and families.
synthesis::FilterRequest QuickstartRequest(const std::string& id) {
  synthesis::FilterRequest found;
  const auto search = [&](std::span<const synthesis::FilterRequest> requests)
      -> Result<std::vector<synthesis::FilterVerdict>> {
    for (const synthesis::FilterRequest& request : requests)
      if (request.suite.find(id) != std::string::npos) found = request;
    if (!found.suite.empty()) return Fail(ErrorCode::kInternal, "the search has ended");
    return std::vector<synthesis::FilterVerdict>(requests.size());
  };
  EXPECT_FALSE(synthesis::Synthesize({.seed = 1,
                                      .count = 2000,
                                      .families = {"elementwise", "reduction"},
                                      .execute = search,
                                      .max_batch = 20}));
  return found;
}

Result<std::string> FilterVerdicts(const Json& requests) {
  ConfigureTorch(1);
  ASSIGN_OR_RETURN(const TempDirectory folder, TempDirectory::Make("filters"));
  RETURN_IF_ERROR(WriteFileAtomically(folder.path() / "requests", requests.dump()));
  LintSettings settings{.processes = 2};
  settings.open = [](DeviceKind) -> Result<std::unique_ptr<OracleDevice>> {
    return std::make_unique<FakeOracleDevice>();
  };
  return FilterTasks(folder.path() / "requests", settings);
}

TEST(TaskFilters, NameTheFilterThatDropsEachTask) {
  const auto verdicts = FilterVerdicts(Json::array({
      FilterRequestOf("torch.relu(x + b)", "x + b"),
      FilterRequestOf("torch.relu(x + b)", "torch.sum(x + b)"),
      FilterRequestOf("(x + 1e6) - 1e6 + b", "x + 1e6 + b", "(x + 1e6).float().double() - 1e6 + b"),
      FilterRequestOf("torch.relu(torch.abs(x + b))", "torch.abs(x + b)"),
      FilterRequestOf("torch.softmax(x + b + 2.0, 0)", "torch.softmax(x + b, 0)"),
      FilterRequestOf("torch.tanh(x) + b * 1e-4", "x + b * 1e-4"),
      FilterRequestOf("x.add_(b) * 2.0", "x + b"),
      FilterRequestOf("torch.softmax((x + b) * 20.0, 0) + b * 1e-6", "x + b"),
      FilterRequestOf("1.0 + (x + b) * 2e-4", "x + b"),
      FilterRequestOf("x + b * 2e-4", "x + b"),
      FilterRequestOf("torch.relu(x + b - 2.0)", "x + b"),
  }));
  ASSERT_TRUE(verdicts) << verdicts.error().message;
  EXPECT_EQ(*verdicts,
            "passed\npassed\nprecision\nablation\nablation\nlint\nlint\nvariation\nvariation\n"
            "variation\npassed\n");
}

TEST(TaskFilters, DropATaskThatIsConstantOnlyAtItsGpuLengths) {
  synthesis::FilterRequest request = QuickstartRequest("relu_mul_amin_silu_ca907a81");
  ASSERT_EQ(request.gpu_samples.size(), 2u);
  const auto verdicts = FilterVerdicts(Json::array({FilterRequestOf(request)}));
  ASSERT_TRUE(verdicts) << verdicts.error().message;
  EXPECT_EQ(*verdicts, "variation\n");

  Task task = synthesis::ParseSynthesizedSuite(request.suite).value().tasks[0];
  const Reference reference = Reference::Compile(task, DeviceKind::kHost, 0).value();
  FakeOracleDevice device;
  EXPECT_TRUE(LintTask(task, reference, device));
  task.host_cases = {{CaseRole::kTrain, request.gpu_samples[0]}};
  const Status linted = LintTask(task, reference, device);
  ASSERT_FALSE(linted);
  EXPECT_THAT(linted.error().message, testing::HasSubstr("zeros would pass"));
}

TEST(TaskFilters, CheckEveryGpuSample) {
  // The mean of n values varies by 1 / sqrt(n).
  Json request;
  request["suite"] =
      "suite: s\ntasks:\n  - id: t\n    inputs: {x: {dtype: float32, shape: [m, n], init: normal}}"
      "\n    outputs: {y: {dtype: float32, shape: [m], rtol: 1e-4}}\n"
      "    cases: {train: [{m: 32, n: 8}]}\n    reference: |\n"
      "      def reference(x: Tensor) -> Tensor: return torch.mean(x, [1]) + 50.0\n";
  request["rounded_reference"] =
      "def reference(x: Tensor) -> Tensor: return (torch.mean(x, [1]) + 50.0).float().double()\n";
  request["ablated_references"] = Json::array();
  Json requests = Json::array();
  for (const std::vector<int64_t>& lengths :
       {std::vector<int64_t>{16, 20}, {4096, 20}, {16, 4096}}) {
    request["gpu_samples"] = Json::array();
    for (const int64_t n : lengths) request["gpu_samples"].push_back({{"m", 32}, {"n", n}});
    requests.push_back(request);
  }
  const auto verdicts = FilterVerdicts(requests);
  ASSERT_TRUE(verdicts) << verdicts.error().message;
  EXPECT_EQ(*verdicts, "passed\nvariation\nvariation\n");
}

TEST(TaskFilters, ABrokenRequestIsAnErrorAndNotAVerdict) {
  EXPECT_FALSE(FilterVerdicts(Json::array({FilterRequestOf("x + b", "torch.missing(x)")})));
  EXPECT_FALSE(FilterVerdicts(Json::array({Json::object()})));
}

}  // namespace
}  // namespace warpsmith
