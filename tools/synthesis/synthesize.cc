#include "tools/synthesis/synthesize.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <unordered_set>
#include <utility>

#include "common/base/check.h"
#include "common/base/random.h"
#include "tools/synthesis/cases.h"
#include "tools/synthesis/draw_graph.h"
#include "tools/synthesis/task_text.h"

namespace warpsmith::synthesis {
namespace {

// A split gets one file per this many tasks of all splits. Each file then stays below the
// 4 MiB that release 0.2 reads.
constexpr size_t kTasksPerTrainFile = 2000, kTasksPerTestFile = 15'000;
constexpr size_t kMaxFailuresInARow = 100;
constexpr size_t kMaxDrawsPerRequest = 100'000;

struct DrawnTask {
  FilterVerdict verdict;
  Split split = Split::kTrain;
  std::string file, header, entry;
};

FilterRequest RequestFor(const DrawnTask& task, const TypedGraph& graph, const GraphCases& cases) {
  FilterRequest request{.suite = task.header + task.entry,
                        .rounded_reference = RoundedReference(graph),
                        .ablated_references = AblatedReferences(graph)};
  for (const Sizes& sizes : GpuSamples(graph, cases)) {
    auto& named = request.gpu_samples.emplace_back();
    for (size_t i = 0; i < sizes.size(); ++i) named[graph.dimensions[i].name] = sizes[i];
  }
  return request;
}

class Synthesizer {
 public:
  explicit Synthesizer(const SynthesisSettings& settings) : settings_(settings) {}

  Result<SynthesizedSuites> Run() {
    while (Missing() > 0) {
      // The surplus makes it likely that the last batch is enough.
      const size_t batch = std::min(settings_.max_batch, Missing() + Missing() / 4 + 4);
      std::vector<DrawnTask> drawn;
      std::vector<FilterRequest> requests;
      for (size_t fruitless = 0; requests.size() < batch && fruitless < kMaxDrawsPerRequest;) {
        std::optional<DrawnTask> task = Draw(requests);
        fruitless = task && !task->verdict ? 0 : fruitless + 1;
        if (task) drawn.push_back(std::move(*task));
      }
      if (requests.empty())
        return Fail(ErrorCode::kInvalidInput,
                    fmt::format("these families give only {} distinct tasks; lower the count or "
                                "add a family",
                                result_.counts.kept()));
      ASSIGN_OR_RETURN(const std::vector<FilterVerdict> verdicts, settings_.execute(requests));
      CHECK(verdicts.size() == requests.size(), "each request has one verdict");
      RETURN_IF_ERROR(Record(drawn, verdicts));
      if (Missing() > 0 && settings_.progress) settings_.progress(result_.counts);
    }
    return std::move(result_);
  }

 private:
  size_t Missing() const { return settings_.count - result_.counts.kept(); }

  // Draws the next graph. If it passes the filters that execute nothing, it gets a request.
  // Returns nothing if it has an operator of an unwanted family.
  std::optional<DrawnTask> Draw(std::vector<FilterRequest>& requests) {
    Random random(settings_.seed, next_stream_++);
    const TypedGraph graph = DrawGraph(random);
    const auto wanted = [&](const TypedOperator& applied) {
      return settings_.families.empty() || settings_.families.contains(applied.family);
    };
    if (!std::ranges::all_of(graph.operators, wanted)) return std::nullopt;
    const GraphCases cases = ChooseCases(graph, random);
    if (!GpuTimeInRange(graph, cases)) return DrawnTask{Filter::kEagerTime};
    const auto canonical = CanonicalGraphOf(ReferenceText(graph));
    CHECK(canonical.has_value(), "a synthesized reference has a canonical graph");
    if (settings_.excluded.Contaminate(*canonical)) return DrawnTask{Filter::kContaminated};
    const uint64_t hash = GraphHash(*canonical);
    if (!seen_.insert(hash).second) return DrawnTask{Filter::kDuplicate};

    // The lint cache knows a task by its full name, so the suite is chosen before the lint runs.
    const Split split = SplitOf(*canonical);
    const size_t per_file = split == Split::kTrain ? kTasksPerTrainFile : kTasksPerTestFile;
    const size_t files = (settings_.count + per_file - 1) / per_file;
    const std::string stem = fmt::format("{}-{:02}", SplitName(split), 1 + (hash >> 32) % files);
    DrawnTask task{.split = split,
                   .file = stem + ".yaml",
                   .header = SuiteHeader(fmt::format("seed{}-{}", settings_.seed, stem)),
                   .entry = TaskEntry(graph, cases, hash, SplitName(split))};
    requests.push_back(RequestFor(task, graph, cases));
    return task;
  }

  // Graphs after the last task are not counted, so the counts do not depend on the batch size.
  Status Record(const std::vector<DrawnTask>& drawn, const std::vector<FilterVerdict>& verdicts) {
    SynthesisCounts& counts = result_.counts;
    auto executed = verdicts.begin();
    for (const DrawnTask& task : drawn) {
      if (Missing() == 0) break;
      ++counts.drawn;
      const FilterVerdict verdict = task.verdict ? task.verdict : *executed++;
      if (verdict) {
        ++counts.dropped[static_cast<size_t>(*verdict)];
        if (!task.verdict && ++failures_in_a_row_ == kMaxFailuresInARow)
          return Fail(ErrorCode::kInternal,
                      fmt::format("{} references in a row failed their checks; run `warpsmith "
                                  "doctor` to check this installation",
                                  kMaxFailuresInARow));
        continue;
      }
      failures_in_a_row_ = 0;
      ++counts.tasks[static_cast<size_t>(task.split)];
      std::string& text = result_.files[task.file];
      text += (text.empty() ? task.header : "\n") + task.entry;
    }
    return {};
  }

  const SynthesisSettings& settings_;
  SynthesizedSuites result_;
  std::unordered_set<uint64_t> seen_;
  uint64_t next_stream_ = 0;
  size_t failures_in_a_row_ = 0;
};

}  // namespace

Result<SynthesizedSuites> Synthesize(const SynthesisSettings& settings) {
  for (const std::string& family : settings.families)
    if (std::ranges::count(kOperatorFamilies, family) == 0)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("{} is not a family; choose from {}", family,
                              fmt::join(kOperatorFamilies, ", ")));
  return Synthesizer(settings).Run();
}

}  // namespace warpsmith::synthesis
