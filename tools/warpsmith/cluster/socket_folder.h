// A private folder under TMPDIR for sockets and lock files, which lasts as long as a cluster.
#pragma once

#include <filesystem>
#include <string_view>

#include "common/base/result.h"
#include "common/runtime/files.h"

namespace warpsmith {

class SocketFolder {
 public:
  [[nodiscard]] static Result<SocketFolder> Make(std::string_view prefix);
  SocketFolder() = default;

  // Creates the folder again if a cleaner of TMPDIR has removed it. Returns an error if another
  // user has taken its name, because that user could then receive the cluster's requests.
  [[nodiscard]] Status Restore() const;

  [[nodiscard]] const std::filesystem::path& path() const { return folder_.path(); }

 private:
  TempDirectory folder_;
};

}  // namespace warpsmith
