#include "policy/agent/workspace_folder.h"

#include "common/runtime/files.h"

namespace warpsmith {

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

WorkspaceFiles RecordCopies(const std::string& main_file, const std::string& log,
                            const std::string& best) {
  WorkspaceFiles files{{"attempts.log", log}};
  if (!best.empty()) files[main_file.ends_with(".py") ? "best.py" : "best.cu"] = best;
  return files;
}

}  // namespace warpsmith
