// Reads the log of NVRTC, which ends with the output of ptxas. Pure.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

// Returns the log for the author, cut at a cap. Performance warnings of ptxas come first, so that
// no cut removes them. Its statistics are dropped, and headers lose their `include_folders`.
[[nodiscard]] std::string PublicLog(std::string_view log,
                                    const std::vector<std::filesystem::path>& include_folders);

// `--ptxas-options=-v` reports these figures for each kernel. A missing figure is -1.
struct PtxasReport {
  int registers = -1;
  int spill_bytes = -1;
  int static_shared_bytes = -1;
  int local_bytes = -1;
};
[[nodiscard]] PtxasReport ReadPtxasReport(std::string_view log, std::string_view symbol);

}  // namespace warpsmith
