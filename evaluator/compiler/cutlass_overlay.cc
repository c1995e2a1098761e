#include "evaluator/compiler/cutlass_overlay.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <system_error>

#include "common/runtime/files.h"
#include "devices/device/source_text.h"
#include "devices/host/tool_process.h"

namespace warpsmith {
namespace {

constexpr auto kNotFound = std::string_view::npos;

// The headers directly in these folders hold every kernel and launch of the device-level API.
constexpr auto kLaunchingFolders = std::to_array<std::string_view>(
    {"cutlass", "cutlass/gemm/device", "cutlass/conv/device", "cutlass/reduction/device"});

// CUTLASS includes these headers of libcu++, and the standard library's replace them.
constexpr auto kLibcuxxHeaders = std::to_array<std::string_view>(
    {"cassert", "complex", "cstddef", "cstdint", "limits", "tuple", "type_traits", "utility"});

// Only a test program calls the reference kernels in this folder, so its headers become empty.
constexpr std::string_view kReferenceFolder = "cutlass/util/reference/device";

bool IsInLineComment(std::string_view text, size_t at) {
  const size_t line = text.rfind('\n', at) + 1;
  return text.substr(line, at - line).find("//") != kNotFound;
}

// Returns the start of the kernel's name, with its template arguments, that ends before `end`.
size_t KernelNameStart(std::string_view text, size_t end) {
  size_t at = text.find_last_not_of(" \t\r\n", end - 1) + 1;
  for (int depth = 0; at > 0; --at) {
    const char c = text[at - 1];
    if (c == '>')
      ++depth;
    else if (c == '<')
      --depth;
    else if (depth == 0 && !IsIdentifierCharacter(c) && c != ':')
      break;
  }
  return at;
}

std::string RewriteHeaderLaunches(std::string text) {
  for (size_t open = text.find("<<<"); open != kNotFound; open = text.find("<<<", open + 1)) {
    const size_t close = text.find(">>>", open);
    if (close == kNotFound || IsInLineComment(text, open)) continue;
    const size_t name = KernelNameStart(text, open);
    text.replace(name, close + 3 - name,
                 fmt::format("WARPSMITH_LAUNCH({}) {}", text.substr(open + 3, close - open - 3),
                             text.substr(name, open - name)));
  }
  return text;
}

// Every generic kernel of CUTLASS has the single parameter `params`.
std::string RewriteHeaderKernels(std::string text) {
  constexpr std::string_view kKernel = "\nCUTLASS_GLOBAL";
  for (size_t at = text.find(kKernel); at != kNotFound; at = text.find(kKernel, at + 1)) {
    const size_t open = text.find('{', at);
    const size_t close = text.find("\n}", open);
    if (close == kNotFound) break;
    const std::string_view body = std::string_view(text).substr(open, close - open);
    const std::string lines(static_cast<size_t>(std::ranges::count(body, '\n')), '\n');
    text.replace(open, body.size(), "{ WARPSMITH_KERNEL_BODY(params);" + lines);
  }
  return text;
}

Status WriteOverlayFile(const std::filesystem::path& path, std::string_view text) {
  RETURN_IF_ERROR(MakeDirectories(path.parent_path()));
  return WriteText(path, text);
}

}  // namespace

std::string RewriteCutlassHeader(std::string_view header) {
  return RewriteHeaderKernels(RewriteHeaderLaunches(std::string(header)));
}

Result<std::vector<std::string>> WriteCutlassOverlay(
    const std::vector<std::filesystem::path>& include_folders,
    const std::filesystem::path& folder) {
  std::error_code ignored;  // Another version of CUTLASS may lack a folder.
  for (const std::string_view part : kLaunchingFolders) {
    for (const auto& file :
         std::filesystem::directory_iterator(include_folders.front() / part, ignored)) {
      if (!file.is_regular_file(ignored)) continue;
      ASSIGN_OR_RETURN(const std::string original, ReadFile(file.path()));
      if (const std::string rewritten = RewriteCutlassHeader(original); rewritten != original)
        RETURN_IF_ERROR(WriteOverlayFile(folder / part / file.path().filename(), rewritten));
    }
  }
  for (const std::string_view name : kLibcuxxHeaders)
    for (const char* part : {"cccl/cuda/std", "cuda/std"})
      RETURN_IF_ERROR(WriteOverlayFile(folder / part / name, fmt::format("#include <{}>\n", name)));
  for (const auto& file :
       std::filesystem::directory_iterator(include_folders.back() / kReferenceFolder, ignored))
    if (file.is_regular_file(ignored))
      RETURN_IF_ERROR(WriteOverlayFile(folder / kReferenceFolder / file.path().filename(), ""));
  // nvcc accepts some declarations in CUTLASS that g++ takes only with -fpermissive.
  std::vector<std::string> flags = {"-fpermissive", "-include", "warpsmith_cutlass.h", "-I",
                                    folder.string()};
  for (const std::filesystem::path& include : include_folders)
    flags.insert(flags.end(), {"-isystem", include.string()});
  return flags;
}

}  // namespace warpsmith
