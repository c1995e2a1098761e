#include "common/model/outcomes/outcome.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cmath>
#include <vector>

#include "common/base/text.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/outcomes/skipped_checks.h"

namespace warpsmith {
namespace {

template <class... Ts>
struct Overloaded : Ts... {
  using Ts::operator()...;
};
template <class... Ts>
Overloaded(Ts...) -> Overloaded<Ts...>;

// Formats the first mismatch with enough digits to show the difference.
std::string MismatchText(const WrongOutputReport& report) {
  if (report.expected_integer && report.got_integer)
    return fmt::format("expected {}, got {}", *report.expected_integer, *report.got_integer);
  if (report.expected_unsigned && report.got_unsigned)
    return fmt::format("expected {}, got {}", *report.expected_unsigned, *report.got_unsigned);
  std::string expected, got;
  for (const int digits : {7, 10, 17}) {
    expected = fmt::format("{:.{}g}", report.expected, digits);
    got = fmt::format("{:.{}g}", report.got, digits);
    if (expected != got) break;
  }
  return "expected " + expected + ", got " + got;
}

std::string DescribeWrong(const WrongOutputReport& report) {
  if (report.reason == kWrongShapeReason) return report.pattern;
  std::string text = fmt::format("{} of {} elements of {} are wrong ({})", report.wrong_elements,
                                 report.elements, report.output, report.reason);
  std::vector<std::string> dims;
  for (const auto& [name, size] : report.failed_case.dims)
    dims.push_back(fmt::format("{}={}", name, size));
  if (!dims.empty()) text += fmt::format(" for {}", fmt::join(dims, ", "));
  if (!report.first_index.empty() || report.elements == 1)
    text += fmt::format("; first at [{}]: {}", fmt::join(report.first_index, ", "),
                        MismatchText(report));
  if (!report.pattern.empty()) text += "; " + report.pattern;
  return text;
}

}  // namespace

const char* OutcomeName(const Outcome& outcome) {
  return UnionOf<Outcome>::kNames[outcome.index()];
}

std::string OutcomeLabel(const Outcome& outcome) {
  const std::string name = OutcomeName(outcome);
  return std::visit(
      Overloaded{
          [&](const LaunchError& o) { return name + "(" + o.code + ")"; },
          [&](const Timeout& o) { return name + "(" + ToString(o.stage) + ")"; },
          [&](const DeviceFault& o) { return name + "(" + std::string(FirstLine(o.code)) + ")"; },
          [&](const Violation& o) { return name + "(" + ToString(o.kind) + ")"; },
          [&](const Infrastructure& o) { return name + "(" + ToString(o.kind) + ")"; },
          [&](const auto&) { return name; },
      },
      outcome);
}

std::string SetupClause(size_t steps) {
  if (steps == 0) return "";
  return fmt::format("; {} on weights or constants {} once, outside the timed region",
                     steps == 1 ? "1 step" : fmt::format("{} steps", steps),
                     steps == 1 ? "runs" : "run");
}

std::string Describe(const Outcome& outcome) {
  const std::string label = OutcomeLabel(outcome);
  return std::visit(
      Overloaded{
          [&](const Rejected& o) { return label + ": " + o.why; },
          [&](const CompileError& o) { return label + ": " + std::string(FirstLine(o.log)); },
          [&](const ResourceError& o) { return label + ": " + o.limit; },
          [&](const WrongOutput& o) { return label + ": " + DescribeWrong(o.report); },
          [&](const Nondeterministic& o) {
            return label + ": two runs on the same inputs disagree in " + o.output;
          },
          [&](const Violation& o) { return label + ": " + o.detail; },
          [&](const Infrastructure& o) { return label + ": " + o.detail; },
          [&](const Correct& o) {
            const std::string setup = SetupClause(o.setup_steps);
            if (const ResizedCases* resized = ResizedTimings(outcome))
              return fmt::format("correct: {:.3f}x the baseline's speed{}{}", resized->speedup,
                                 UnrankedClause(*resized), setup);
            return o.speedup > 0
                       ? fmt::format("correct: {:.3f}x the baseline's speed{}", o.speedup, setup)
                       : label + setup;
          },
          [&](const auto&) { return label; },
      },
      outcome);
}

std::string SkippedChecksNote(const DeviceFacts& device) {
  std::vector<std::string_view> for_compiler, for_memory;
  const std::string_view suffix = kSkippedForMemory;
  for (const std::string_view check : device.skipped_checks)
    if (check.ends_with(suffix))
      for_memory.push_back(check.substr(0, check.size() - suffix.size()));
    else
      for_compiler.push_back(check);
  std::vector<std::string> notes;
  if (!for_compiler.empty())
    notes.push_back(fmt::format(
        "the checks for {} did not run, because they need the g++ that built Warpsmith ({} is "
        "installed)",
        fmt::join(for_compiler, ", "), device.toolkit.substr(0, device.toolkit.find(','))));
  if (!for_memory.empty())
    notes.push_back(
        fmt::format("the device's memory did not hold the checks for: {}; use a larger device or a "
                    "smaller case",
                    fmt::join(for_memory, "; ")));
  return fmt::format("{}", fmt::join(notes, "; "));
}

std::string NanNote(const Outcome& outcome) {
  const auto* correct = std::get_if<Correct>(&outcome);
  if (correct == nullptr || correct->nan_mismatch.empty()) return "";
  return "the kernel does not propagate NaN as PyTorch does: " + correct->nan_mismatch;
}

Cause CauseOf(const Outcome& outcome) {
  return std::visit(
      [](const auto& one) {
        if constexpr (requires { one.cause; }) return one.cause;
        return Cause::kOther;
      },
      outcome);
}

std::string* MessageOf(Outcome& outcome) {
  if (auto* rejected = std::get_if<Rejected>(&outcome)) return &rejected->why;
  if (auto* error = std::get_if<CompileError>(&outcome)) return &error->log;
  if (auto* error = std::get_if<ResourceError>(&outcome)) return &error->limit;
  if (auto* error = std::get_if<LaunchError>(&outcome)) return &error->code;
  if (auto* wrong = std::get_if<WrongOutput>(&outcome)) return &wrong->report.pattern;
  if (auto* fault = std::get_if<DeviceFault>(&outcome)) return &fault->code;
  if (auto* violation = std::get_if<Violation>(&outcome)) return &violation->detail;
  return nullptr;
}

bool MeansDeviceGone(InfrastructureKind kind) {
  switch (kind) {
    case InfrastructureKind::kWorkerLost:
    case InfrastructureKind::kDeviceLost:
    case InfrastructureKind::kDeviceSick:
    case InfrastructureKind::kDriver:
    case InfrastructureKind::kDisk:
    case InfrastructureKind::kUnsupportedArchitecture: return true;
    case InfrastructureKind::kClocksUnverified:
    case InfrastructureKind::kTooNoisy:
    case InfrastructureKind::kOutOfMemory:
    case InfrastructureKind::kInternal:
    case InfrastructureKind::kUnsupported:
    case InfrastructureKind::kMissingPart:
    case InfrastructureKind::kRefusedSizes:
    case InfrastructureKind::kBadTask: return false;
  }
  return true;
}

double SpeedupOf(const Outcome& outcome) {
  const auto* correct = std::get_if<Correct>(&outcome);
  return correct ? correct->speedup : 0;
}

std::vector<Measurement> MeasurementsAgainst(const Correct& correct, std::string_view baseline) {
  std::vector<Measurement> against;
  for (const Measurement& m : correct.measurements)
    if (m.baseline == baseline) against.push_back(m);
  return against;
}

double SpeedupOver(const Correct& correct, std::string_view baseline) {
  const auto against = MeasurementsAgainst(correct, baseline);
  if (against.size() != MeasurementsAgainst(correct, "eager").size()) return 0;
  double logs = 0;
  for (const Measurement& m : against) {
    if (m.validity != Validity::kValid || !(m.speedup > 0)) return 0;
    logs += std::log(m.speedup);
  }
  return against.empty() ? 0 : std::exp(logs / static_cast<double>(against.size()));
}

SpeedupRange RangeOver(const Correct& correct, std::string_view baseline) {
  const auto against = MeasurementsAgainst(correct, baseline);
  if (against.empty()) return {};
  double low = 0, high = 0;  // logarithms
  for (const Measurement& m : against) {
    low += std::log(m.speedup_low);
    high += std::log(m.speedup_high);
  }
  const auto cases = static_cast<double>(against.size());
  return {std::exp(low / cases), std::exp(high / cases)};
}

}  // namespace warpsmith
