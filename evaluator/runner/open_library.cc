#include "evaluator/runner/open_library.h"

#include <dlfcn.h>
#include <stdlib.h>

#include <string>

#include "common/runtime/install.h"
#include "devices/cuda/torch_cuda.h"

namespace warpsmith {

Result<std::unique_ptr<Library>> OpenLibrary(int gpu, int threads) {
  // A core that waits for the next step must not take the time of who runs meanwhile.
  setenv("OMP_WAIT_POLICY", "PASSIVE", 1);
  void* file = dlopen((ProgramDirectory() / kLibraryFile).c_str(), RTLD_NOW | RTLD_LOCAL);
  void* make = file == nullptr ? nullptr : dlsym(file, kMakeLibrary);
  if (make == nullptr) {
    const char* why = dlerror();
    return Fail(ErrorCode::kMissing, std::string("library steps cannot be done (") +
                                         (why == nullptr ? kLibraryFile : why) +
                                         "): build or install all of Warpsmith");
  }
  if (gpu >= 0) RETURN_IF_ERROR(LoadTorchCuda());
  std::string why;
  std::unique_ptr<Library> library(reinterpret_cast<MakeLibrary*>(make)(gpu, threads, why));
  if (!library) return Fail(ErrorCode::kMissing, "PyTorch does not start: " + why);
  return library;
}

}  // namespace warpsmith
