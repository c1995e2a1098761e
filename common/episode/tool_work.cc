#include "common/episode/tool_work.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/model/advice.h"
#include "common/model/outcome.h"
#include "common/model/reply.h"
#include "common/model/tool.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr size_t kLog = 4096;  // characters of a compiler's message

tl::unexpected<Error> Malformed(const std::string& why) {
  return Fail(ErrorCode::kInvalidInput, "invalid tool call: " + why);
}

std::string Timings(const Correct& correct) {
  std::string text;
  for (const Measurement& m : MeasurementsAgainst(correct, "eager")) {
    std::vector<std::string> dims;
    for (const auto& [name, size] : m.timed_case.dims)
      dims.push_back(fmt::format("{}={}", name, size));
    text += fmt::format("\n{}: {:.1f} us, PyTorch {:.1f} us", fmt::join(dims, ", "), m.candidate_us,
                        m.baseline_us);
    for (const Measurement& compiled : MeasurementsAgainst(correct, "compile"))
      if (compiled.timed_case == m.timed_case)
        text += fmt::format(", torch.compile {:.1f} us", compiled.baseline_us);
    if (m.floor_us > 0) text += fmt::format(", roofline bound {:.1f} us", m.floor_us);
  }
  return text;
}

}  // namespace

Result<WantedEvaluation> ReadCall(const ToolRequest& request) {
  const Json arguments = ParseJson(request.arguments);
  if (!arguments.is_object()) return Malformed("the arguments are not a JSON object");
  const auto candidate = arguments.find("candidate");
  if (candidate == arguments.end() || !candidate->is_string())
    return Malformed("`candidate` must be a string with the complete source");
  WantedEvaluation wanted{.candidate = CandidateIn(candidate->get<std::string>()),
                          .depth = Depth::kVerify};
  wanted.compile_only = request.name == "compile";
  wanted.profile = request.name == "profile";
  if (wanted.profile || request.name == "measure") wanted.depth = Depth::kScreen;
  if (request.name != "look") return wanted;
  const auto index = arguments.find("index");
  if (index == arguments.end() || !index->is_array() || index->empty())
    return Malformed("`index` must be an element's index, such as [0, 31]");
  for (const Json& at : *index) {
    if (!at.is_number_integer()) return Malformed("`index` must hold integers");
    wanted.look.push_back(at.get<int64_t>());
  }
  return wanted;
}

std::string ToldOf(const WantedEvaluation& wanted, const Evaluation& evaluation) {
  const Outcome& outcome = evaluation.outcome;
  if (const auto* error = std::get_if<CompileError>(&outcome))
    return "compile_error:\n" + error->log.substr(0, kLog);
  std::string text = Describe(outcome);
  if (wanted.compile_only && IsCorrect(outcome)) {
    text = "it compiles";
    for (const KernelInfo& kernel : evaluation.kernels)
      if (kernel.registers >= 0)
        text += fmt::format("\n{}: {} registers, {} bytes spilled, {} bytes of shared memory",
                            kernel.name, kernel.registers, kernel.spill_bytes,
                            kernel.static_shared_bytes);
    return text + (evaluation.log.empty() ? "" : "\n" + evaluation.log.substr(0, kLog));
  }
  if (const auto* wrong = std::get_if<WrongOutput>(&outcome); wrong && wrong->report.region) {
    const Region& region = *wrong->report.region;
    text += fmt::format("\nfrom [{}] on\n", fmt::join(region.first, ", "));
    const auto exactly = [](const auto& got, const auto& expected) {
      return fmt::format("got: {}\nexpected: {}", fmt::join(got, " "), fmt::join(expected, " "));
    };
    if (!region.got_integers.empty())
      text += exactly(region.got_integers, region.expected_integers);
    else if (!region.got_unsigned.empty())
      text += exactly(region.got_unsigned, region.expected_unsigned);
    else
      text += fmt::format("got: {:.6g}\nexpected: {:.6g}", fmt::join(region.got, " "),
                          fmt::join(region.expected, " "));
  }
  if (const auto* correct = std::get_if<Correct>(&outcome)) text += Timings(*correct);
  if (const std::string advice = SpeedAdvice(evaluation); !advice.empty()) text += "\n" + advice;
  if (evaluation.profile) text += "\ncounters: " + JsonLine(ToJson(*evaluation.profile));
  return text;
}

ToolCall AnswerOfCall(const ToolRequest& request, const WantedEvaluation& wanted,
                      const Evaluation& evaluation) {
  return {.name = request.name,
          .arguments = request.arguments,
          .result = ToldOf(wanted, evaluation),
          .failed = !IsRewarded(evaluation.outcome),
          .correct = !wanted.compile_only && IsCorrect(evaluation.outcome),
          .speedup = wanted.depth == Depth::kVerify ? 0 : SpeedupOf(evaluation.outcome)};
}

}  // namespace warpsmith
