// The check skips device code, and libraries such as CUTLASS and Thrust. In a file that includes
// one of those, it reports only errors about PyTorch's names. It wrongly refuses an implicit
// conversion between at::Half and half in host code. CUDA Agent's binding_registry.h counts as
// torch/extension.h.
#include "evaluator/compiler/pytorch_check.h"

#include <algorithm>
#include <array>
#include <sstream>
#include <string>
#include <string_view>

#include "common/model/outcomes/unsupported.h"
#include "common/runtime/files.h"
#include "evaluator/source/messages.h"

namespace warpsmith {
namespace {

bool IsAboutAuthorsCode(std::string_view log, const SourceFiles& files) {
  return std::ranges::any_of(files.files(), [&](const SourceFile& file) {
    return log.find(file.name + ":") != std::string_view::npos;
  });
}

// Returns the errors that an omitted header of another library cannot explain.
std::string ErrorsAboutPyTorch(const std::string& log) {
  constexpr std::array<std::string_view, 9> kSigns = {
      "identifier 'AT_", "identifier 'C10_", "identifier 'TORCH_", "error: 'AT_",  "error: 'C10_",
      "namespace 'at",   "namespace 'c10",   "namespace 'torch",   "fatal error: "};
  std::istringstream lines(log);
  std::string errors;
  for (std::string line; std::getline(lines, line);)
    if (line.find("error: ") != std::string::npos &&
        std::ranges::any_of(kSigns, [&](auto sign) { return line.find(sign) != line.npos; }))
      errors += line + "\n";
  return errors;
}

}  // namespace

std::optional<Outcome> CheckAgainstPyTorch(const SourceFiles& files, const PyTorchUnit& unit,
                                           const PyTorchHeaders& headers, ToolLimits limits) {
  const Result<TempDirectory> folder = TempDirectory::Make("warpsmith-check-");
  if (!folder) return Infrastructure{InfrastructureKind::kDisk, folder.error().message};
  if (const Status written = WriteText(folder->path() / "unit.cc", unit.text); !written)
    return Infrastructure{InfrastructureKind::kDisk, written.error().message};
  if (!headers.has_modules() || unit.largest_header != TorchHeader::kExtension)
    limits.time *= kUnprecompiledTimeFactor;
  const ToolResult result = RunTool(headers.CheckCommand("unit.cc", unit), folder->path(), limits);
  if (result.failure || result.ok) return result.failure;
  if (!IsAboutAuthorsCode(result.log, files))
    return Infrastructure{InfrastructureKind::kDriver,
                          "PyTorch's headers do not compile here; delete " +
                              headers.folder().string() +
                              " and try again: " + result.log.substr(0, 1000)};
  const std::string errors =
      unit.omitted == OmittedHeaders::kNone ? result.log : ErrorsAboutPyTorch(result.log);
  if (errors.empty()) return std::nullopt;
  const std::string log = PublicHostLog(errors, files);
  if (unit.omitted == OmittedHeaders::kOfPyTorch && errors.find("fatal error: ") == errors.npos)
    return UnsupportedCode("host code cannot use the declarations of PyTorch's .cuh headers\n" +
                           log);
  return CompileError{log};
}

}  // namespace warpsmith
