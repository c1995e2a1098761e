#include "evaluator/shell/build_request.h"

#include "common/runtime/device_lock.h"
#include "common/runtime/install.h"

namespace warpsmith {

Json BuildRequest(const Json& order, const std::filesystem::path& result, const DeviceFacts& device,
                  const std::filesystem::path& own_locks) {
  return {{"order", order},
          {"folder", std::filesystem::absolute(result).string()},
          {"gpu", device.index},
          {"lock", DeviceLockStem(device.uuid, own_locks)},
          {"sandbox", (ProgramDirectory() / "warpsmith-sandbox.so").string()}};
}

}  // namespace warpsmith
