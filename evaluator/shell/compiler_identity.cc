#include "evaluator/shell/compiler_identity.h"

#include <algorithm>
#include <vector>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// The files of a folder, in an order that is the same everywhere; none where there is no folder.
template <typename Iterator>
std::vector<fs::path> FilesIn(const fs::path& folder) {
  std::vector<fs::path> files;
  std::error_code ignored;
  for (Iterator it(folder, ignored), end; it != end; it.increment(ignored))
    if (it->is_regular_file(ignored)) files.push_back(it->path());
  std::sort(files.begin(), files.end());
  return files;
}

}  // namespace

Result<std::string> CompilerIdentity(const fs::path& program) {
  Sha256 digest;
  const auto add = [&](const std::string& part) {
    digest.Update(std::to_string(part.size()) + ":");
    digest.Update(part);
  };
  ASSIGN_OR_RETURN(const std::string compiler, ReadFile(program));
  add(compiler);
  const fs::path share = ShareDirectory();
  for (const char* folder : {"host", "recorder"}) {
    for (const fs::path& file : FilesIn<fs::recursive_directory_iterator>(share / folder)) {
      // Precompiled headers follow from the other headers, and archives from the system's
      // libraries.
      const bool precompiled =
          file.extension() == ".gch" || file.parent_path().extension() == ".gch";
      if (precompiled || file.extension() == ".a") continue;
      ASSIGN_OR_RETURN(const std::string bytes, ReadFile(file));
      add(file.lexically_relative(share).string());
      add(bytes);
    }
  }
  // NVRTC says 12.8 of every build of 12.8; it has a hundred megabytes, so its size has to do.
  for (const char* folder : {"lib", "lib64"}) {
    for (const fs::path& file : FilesIn<fs::directory_iterator>(CudaRoot() / folder)) {
      if (!file.filename().string().starts_with("libnvrtc")) continue;
      std::error_code ignored;
      add(file.filename().string() + " " + std::to_string(fs::file_size(file, ignored)));
    }
  }
  if (const auto cutlass = CutlassIncludeFolders(); !cutlass.empty())
    add(ReadFile(cutlass.front() / "cutlass/version.h").value_or(""));
  return digest.Finish();
}

}  // namespace warpsmith
