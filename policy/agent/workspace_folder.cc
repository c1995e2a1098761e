#include "policy/agent/workspace_folder.h"

#include <span>
#include <string_view>

#include "common/model/candidates/file_sections.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

std::string ExtensionOfKernel(const std::string& main_file, const AttemptLog::Kernel& kernel) {
  // The evaluator reads the language from the source, whatever the file's name.
  if (!kernel.language.empty()) return kernel.language == "python" ? ".py" : ".cu";
  return (kernel.file.empty() ? main_file : kernel.file).ends_with(".py") ? ".py" : ".cu";
}

WorkspaceFiles RecordCopies(const std::string& main_file, const AttemptLog& attempts) {
  WorkspaceFiles files{{"attempts.log", attempts.text()}};
  const auto& best = attempts.best();
  if (!best) return files;
  if (ExtensionOfKernel(main_file, *best) == ".py")
    files["best.py"] = CommentOutOtherFiles(best->source);
  else
    files["best.cu"] = best->source;
  return files;
}

// The agent has written the marker, so its path may lead anywhere.
bool IsKernelFile(const FileSection& file) {
  return file.marker.starts_with("//") && file.name.starts_with("kernels/") &&
         !file.name.ends_with('/') && file.name.find("..") == std::string_view::npos;
}

bool IsJoinedPython(std::string_view source) {
  return source.starts_with('#') && !MarkedFileName(source).empty();
}

}  // namespace

Status WriteWorkspaceFiles(const std::filesystem::path& folder, const WorkspaceFiles& files) {
  using std::filesystem::perms;
  for (const auto& [name, text] : files) {
    RETURN_IF_ERROR(WriteFileAtomically(folder / name, text, Sync::kNo));
    std::error_code error;
    if (text.starts_with("#!"))
      std::filesystem::permissions(folder / name,
                                   perms::owner_exec | perms::group_exec | perms::others_exec,
                                   std::filesystem::perm_options::add, error);
    if (error) return Fail(ErrorCode::kInternal, name + ": " + error.message());
  }
  return {};
}

Status WriteRecordCopies(const std::filesystem::path& folder, const std::string& main_file,
                         const AttemptLog& attempts) {
  const WorkspaceFiles copies = RecordCopies(main_file, attempts);
  std::error_code error;
  for (const char* name : {"best.cu", "best.py"})
    if (!copies.contains(name)) std::filesystem::remove(folder / name, error);
  return WriteWorkspaceFiles(folder, copies);
}

WorkspaceFiles FilesOfKernel(const std::string& main_file, const AttemptLog::Kernel& kernel) {
  const std::string extension = ExtensionOfKernel(main_file, kernel);
  std::string name = main_file.ends_with(extension) ? main_file : "kernel" + extension;
  if (!IsJoinedPython(kernel.source)) return {{name, kernel.source}};
  const std::vector<FileSection> sections = SplitFiles(kernel.source, /*starts_in_python=*/true);
  WorkspaceFiles files{{name, std::string(sections[1].text)}};
  for (const FileSection& file : std::span(sections).subspan(2)) {
    if (IsKernelFile(file)) name = file.name;
    files[name].append(IsKernelFile(file) ? "" : file.marker).append(file.text);
  }
  return files;
}

WorkspaceFiles ResumedFiles(const std::string& main_file, const AttemptLog& attempts) {
  WorkspaceFiles files = RecordCopies(main_file, attempts);
  // The joined source is a valid main file, and has no path that could fail to be written.
  if (const auto answer = attempts.Answer())
    files.merge(IsJoinedPython(answer->source) ? WorkspaceFiles{{main_file, answer->source}}
                                               : FilesOfKernel(main_file, *answer));
  return files;
}

}  // namespace warpsmith
