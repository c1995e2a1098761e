#include "devices/cuda/nvrtc_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <set>

#include "common/base/parse.h"
#include "common/base/text.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxLogBytes = size_t{16} * 1024;
constexpr size_t kMaxWarningBytes = 400;  // A warning ends with a symbol, which can be very long.

// ptxas prints these at the same level as its statistics, with a code such as (C7510). C7519 only
// reports that ptxas added a wgmma fence, which does not serialize the products.
bool IsPerformanceWarning(std::string_view line) {
  return line.starts_with("ptxas info") && line.find("(C7519)") == std::string_view::npos &&
         (line.find(": (C") != std::string_view::npos ||
          line.find("Performance Loss") != std::string_view::npos);
}

// Returns the number before `unit` on a line of ptxas's report, the largest int if it overflows,
// or -1 if there is none.
int NumberBefore(std::string_view line, std::string_view unit) {
  const size_t at = line.find(unit);
  if (at == std::string_view::npos || at == 0) return -1;
  size_t start = at;
  while (start > 0 && line[start - 1] >= '0' && line[start - 1] <= '9') --start;
  if (start == at) return -1;
  return ParseWhole<int>(line.substr(start, at - start)).value_or(std::numeric_limits<int>::max());
}

}  // namespace

std::string PublicLog(std::string_view log,
                      const std::vector<std::filesystem::path>& include_folders) {
  std::set<std::string> warnings;
  std::string messages;
  while (!log.empty()) {
    std::string line(log.substr(0, log.find('\n')));
    log.remove_prefix(std::min(line.size() + 1, log.size()));
    std::erase(line, '\0');  // NVRTC ends the output of ptxas with a NUL byte.
    if (IsPerformanceWarning(line)) warnings.insert(line.substr(0, kMaxWarningBytes) + '\n');
    if (line.starts_with("ptxas info") || line.starts_with("ptxas         .") ||
        line.starts_with("Remark: The warnings can be suppressed"))
      continue;
    for (const std::filesystem::path& folder : include_folders) {
      const std::string prefix = folder.string() + "/";
      for (size_t at = line.find(prefix); at != std::string::npos; at = line.find(prefix, at))
        line.erase(at, prefix.size());
    }
    if (messages.size() <= kMaxLogBytes) messages += line + '\n';
  }
  std::string out;
  for (const std::string& warning : warnings) out += warning;
  out += messages;
  if (out.size() > kMaxLogBytes) {
    const size_t last_line = out.rfind('\n', kMaxLogBytes - 1);
    return out.substr(0, last_line == std::string::npos ? kMaxLogBytes : last_line) +
           "\n... (cut)\n";
  }
  while (!out.empty() && out.back() == '\n') out.pop_back();
  return out;
}

PtxasReport ReadPtxasReport(std::string_view log, std::string_view symbol) {
  PtxasReport report;
  // The lines of ptxas come last, after anything that the candidate made the front end print.
  const size_t start = log.rfind(fmt::format("Compiling entry function '{}'", symbol));
  if (start == std::string_view::npos) return report;
  log.remove_prefix(start);
  bool own_properties = false;  // A called function has properties too.
  int line_number = 0;
  while (!log.empty()) {
    const std::string_view line = TakeLine(log);
    if (line_number++ > 0 && line.find("Compiling entry function") != std::string_view::npos) break;
    if (line.find("Function properties for") != std::string_view::npos)
      own_properties = line.ends_with(symbol);
    if (own_properties && line.find("bytes stack frame") != std::string_view::npos) {
      report.local_bytes = NumberBefore(line, " bytes stack frame");
      report.spill_bytes = NumberBefore(line, " bytes spill stores");
    }
    if (line.find("Used ") != std::string_view::npos &&
        line.find(" registers") != std::string_view::npos) {
      report.registers = NumberBefore(line, " registers");
      report.static_shared_bytes = std::max(0, NumberBefore(line, " bytes smem"));
      report.local_bytes =
          std::max(report.local_bytes, NumberBefore(line, " bytes cumulative stack size"));
    }
  }
  return report;
}

}  // namespace warpsmith
