#include "common/suite/solution_json.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <vector>

#include "common/model/candidates/file_sections.h"
#include "common/suite/text_file.h"
#include "common/wire/json_reader.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxSolutionBytes = size_t{16} << 20;
constexpr std::array kKnownLanguages = {"triton",   "python", "pytorch", "cuda",   "cpp",
                                        "cuda_cpp", "cublas", "cudnn",   "cutlass"};

// The arguments are the statement that defines `_entry`, and the body of `forward`.
constexpr std::string_view kSolutionModule = R"(import importlib
import torch
from torch.utils.cpp_extension import load

__path__ = []
{}


class ModelNew(torch.nn.Module):
    def forward(self, *inputs):
        {}
)";
constexpr std::string_view kPassingOutputs =
    "outputs = allocate_outputs(*inputs)\n        _entry(*inputs, *outputs)\n        return "
    "outputs";
constexpr std::string_view kReturningOutputs =
    "result = _entry(*inputs)\n        return [result[name] for name in DEFINITION[\"outputs\"]] "
    "if type(result) is dict else result";

bool IsPlainSourcePath(const std::string& path) {
  return !path.empty() && !path.starts_with('/') && path.find("..") == std::string::npos &&
         std::ranges::none_of(path, [](unsigned char c) { return c <= ' '; });
}

std::vector<std::string> NvccOptionsOf(const Json& spec, bool uses_tvm_ffi) {
  // flashinfer-bench passes none. TVM FFI also lacks the macros of PyTorch's builds.
  if (uses_tvm_ffi)
    return {"-U__CUDA_NO_HALF_OPERATORS__", "-U__CUDA_NO_HALF_CONVERSIONS__",
            "-U__CUDA_NO_HALF2_OPERATORS__", "-U__CUDA_NO_BFLOAT16_CONVERSIONS__"};
  if (!spec.contains("languages")) return {};
  const std::vector<std::string> usual{"-O3", "--use_fast_math"};
  const Json options = spec.value("compile_options", Json());
  return options.is_object() ? options.value("cuda_cflags", usual) : usual;
}

// Throws Json::exception for a member that is missing or has another type.
Result<std::string> CandidateOfSolution(const Json& solution, const std::filesystem::path& folder) {
  const Json& spec = solution.at("spec");
  for (const std::string& language : spec.contains("languages")
                                         ? spec.at("languages").get<std::vector<std::string>>()
                                         : std::vector{spec.at("language").get<std::string>()})
    if (std::ranges::find(kKnownLanguages, language) == kKnownLanguages.end())
      return Fail(ErrorCode::kMissing,
                  fmt::format("the language {}; it evaluates CUDA C++ and Triton", language));
  const auto entry = spec.at("entry_point").get<std::string>();
  const size_t colons = std::min(entry.find("::"), entry.size());
  const std::string file = entry.substr(0, colons);
  const std::string function = entry.substr(std::min(colons + 2, entry.size()));
  const Json binding = spec.value("binding", Json());
  const bool uses_tvm_ffi =
      !file.ends_with(".py") && spec.contains("language") && binding != "torch";

  std::string text;
  std::vector<std::string> units;
  bool has_entry = false;
  for (const Json& source : solution.at("sources")) {
    const auto path = source.at("path").get<std::string>();
    if (!IsPlainSourcePath(path))
      return Fail(ErrorCode::kInvalidInput, "a source's path must be relative and without spaces");
    ASSIGN_OR_RETURN(std::string content, source.contains("content")
                                              ? source.at("content").get<std::string>()
                                              : ReadTextFile(folder / path, kMaxSolutionBytes));
    const bool is_unit = std::ranges::any_of(std::array{".cu", ".cpp", ".cc", ".cxx"},
                                             [&](const char* end) { return path.ends_with(end); });
    if (is_unit) units.push_back(path);
    // The compiler moves includes to the top, so the author's lines keep their numbers.
    if (is_unit && uses_tvm_ffi) content += "\n#include <torch/extension.h>";
    if (path == file && uses_tvm_ffi)
      content += fmt::format(
          "\nPYBIND11_MODULE(TORCH_EXTENSION_NAME, m) {{ m.def(\"{0}\", warpsmith_exported_{0}); "
          "}}",
          function);
    has_entry = has_entry || path == file;
    text += JoinedFile(path, content + "\n");
    if (text.size() > kMaxSolutionBytes)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("its sources have more than {} bytes", kMaxSolutionBytes));
  }
  if (!has_entry || function.empty())
    return Fail(ErrorCode::kInvalidInput,
                "entry_point must be FILE::FUNCTION, with one of the sources");

  // A JSON string or list of strings is also Python.
  const auto python = [](const auto& value) { return JsonLine(Json(value)); };
  std::string module = "." + file.substr(0, file.rfind('.'));
  std::ranges::replace(module, '/', '.');
  const std::string owner =
      file.ends_with(".py") ? fmt::format("importlib.import_module({}, __name__)", python(module))
                            : fmt::format("load(\"solution\", {}, extra_cuda_cflags={})",
                                          python(units), python(NvccOptionsOf(spec, uses_tvm_ffi)));
  const std::string body(spec.value("destination_passing_style", true) ? kPassingOutputs
                                                                       : kReturningOutputs);
  const std::string statement = fmt::format("_entry = getattr({}, {})", owner, python(function));
  return text + JoinedFile("warpsmith_entry.py", fmt::format(kSolutionModule, statement, body));
}

}  // namespace

std::optional<JsonSolution> ReadJsonSolution(const std::filesystem::path& file) {
  std::error_code error;
  if (!HasExtension(file, ".json") || !std::filesystem::is_regular_file(file, error))
    return std::nullopt;
  const std::string text = ReadTextFile(file, kMaxSolutionBytes).value_or("");
  if (text.find("\"sources\"") == std::string::npos) return std::nullopt;
  JsonSolution solution;
  const Result<Json> parsed = ReadJson(text);
  if (!parsed) {
    solution.candidate =
        Fail(ErrorCode::kInvalidInput, "it is no valid solution: it " + parsed.error().message);
    return solution;
  }
  try {
    const Json& json = *parsed;
    if (!json.contains("spec") || !json.contains("sources")) return std::nullopt;
    solution.definition = json.at("definition").get<std::string>();
    solution.candidate = CandidateOfSolution(json, file.parent_path());
  } catch (const Json::exception& why) {
    solution.candidate =
        Fail(ErrorCode::kInvalidInput, std::string("it is no valid solution: ") + why.what());
  }
  return solution;
}

}  // namespace warpsmith
