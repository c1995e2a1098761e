#include "worker/clockd/notes.h"

#include <system_error>

#include "common/runtime/files.h"

namespace warpsmith {

Result<std::vector<std::string>> Notes::Read() const {
  RETURN_IF_ERROR(MakeDirectories(folder_));
  std::vector<std::string> gpus;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder_, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    std::error_code ignored;
    if (name.find(".tmp-") != std::string::npos)  // killed while it wrote: nothing was changed yet
      std::filesystem::remove(at->path(), ignored);
    else
      gpus.push_back(name);
  }
  if (error)
    return Fail(ErrorCode::kInternal, "cannot read " + folder_.string() +
                                          ", which lists the clocks to reset: " + error.message());
  return gpus;
}

Status Notes::WriteDown(const std::string& gpu) { return WriteFileAtomically(folder_ / gpu, ""); }

Status Notes::StrikeOut(const std::string& gpu) {
  std::error_code error;
  std::filesystem::remove(folder_ / gpu, error);
  if (error) return Fail(ErrorCode::kInternal, "cannot remove a note: " + error.message());
  return {};
}

}  // namespace warpsmith
