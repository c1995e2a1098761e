#include "tools/warpsmith/training/engine_module.h"

#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"

namespace warpsmith {

Result<int> RunEngineModule(const std::string& module, const std::vector<std::string>& arguments) {
  ASSIGN_OR_RETURN(const EndedChild child, RunToEnd(EngineCommand(module, arguments)));
  return child.status >= 0 ? child.status : ExitStatus(ErrorCode::kInternal);
}

}  // namespace warpsmith
