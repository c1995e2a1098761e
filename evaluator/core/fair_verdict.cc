#include "evaluator/core/fair_verdict.h"

#include <algorithm>
#include <string>

#include "common/model/candidates/file_sections.h"
#include "common/model/outcomes/unsupported.h"
#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

// Returns a line break, and then each line of Python that is not blank or only a comment.
std::string ComparableLines(std::string_view source) {
  constexpr std::string_view kSolutionClass = "ModelNew";
  std::string lines = "\n";
  while (!source.empty()) {
    // A carriage return ends a comment too.
    const std::string_view line = source.substr(0, source.find_first_of("\r\n"));
    source.remove_prefix(std::min(line.size() + 1, source.size()));
    const size_t first = line.find_first_not_of(" \t");
    if (first == std::string_view::npos) continue;
    // These comments start another file, or change how Python decodes this one.
    const bool has_effect = !MarkedFileName(line).empty() ||
                            line.find("coding:") != std::string_view::npos ||
                            line.find("coding=") != std::string_view::npos;
    if (line[first] == '#' && !has_effect) continue;
    lines.append(line.substr(0, line.find_last_not_of(" \t") + 1)).push_back('\n');
  }
  for (size_t at = 0; (at = lines.find(kSolutionClass, at)) != std::string::npos;)
    lines.replace(at, kSolutionClass.size(), "Model");
  return lines;
}

// The importer of GPU MODE's problems writes these lines (importer/gpu_mode.py).
bool IsListedExample(const std::string& problem, std::string_view candidate) {
  std::string text(candidate.substr(0, candidate.find_last_not_of(" \t\r\n") + 1));
  std::erase(text, '\r');
  return problem.find("\n# example: " + Sha256Hex(text) + "\n") != std::string::npos;
}

bool ReadsTheClock(std::string_view candidate) {
  return candidate.find("clock64(") != std::string_view::npos ||
         candidate.find("clock(") != std::string_view::npos;
}

Rejected SlowKernelLimit(const Evaluation& evaluation) {
  // Autotuning counts as timing too, but precedes verification.
  const bool reached_timing =
      evaluation.tuned.empty() && std::ranges::any_of(evaluation.stages, [](const StageTime& one) {
        return one.stage > Stage::kVerify;
      });
  return UnsupportedOnHost(
      reached_timing ? "the timing of a kernel that is this slow on a CPU. It has passed "
                       "verification, which --depth verify reports"
                     : "a kernel that is this slow on a CPU. It was still making progress at the "
                       "time limit");
}

}  // namespace

bool IsProblemsOwnCode(const Task& task, std::string_view candidate) {
  if (!task.problem) return false;
  const std::string& problem = task.problem->source;
  const std::string lines = ComparableLines(candidate);
  return (lines.size() > 1 && ComparableLines(problem).find(lines) != std::string::npos) ||
         IsListedExample(problem, candidate);
}

Outcome FairVerdict(const Task& task, std::string_view candidate, const Evaluation& evaluation) {
  const auto* rejected = std::get_if<Rejected>(&evaluation.outcome);
  if (rejected != nullptr && rejected->kind == RejectionKind::kCheat &&
      IsProblemsOwnCode(task, candidate))
    return Rejected{
        "this is the problem's own PyTorch code, which is the baseline. It has no kernel to judge; "
        "compute part of the output in a CUDA or Triton kernel",
        RejectionKind::kBaseline};
  const auto* timeout = std::get_if<Timeout>(&evaluation.outcome);
  if (timeout != nullptr && timeout->slow && evaluation.device.kind == DeviceKind::kHost &&
      !ReadsTheClock(candidate))
    return SlowKernelLimit(evaluation);
  return evaluation.outcome;
}

}  // namespace warpsmith
