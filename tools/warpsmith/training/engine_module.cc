#include "tools/warpsmith/training/engine_module.h"

#include <chrono>

#include "common/runtime/python_command.h"
#include "tools/warpsmith/process/programs.h"

namespace warpsmith {

Result<int> RunEngineModule(const std::string& module, const std::vector<std::string>& arguments) {
  ASSIGN_OR_RETURN(Subprocess child, Subprocess::Start(EngineCommand(module, arguments)));
  for (;;)
    if (const auto ended = child.Wait(std::chrono::minutes(1)))
      return ended->status >= 0 ? ended->status : ExitStatus(ErrorCode::kInternal);
}

}  // namespace warpsmith
