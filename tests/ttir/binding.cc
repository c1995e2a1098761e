// Lets the Python tests run IR through the executor, with ctypes.
#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <variant>

#include "devices/ttir/executor.h"
#include "devices/ttir/screen.h"

namespace ttir = warpsmith::ttir;

namespace {

std::string RunText(const char* text, const ttir::Launch& launch) {
  if (const auto problem = ttir::Screen(text)) return ttir::Describe(*problem);
  const auto kernel = ttir::Kernel::Load(text);
  if (const auto* problem = std::get_if<ttir::Problem>(&kernel)) return ttir::Describe(*problem);
  const auto fault = std::get<ttir::Kernel>(kernel).Run(launch);
  if (!fault) return "";
  constexpr const char* kKinds[] = {"access",  "misaligned", "assertion",
                                    "timeout", "arguments",  "unsupported"};
  return fmt::format("line {}: {} {}buffer {} offset {}", fault->line,
                     kKinds[static_cast<int>(fault->kind)],
                     fault->text.empty() ? "" : fault->text + " ", fault->buffer, fault->offset);
}

}  // namespace

// Both functions return an error or an empty string, which is valid until the next call.
extern "C" const char* warpsmith_ttir_screen(const char* text) {
  static std::string error;
  const auto problem = ttir::Screen(text);
  error = problem ? ttir::Describe(*problem) : "";
  return error.c_str();
}

extern "C" const char* warpsmith_ttir_run(const char* text, const uint32_t* grid,
                                          const ttir::Argument* arguments, int argument_count,
                                          const ttir::Buffer* buffers, int buffer_count,
                                          int threads, bool reversed, bool preempted) {
  static std::string error;
  error = RunText(text, {.grid = {grid[0], grid[1], grid[2]},
                         .arguments = {arguments, static_cast<size_t>(argument_count)},
                         .buffers = {buffers, static_cast<size_t>(buffer_count)},
                         .threads = threads,
                         .reversed = reversed,
                         .preempted = preempted});
  return error.c_str();
}
