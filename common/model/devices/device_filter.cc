#include "common/model/devices/device_filter.h"

#include <algorithm>
#include <cctype>

namespace warpsmith {
namespace {

constexpr size_t kLongestName = 64;
constexpr size_t kMaxFilterParts = 16;

// " nvidia a100 sxm4 80gb "
std::string Normalized(const std::string& name) {
  std::string words = " ";
  for (const unsigned char c : name + " ") {
    if (std::isalnum(c))
      words += static_cast<char>(std::tolower(c));
    else if (words.back() != ' ')
      words += ' ';
  }
  return words;
}

bool IsOfArchitecture(const DeviceFacts& device, const std::string& wanted) {
  const std::string own = Normalized(device.architecture);
  return own == Normalized(wanted) || own == Normalized(wanted + "a");
}

// So that the figure of a data sheet will do: of 24 GB a driver may leave 23.6.
bool HasMemory(const DeviceFacts& device, uint32_t gb) {
  return device.memory_bytes > (int64_t{gb} - 1) * 1'000'000'000;
}

}  // namespace

bool Passes(const DeviceFilter& filter, const DeviceFacts& device, size_t of_worker) {
  return (filter.model.empty() ||
          Normalized(device.name).find(Normalized(filter.model)) != std::string::npos) &&
         (filter.architecture.empty() || IsOfArchitecture(device, filter.architecture)) &&
         HasMemory(device, filter.memory_gb) && of_worker >= filter.devices &&
         (!filter.locked_clocks || device.clock_mode == ClockMode::kLocked) &&
         (!filter.triton || !device.triton.empty());
}

std::string Describe(const DeviceFilter& filter) {
  std::string text;
  const auto add = [&](bool asked, const std::string& part) {
    if (asked) text += (text.empty() ? "" : ", ") + part;
  };
  add(!filter.model.empty(), "model " + filter.model);
  add(!filter.architecture.empty(), "architecture " + filter.architecture);
  add(filter.memory_gb > 0, std::to_string(filter.memory_gb) + " GB or more");
  add(filter.devices > 0, std::to_string(filter.devices) + " or more per worker");
  add(filter.locked_clocks, "locked clocks");
  add(filter.triton, "Triton");
  for (const std::string& part : filter.parts) add(true, "part " + part);
  return text;
}

Status CheckFilter(const DeviceFilter& filter) {
  const auto plain = [](const std::string& name) {
    return name.size() <= kLongestName &&
           std::ranges::all_of(name, [](char c) { return c >= ' ' && c <= '~'; });
  };
  if (filter.parts.size() > kMaxFilterParts || !std::ranges::all_of(filter.parts, plain))
    return Fail(ErrorCode::kInvalidInput, "needs: leave out `parts`; the coordinator derives them");
  if (plain(filter.model) && plain(filter.architecture)) return {};
  return Fail(
      ErrorCode::kInvalidInput,
      "needs: write model and architecture in at most 64 plain characters, as H200 and sm_90");
}

}  // namespace warpsmith
