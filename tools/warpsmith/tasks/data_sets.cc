#include "tools/warpsmith/tasks/data_sets.h"

#include <fnmatch.h>

#include <filesystem>

#include "common/runtime/install.h"
#include "common/runtime/run_to_end.h"
#include "common/suite/text_file.h"
#include "tools/warpsmith/process/programs.h"

namespace warpsmith {

bool IsGpuModeProblem(const std::filesystem::path& folder) {
  std::error_code error;
  return std::filesystem::exists(folder / "task.yml", error) &&
         std::filesystem::exists(folder / "reference.py", error);
}

bool IsDataSet(const std::string& given) {
  const auto matches = [](const char* pattern, const std::string& text) {
    return fnmatch(pattern, text.c_str(), FNM_EXTMATCH | FNM_CASEFOLD) == 0;
  };
  const std::filesystem::path path = given;
  std::error_code error;
  if (!std::filesystem::exists(path, error))
    return matches("[[:alnum:]_]*([[:alnum:]_.-])/[[:alnum:]_]*([[:alnum:]_.-])", given) &&
           !matches("*.@(py|yaml|yml|json|jsonl|parquet)", given) &&
           !std::filesystem::exists(path.parent_path(), error);
  if (!std::filesystem::is_directory(path, error)) return matches("*.@(json|jsonl|parquet)", given);
  if (IsGpuModeProblem(path)) return true;
  bool has_rows = false, has_python = false;
  for (std::filesystem::recursive_directory_iterator at(path, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().lexically_relative(path);
    if (matches("?(*/)definition.json", name) || matches("definitions/*.json", name) ||
        (name.ends_with("task.yml") && IsGpuModeProblem(at->path().parent_path())))
      return true;
    has_rows = has_rows || matches("*.@(jsonl|parquet)", name);
    has_python = has_python || HasExtension(name, ".py");
  }
  return has_rows && !has_python;
}

Result<TempDirectory> UnpackDataSet(const std::string& given) {
  ASSIGN_OR_RETURN(const std::string python, PythonWithTorch());
  ASSIGN_OR_RETURN(TempDirectory folder, TempDirectory::Make("warpsmith-problems"));
  ASSIGN_OR_RETURN(const EndedChild child,
                   RunToEnd({.argv = {python, ShareDirectory() / "python", "unpack", "--out",
                                      folder.path(), "--", given}}));
  if (child.status == 0) return folder;
  return Fail(child.status == ExitStatus(ErrorCode::kMissing) ? ErrorCode::kMissing
                                                              : ErrorCode::kInvalidInput,
              given + " cannot be read as problems");
}

}  // namespace warpsmith
