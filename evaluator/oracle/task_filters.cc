#include "evaluator/oracle/task_filters.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <utility>
#include <vector>

#include "common/runtime/files.h"
#include "common/suite/filter.h"
#include "common/suite/suite_file.h"
#include "common/suite/task_shapes.h"
#include "common/wire/json.h"
#include "evaluator/oracle/bounds.h"
#include "evaluator/oracle/comparator.h"
#include "evaluator/oracle/forked_pool.h"
#include "evaluator/oracle/guesses.h"
#include "evaluator/oracle/lint.h"
#include "evaluator/oracle/lint_cache.h"

namespace warpsmith {
namespace {

using synthesis::Filter;
using synthesis::FilterVerdict;

constexpr uint64_t kFilterSeed = 0xF117;
// Each margin is a multiple of the task's tolerance. A float32 library is a few times less accurate
// than the rounded reference.
constexpr double kPrecisionMargin = 0.25;
// A removed operator or a redrawn input must change some element by this much.
constexpr double kChangeMargin = 10;
// The lint rejects a task if a guess is within the tolerance in nine of ten elements that differ
// from it. The filter demands more, so that its verdict holds for other data and larger batches.
// One in kFarOneIn of those elements must be beyond the margin, and at least kMinFarElements.
constexpr double kVariationMargin = 3;
constexpr int64_t kFarOneIn = 4;
constexpr int64_t kMinFarElements = 8;
// A child returns one of these, or the number of a filter.
constexpr int kTaskPassed = -1, kFilterFailed = -2;

struct TaskToFilter {
  Task task;
  std::string rounded_reference;
  std::vector<std::string> ablated_references;
  std::vector<Dims> gpu_samples;
};

struct FilterReferences {
  Reference whole, rounded;
  std::vector<Reference> ablated;
};

Result<std::vector<TaskToFilter>> ReadFilterRequests(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(const std::string text, ReadFile(path));
  const auto no_starter = [](const std::string& name) -> Result<std::string> {
    return Fail(ErrorCode::kNotFound, name);
  };
  std::vector<TaskToFilter> tasks;
  try {
    for (const Json& request : ParseJsonOrThrow(text)) {
      ASSIGN_OR_RETURN(Suite suite, ParseSuite(request.at("suite").get<std::string>(),
                                               "synthesized task", no_starter));
      tasks.push_back({std::move(suite.tasks.at(0)), request.at("rounded_reference"),
                       request.at("ablated_references"), request.at("gpu_samples")});
    }
  } catch (const std::exception& exception) {
    return Fail(ErrorCode::kInvalidInput, path.string() + ": " + exception.what());
  }
  return tasks;
}

Result<FilterReferences> CompileFilterReferences(const TaskToFilter& filtered) {
  Task task = filtered.task;
  const auto compile = [&](const std::string& text) {
    task.reference = text;
    return Reference::Compile(task, DeviceKind::kHost, 0);
  };
  FilterReferences references;
  ASSIGN_OR_RETURN(references.whole, compile(filtered.task.reference));
  ASSIGN_OR_RETURN(references.rounded, compile(filtered.rounded_reference));
  for (const std::string& text : filtered.ablated_references) {
    ASSIGN_OR_RETURN(references.ablated.emplace_back(), compile(text));
  }
  return references;
}

// Holds the input data of one case, and the result for it. All references run in float64. The
// errors of float32 differ between CPUs, and would decide the verdicts near a threshold.
class FilteredCase {
 public:
  FilteredCase(const Task& task, const Case& of, std::vector<BufferSpec> buffers,
               OracleDevice& device)
      : task_(task),
        case_(of),
        buffers_(std::move(buffers)),
        device_(device),
        inputs_(device, task, of.dims, buffers_) {}

  Result<FilterVerdict> Run(const FilterReferences& references) {
    RETURN_IF_ERROR(inputs_.Allocate());
    RETURN_IF_ERROR(inputs_.Fill(kFilterSeed));
    ASSIGN_OR_RETURN(exact_, Compute(references.whole));
    exact_rms_ = RmsOf(exact_, 0);
    ASSIGN_OR_RETURN(const Values rounded, Compute(references.rounded));
    ASSIGN_OR_RETURN(const bool accurate, Matches(rounded, kPrecisionMargin));
    if (!accurate) return Filter::kPrecision;
    if (case_.role != CaseRole::kEdge && !Varies(rounded)) return Filter::kVariation;
    if (case_.role != CaseRole::kTrain) return std::nullopt;
    for (const Reference& ablated : references.ablated) {
      ASSIGN_OR_RETURN(const bool changes, ChangesOutput(ablated));
      if (!changes) return Filter::kAblation;
    }
    for (size_t input = 0; input < task_.inputs.size(); ++input) {
      RETURN_IF_ERROR(inputs_.Refill(input, kFilterSeed + 1));
      ASSIGN_OR_RETURN(const bool changes, ChangesOutput(references.whole));
      if (!changes) return Filter::kLint;
      RETURN_IF_ERROR(inputs_.Refill(input, kFilterSeed));
    }
    return std::nullopt;
  }

 private:
  Result<Values> Compute(const Reference& reference) const {
    return reference.RunExact(case_.dims, inputs_.views(), buffers_);
  }

  // Unlike a candidate, `got` has no allowance for eager PyTorch's own error.
  Result<bool> Matches(const Values& got, double margin) const {
    OutputSpec output = task_.outputs[0];
    output.rtol *= margin;
    return Passes({.spec = &output,
                   .rule = MakeRule(output, exact_rms_, {}),
                   .expected = &exact_,
                   .got = &got,
                   .device = &device_});
  }

  // A reference that fails or that returns another shape changes the output.
  Result<bool> ChangesOutput(const Reference& reference) const {
    const auto got = Compute(reference);
    if (!got && got.error().code == ErrorCode::kInvalidInput) return true;
    if (!got) return tl::unexpected(got.error());
    ASSIGN_OR_RETURN(const bool same, Matches(*got, kChangeMargin));
    return !same;
  }

  // Returns whether the output is far from every constant and from every input. The median stands
  // for any value that most elements are near.
  bool Varies(const Values& output) const {
    std::vector<Values> guesses;
    for (const double constant : {0.0, SummaryOf(output, 0).mean, MedianOf(output, 0)})
      guesses.push_back(FilledLike(output, 0, constant));
    const Values inputs = ViewOf(inputs_.views(), DeviceKind::kHost, 0);
    for (size_t input = 0; input < inputs.size(); ++input)
      if (Values copy = ReshapedLike(inputs, input, output, 0); !copy.empty())
        guesses.push_back(std::move(copy));
    const double rtol = kVariationMargin * task_.outputs[0].rtol;
    return std::ranges::all_of(guesses, [&](const Values& guess) {
      const GuessErrors errors = CountGuessErrors(output, guess, rtol * exact_rms_, rtol);
      const int64_t fewest = std::clamp<int64_t>(errors.elements / kFarOneIn, 1, kMinFarElements);
      return errors.far >= std::max(fewest, errors.wrong / kFarOneIn);
    });
  }

  const Task& task_;
  const Case& case_;
  std::vector<BufferSpec> buffers_;
  OracleDevice& device_;
  DrawnInputs inputs_;
  Values exact_;
  double exact_rms_ = 0;
};

Result<FilterVerdict> FilterTask(const TaskToFilter& filtered, const LintCache& cache,
                                 OracleDevice& device) {
  const Task& task = filtered.task;
  ASSIGN_OR_RETURN(const FilterReferences references, CompileFilterReferences(filtered));
  std::vector<Case> cases = task.host_cases;
  for (size_t i = 0; i < filtered.gpu_samples.size(); ++i)
    cases.push_back({i == 0 ? CaseRole::kTrain : CaseRole::kHoldout, filtered.gpu_samples[i]});
  for (const Case& of : cases) {
    ASSIGN_OR_RETURN(std::vector<BufferSpec> buffers, TaskBuffers(task, of.dims));
    ASSIGN_OR_RETURN(const FilterVerdict verdict,
                     FilteredCase(task, of, std::move(buffers), device).Run(references));
    if (verdict) return verdict;
  }
  if (cache.Contains(LintKey(task, DeviceKind::kHost))) return std::nullopt;
  const std::vector<TaskProblem> problems = FindTaskProblems(task, references.whole, device);
  if (problems.empty()) return std::nullopt;
  if (problems[0].code != ErrorCode::kInvalidInput) return Fail(problems[0].code, problems[0].text);
  return Filter::kLint;
}

}  // namespace

Result<std::string> FilterTasks(const std::filesystem::path& requests,
                                const LintSettings& settings) {
  ASSIGN_OR_RETURN(const std::vector<TaskToFilter> tasks, ReadFilterRequests(requests));
  LintCache cache(settings.cache);
  std::unique_ptr<OracleDevice> device;  // Each child opens its own.
  const auto filter = [&](size_t item) -> Result<FilterVerdict> {
    if (!device) {
      ASSIGN_OR_RETURN(device, settings.open(DeviceKind::kHost));
    }
    return FilterTask(tasks[item], cache, *device);
  };
  const auto run = [&](size_t item, const BeginStep&) {
    const Result<FilterVerdict> verdict = filter(item);
    if (verdict) return *verdict ? static_cast<int>(**verdict) : kTaskPassed;
    std::cerr << verdict.error().message + "\n";
    return kFilterFailed;
  };
  std::vector<int> verdicts(tasks.size(), kFilterFailed);
  const auto ended = [&](const ItemResult& result) {
    if (result.end == ItemResult::End::kReturned) verdicts[result.item] = result.value;
    if (verdicts[result.item] == kTaskPassed)
      cache.Add(LintKey(tasks[result.item].task, DeviceKind::kHost));
  };
  RETURN_IF_ERROR(RunForked({tasks.size(), settings.processes, settings.limit, run, ended}));

  std::string lines;
  for (size_t i = 0; i < tasks.size(); ++i) {
    if (verdicts[i] == kFilterFailed)
      return Fail(ErrorCode::kInternal, "the checks of task " + tasks[i].task.id.value() +
                                            " failed, crashed or timed out");
    lines += verdicts[i] == kTaskPassed
                 ? synthesis::kPassedWord
                 : synthesis::kFilterWords[static_cast<size_t>(verdicts[i])].name;
    lines += '\n';
  }
  return lines;
}

}  // namespace warpsmith
