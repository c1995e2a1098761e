// The main function of cuda_gpu_test. The tests start this program again as their runner.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

#include "common/base/parse.h"
#include "devices/cuda/cuda_runner_device.h"
#include "evaluator/runner/open_library.h"
#include "evaluator/runner/serve.h"

namespace warpsmith {

// The child's side: a runner until the peer is gone or a fault ends it.
int ServeOn(int fd, CudaRunnerDevice::Use use) {
  FrameSocket socket{UniqueFd(fd)};
  auto device = CudaRunnerDevice::Create(0, use);
  if (!device) {
    fmt::print(stderr, "{}\n", device.error().message);
    return 1;
  }
  if (use == CudaRunnerDevice::Use::kLibrary) {
    auto library = OpenLibrary(0, 1);
    if (!library) {
      fmt::print(stderr, "{}\n", library.error().message);
      return 1;
    }
    (*device)->Take(std::move(*library));
  }
  return ServeRunner(socket, **device) ? 0 : 1;
}

}  // namespace warpsmith

int main(int argc, char** argv) {
  using warpsmith::ParseWhole;
  if (argc == 4 && std::string(argv[1]) == "--serve")
    return warpsmith::ServeOn(
        ParseWhole<int>(argv[3]).value_or(-1),
        static_cast<warpsmith::CudaRunnerDevice::Use>(ParseWhole<int>(argv[2]).value_or(0)));
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
