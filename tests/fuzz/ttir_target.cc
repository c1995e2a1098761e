// Screens, loads and runs Triton IR. The sanitizers find any access outside the arena or a buffer.
#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/check.h"
#include "devices/ttir/executor.h"
#include "devices/ttir/screen.h"
#include "tests/fuzz/target.h"

namespace warpsmith {
namespace {

void CheckProblem(const ttir::Problem& problem) {
  const std::string text = ttir::Describe(problem);
  CHECK(text.size() < 300 && std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; }),
        "a message is short and printable");
}

void RunOnSmallBuffers(const ttir::Kernel& kernel, bool reordered) {
  std::vector<char> input(1024, 1), output(1022);
  const std::array<ttir::Buffer, 3> buffers = {
      {{input.data(), input.size(), false}, {output.data(), output.size(), true}, {}}};
  // The first pointer is the input, and all others share the output.
  std::vector<ttir::Argument> arguments;
  for (const ttir::Element parameter : kernel.parameters())
    arguments.push_back(parameter == ttir::Element::kPointer
                            ? ttir::Argument{.buffer = arguments.empty() ? 0 : 1}
                            : ttir::Argument{.bits = 13});
  std::string printed;
  const auto fault = kernel.Run({.grid = {2, 2, 1},
                                 .arguments = arguments,
                                 .buffers = buffers,
                                 .reversed = reordered,
                                 .preempted = reordered,
                                 .expired = [] { return true; },
                                 .output = &printed});
  CHECK(!fault || fault->kind != ttir::Fault::Kind::kArguments, "the arguments fit the kernel");
  CHECK(std::ranges::count(input, 1) == std::ssize(input), "a read-only buffer is unchanged");
  CHECK(printed.size() < 2 * ttir::kMaxOutputBytes, "the output is bounded");
}

}  // namespace
}  // namespace warpsmith

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace ttir = warpsmith::ttir;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto problem = ttir::Screen(text)) warpsmith::CheckProblem(*problem);
  const auto kernel = ttir::Kernel::Load(text);
  if (const auto* problem = std::get_if<ttir::Problem>(&kernel))
    warpsmith::CheckProblem(*problem);
  else
    warpsmith::RunOnSmallBuffers(std::get<ttir::Kernel>(kernel), size % 2 == 0);
  return 0;
}
