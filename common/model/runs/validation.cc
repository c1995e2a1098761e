#include "common/model/runs/validation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/base/text.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/run.h"

namespace warpsmith {
namespace {

// Returns whether a name between these texts is the target of an assignment that starts a line.
bool IsAssignedName(std::string_view before, std::string_view after) {
  const size_t last = before.find_last_not_of(" \t");
  after.remove_prefix(std::min(after.find_first_not_of(" \t"), after.size()));
  return last != std::string_view::npos && before[last] == '\n' && after.starts_with('=') &&
         !after.starts_with("==");
}

// Returns the reference without comments and white space, and with its variables numbered.
std::string NormalizedReference(const Task& task) {
  std::vector<std::string_view> parameters;
  for (const InputSpec& input : task.inputs) parameters.emplace_back(input.name);
  for (const ScalarSpec& scalar : task.scalars) parameters.emplace_back(scalar.name);
  std::string text;
  for (std::string_view rest = task.reference; !rest.empty();) {
    size_t length = 1;
    if (rest[0] == '#') {
      length = std::min(rest.find('\n'), rest.size());
    } else if (IsWordCharacter(rest[0])) {
      length = static_cast<size_t>(std::ranges::find_if_not(rest, IsWordCharacter) - rest.begin());
      const std::string_view name = rest.substr(0, length);
      if (IsAssignedName({task.reference.data(), rest.data()}, rest.substr(length)) &&
          std::ranges::count(parameters, name) == 0)
        parameters.push_back(name);
      const auto parameter = std::ranges::find(parameters, name);
      if (parameter == parameters.end() || text.ends_with('.'))
        text += name;
      else
        text += fmt::format("${}", parameter - parameters.begin());
    } else if (std::isspace(static_cast<unsigned char>(rest[0])) == 0) {
      text += rest[0];
    }
    rest.remove_prefix(length);
  }
  return text;
}

// Returns a text that is equal for tasks that the same kernels solve. Names, descriptions, input
// distributions, tolerances and starters do not change what a kernel must compute.
std::string ComputationOf(const Task& task) {
  std::string text = NormalizedReference(task);
  for (const InputSpec& input : task.inputs)
    text += fmt::format("\ninput {} {} {}", ToString(input.dtype), input.shape, input.strides);
  for (const ScalarSpec& scalar : task.scalars)
    text +=
        fmt::format("\nscalar {} {} {}", ToString(scalar.dtype), scalar.value, scalar.expression);
  for (const OutputSpec& output : task.outputs)
    text += fmt::format("\noutput {} {}", ToString(output.dtype), output.shape);
  return text;
}

bool ShareTrainCase(const std::vector<Case>& ours, const std::vector<Case>& theirs) {
  return std::ranges::any_of(ours, [&](const Case& one) {
    return one.role == CaseRole::kTrain && std::ranges::find(theirs, one) != theirs.end();
  });
}

tl::unexpected<Error> OverlapError(const Task& held_out, const Task& trained) {
  const std::string what = held_out.id == trained.id
                               ? "is also a training task"
                               : "is the same as the training task " + trained.id.value();
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("validation: task {} {}; remove it from one of the two",
                          held_out.id.value(), what));
}

Status CheckValidationSetting(const char* name, double value, double low, double high) {
  if (value >= low && value <= high) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("validation.{}: {} is not in {} to {}", name, value, low, high));
}

}  // namespace

uint64_t SeedOfGroup(const RunSpec& spec, GroupId group) {
  if (IsValidationGroup(group)) group = ValidationGroup(1, PositionOfGroup(group));
  return MixSeed({spec.seed, group.value()});
}

std::vector<std::string> BaselinesOfGroup(const RunSpec& spec, GroupId group) {
  std::vector<std::string> names = spec.baselines;
  if (!spec.validation || !IsValidationGroup(group)) return names;
  for (const std::string& name : spec.validation->baselines)
    if (std::ranges::find(names, name) == names.end()) names.push_back(name);
  return names;
}

bool IsValidationSuite(const RunSpec& spec, std::string_view suite) {
  return std::ranges::find(spec.validation_suites, suite) != spec.validation_suites.end();
}

bool ValidatesBesideTraining(const RunSpec& spec) {
  // A run on conversations publishes only the versions that it validates, and has no idle samplers.
  return spec.validation && TrainsLanguageModel(spec) && !TrainsAllWeights(spec) &&
         spec.conversations.empty();
}

bool StartsFromBest(const RunSpec& spec) {
  return TrainsLanguageModel(spec) && WordOf(PolicyOf(spec), "start_checkpoint") == "best";
}

bool ContinuesStartRun(const RunSpec& spec) {
  return TrainsLanguageModel(spec) && WordOf(PolicyOf(spec), "start_state") == "all";
}

bool HaveSameComputation(const Task& one, const Task& other) {
  return ComputationOf(one) == ComputationOf(other);
}

void HeldOutTasks::Add(const Suite& suite) {
  for (const Task& task : suite.tasks) {
    by_id_.emplace(task.id, &task);
    by_computation_.emplace(ComputationOf(task), &task);
  }
}

Status HeldOutTasks::CheckAbsentFrom(const Suite& trained) const {
  if (by_id_.empty()) return {};
  for (const Task& task : trained.tasks) {
    if (const auto same = by_id_.find(task.id); same != by_id_.end())
      return OverlapError(*same->second, task);
    for (auto [at, end] = by_computation_.equal_range(ComputationOf(task)); at != end; ++at)
      if (const Task& held_out = *at->second;
          ShareTrainCase(held_out.cuda_cases, task.cuda_cases) ||
          ShareTrainCase(held_out.host_cases, task.host_cases))
        return OverlapError(held_out, task);
  }
  return {};
}

Status CheckHeldOut(const RunSpec& validated, const RunSpec& trained) {
  HeldOutTasks held_out;
  for (const Suite& suite : validated.suites)
    if (IsValidationSuite(validated, suite.name)) held_out.Add(suite);
  for (const Suite& suite : trained.suites)
    if (!IsValidationSuite(trained, suite.name)) RETURN_IF_ERROR(held_out.CheckAbsentFrom(suite));
  return {};
}

Status CheckValidation(const RunSpec& spec) {
  if (spec.validation.has_value() == spec.validation_suites.empty())
    return Fail(ErrorCode::kInvalidInput, "validation: give both its settings and its suites");
  if (!spec.validation) return {};
  if (!Learns(spec))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("validation: a {} policy has no weights that a learner trains; remove "
                            "`validation`, and evaluate the held-out suites in a run of their own",
                            spec.policy));
  const ValidationSettings& settings = *spec.validation;
  RETURN_IF_ERROR(
      CheckValidationSetting("every_steps", settings.every_steps, 1, kMaxValidationInterval));
  RETURN_IF_ERROR(CheckValidationSetting("samples", settings.samples, 1, kMaxValidationSamples));
  RETURN_IF_ERROR(
      CheckValidationSetting("fast_threshold", settings.fast_threshold, 0, kMaxFastThreshold));
  if (const Status known = CheckBaselines(settings.baselines); !known)
    return Wrap(known.error(), "validation");
  return CheckHeldOut(spec, spec);
}

}  // namespace warpsmith
