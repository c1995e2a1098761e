#include "tools/warpsmith/cluster/socket_folder.h"

#include <sys/stat.h>
#include <unistd.h>

namespace warpsmith {

Result<SocketFolder> SocketFolder::Make(std::string_view prefix) {
  SocketFolder made;
  ASSIGN_OR_RETURN(made.folder_, TempDirectory::MakeForSockets(prefix));
  return made;
}

Status SocketFolder::Restore() const {
  if (path().empty()) return {};
  struct stat found {};
  if (::lstat(path().c_str(), &found) != 0) {
    // After a failure, such as a full disk, the next call tries again.
    if (MakeDirectories(path().parent_path())) ::mkdir(path().c_str(), 0700);
    return {};
  }
  if (S_ISDIR(found.st_mode) && found.st_uid == ::geteuid()) return {};
  return Fail(ErrorCode::kUnavailable,
              "the socket folder " + path().string() +
                  " was removed, and something else has its name now; start `warpsmith up` again");
}

}  // namespace warpsmith
