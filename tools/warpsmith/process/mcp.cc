// warpsmith mcp: tools for coding assistants, by the server of python/, which takes this process's
// place: it has the assistant's pipes.
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/process/programs.h"

namespace warpsmith {

Result<int> RunMcp(const McpOptions& options) {
  ASSIGN_OR_RETURN(std::string python, PythonWithMcp());
  ASSIGN_OR_RETURN(std::string self, OwnProgram("warpsmith"));
  std::string module = "-m", name = "warpsmith.mcp", program = "--program", http = "--http";
  std::string port = std::to_string(options.http_port);
  std::vector<char*> words{python.data(), module.data(), name.data(), program.data(), self.data()};
  if (options.http_port > 0) words.insert(words.end(), {http.data(), port.data()});
  words.push_back(nullptr);
  ::execv(words[0], words.data());
  return Fail(ErrorCode::kMissing, python + " does not start: " + std::strerror(errno));
}

}  // namespace warpsmith
