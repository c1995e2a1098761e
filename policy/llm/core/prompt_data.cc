#include "policy/llm/core/prompt_data.h"

#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/advice.h"
#include "common/model/outcomes/outcome.h"
#include "common/suite/launcher_signature.h"
#include "common/suite/task_shapes.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr size_t kLog = 4096, kShortLog = 800;  // characters of a compiler's message
constexpr size_t kLost = 400;                   // of a reply that did not come whole
constexpr size_t kNote = 240;                   // of the model's note on a turn

std::string Cut(std::string text, size_t most) {
  if (text.size() <= most) return text;
  text.resize(most);
  return text + "\n...";
}

Json CaseData(const Task& task, const Case& one) {
  Json data = ToJson(one);
  if (const auto buffers = TaskBuffers(task, one.dims))
    for (const BufferSpec& buffer : *buffers) data["shapes"][buffer.name] = ToJson(buffer.shape);
  return data;
}

Json TaskData(const Task& task, DeviceKind kind) {
  Json data = ToJson(task);
  for (const char* other : {"cuda_cases", "host_cases", "starter"}) data.erase(other);
  data["launcher_signature"] = LauncherSignature(task);
  if (task.problem) {
    Json binding = Json::parse(task.problem->binding, nullptr, /*allow_exceptions=*/false);
    if (!binding.is_object()) binding = Json::object();
    data["module"] = {{"training", binding["eval"] != true},
                      {"dtype", binding["dtype"]},
                      {"times_weights", binding["times_weights"] == true}};
  }
  data["cases"] = Json::array();
  for (const Case& one : CasesOf(task, kind)) data["cases"].push_back(CaseData(task, one));
  return data;
}

// The page's sections, and in them the comments that say what a function does, "// NAMES: WHAT",
// and go on in lines that are further in. What only a GPU has is left out elsewhere.
Json Helpers(std::string_view page, DeviceKind kind) {
  Json sections = Json::array();
  while (!page.empty()) {
    const size_t end = page.find('\n');
    const std::string_view line = page.substr(0, end);
    page.remove_prefix(end == std::string_view::npos ? page.size() : end + 1);
    if (line.starts_with("## ")) {
      const std::string_view title = line.substr(3);
      const bool of_gpu = title.starts_with("Bulk copies") || title.starts_with("Tensor cores");
      if (of_gpu && kind != DeviceKind::kCuda) break;  // the last two parts
      sections.push_back({{"title", title}, {"functions", Json::array()}});
    } else if (line.starts_with("// ") && !sections.empty()) {
      Json& functions = sections.back()["functions"];
      if (line.starts_with("//   ") && !functions.empty())
        functions.back() = functions.back().get<std::string>() + std::string(line.substr(4));
      else
        functions.push_back(line.substr(3));
    }
  }
  return sections;
}

Json AttemptData(const std::optional<Attempt>& attempt, bool with_text, Detail detail) {
  if (!attempt) return nullptr;
  Evaluation evaluation = attempt->evaluation;
  const size_t log = detail >= Detail::kShortLogs ? kShortLog : kLog;
  evaluation.log = Cut(std::move(evaluation.log), log);
  if (auto* error = std::get_if<CompileError>(&evaluation.outcome))
    error->log = Cut(std::move(error->log), log);
  if (auto* rejected = std::get_if<Rejected>(&evaluation.outcome))
    rejected->why = Cut(std::move(rejected->why), log);
  return {{"turn", attempt->turn},
          {"candidate", with_text ? Json(attempt->candidate) : Json(nullptr)},
          {"lost", Cut(attempt->lost, kLost)},
          {"told", Cut(Describe(evaluation.outcome), log)},
          {"advice", SpeedAdvice(evaluation)},
          {"evaluation", ToJson(evaluation)},
          {"note", attempt->note.substr(0, kNote)},
          {"cut_off", attempt->cut_off}};
}

// In a brief prompt, the episode's last candidate takes the room of the archive.
Json ArchiveData(std::span<const ArchivedKernel> archive, const Attempts& attempts, Detail detail) {
  Json kernels = Json::array();
  if (detail >= (attempts.last() ? Detail::kNoBestText : Detail::kNoTexts)) return kernels;
  for (const ArchivedKernel& kernel : archive) {
    const Attempt attempt{.candidate = kernel.candidate, .evaluation = kernel.evaluation};
    kernels.push_back(AttemptData(attempt, true, detail));
    if (detail >= Detail::kFastestOfArchive) break;
  }
  return kernels;
}

}  // namespace

std::string PromptData(const Task& task, const DeviceFacts& device, const Attempts& attempts,
                       std::string_view prelude_page, const TurnLimits& limits, Detail detail,
                       bool shows_starter, std::string_view form, const StartingKernels& start) {
  Json archive = ArchiveData(start.archive, attempts, detail);
  // In a brief prompt, a measured kernel of the archive takes the room of the starter.
  const bool needs_starter =
      !attempts.best() && detail < (archive.empty() ? Detail::kNoTexts : Detail::kNoBestText);
  Json lines = Json::array();
  for (const AttemptLine& line : attempts.lines())
    lines.push_back({{"turn", line.turn},
                     {"told", Cut(line.told, 200)},
                     {"note", detail >= Detail::kNoBestText ? "" : line.note.substr(0, kNote)}});
  // Another project's harness builds a ModelNew without the prelude.
  const bool has_prelude = task.protocol == Protocol::kWarpsmith || !form.ends_with("model_new");
  const Json data = {{"task", TaskData(task, device.kind)},
                     {"form", form},
                     {"device", ToJson(device)},
                     {"helpers", detail >= Detail::kNoHelpers || !has_prelude
                                     ? Json::array()
                                     : Helpers(prelude_page, device.kind)},
                     {"turn", attempts.turns() + 1},
                     {"last", AttemptData(attempts.last(), detail < Detail::kNoTexts, detail)},
                     {"best", AttemptData(attempts.best(), detail < Detail::kNoBestText, detail)},
                     {"starter", needs_starter && shows_starter ? task.starter : ""},
                     {"generated", needs_starter ? start.generated : ""},
                     {"archive", std::move(archive)},
                     {"continues", start.continues},
                     {"edits", start.offers_edits},
                     {"lines", std::move(lines)},
                     {"tools", limits.tool_calls},
                     {"turns_left", limits.turns_left},
                     {"max_tokens", limits.max_tokens},
                     {"guide", detail < Detail::kNoGuide},
                     {"brief", detail >= Detail::kNoBestText}};
  return JsonLine(data);
}

// CUDA code has three to four characters a token; small vocabularies need more tokens.
int64_t MostTokens(std::string_view text) { return static_cast<int64_t>(text.size()) / 3 + 64; }

}  // namespace warpsmith
