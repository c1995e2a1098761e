#include "policy/llm/checkpoints.h"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <fstream>
#include <set>

#include "common/runtime/files.h"
#include "common/serving/core/dialect.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr const char* kWeights = "model.safetensors";
constexpr const char* kIndex = "model.safetensors.index.json";  // of several files; written last
constexpr int kDepth = 3;
constexpr uint64_t kMostHeaderBytes = 100'000'000;  // that the format allows

bool IsCheckpoint(const fs::path& folder) {
  std::error_code ignored;
  return fs::exists(folder / kWeights, ignored) || fs::exists(folder / kIndex, ignored);
}

// Of a safetensors file, by its header: 8 bytes of length, JSON with each tensor's place in the
// data behind it. Throws where there is no whole header.
uint64_t FullSize(const fs::path& file) {
  std::ifstream in(file, std::ios::binary);
  in.exceptions(std::ios::badbit | std::ios::failbit);
  uint64_t length = 0, data = 0;
  in.read(reinterpret_cast<char*>(&length), sizeof length);
  std::string header(std::min(length, kMostHeaderBytes), '\0');
  in.read(header.data(), static_cast<std::streamsize>(header.size()));
  const Json tensors = ParseJsonOrThrow(header);
  for (const auto& [name, tensor] : tensors.items())
    if (name != "__metadata__")
      data = std::max(data, tensor.at("data_offsets").at(1).get<uint64_t>());
  return sizeof length + length + data;
}

}  // namespace

Checkpoints FindCheckpoints(const fs::path& folder) {
  Checkpoints found;
  std::error_code error, ignored;
  const fs::path root = fs::canonical(folder, error);
  fs::recursive_directory_iterator entry(root, fs::directory_options::skip_permission_denied,
                                         error);
  for (; !error && entry != fs::recursive_directory_iterator(); entry.increment(error)) {
    if (entry.depth() + 1 >= kDepth) entry.disable_recursion_pending();
    if (!entry->is_directory(ignored) || !IsCheckpoint(entry->path())) continue;
    const auto number = NumberIn(entry->path().lexically_relative(root).string());
    if (!number) continue;
    // Of two with one number the first by name: the actor's, not the critic's.
    fs::path& path = found.by_number.try_emplace(*number, entry->path()).first->second;
    path = std::min(path, entry->path());
  }
  if (error || !found.by_number.empty() || !IsCheckpoint(root)) return found;
  if (const auto number = NumberIn(root.string())) found = {{{*number, root}}, true};
  return found;
}

std::string WeightsOf(const fs::path& checkpoint) try {
  std::set<std::string> files = {kWeights};
  if (const auto index = ReadFile(checkpoint / kIndex)) {
    files.clear();
    const Json parts = ParseJsonOrThrow(*index);
    for (const auto& [tensor, file] : parts.at("weight_map").items())
      files.insert(file.get<std::string>());
  }
  std::string weights;
  for (const std::string& file : files) {
    const fs::path path = checkpoint / file;
    const uint64_t size = fs::file_size(path);
    if (size != FullSize(path)) return "";
    weights += fmt::format("{} {} {}\n", path.string(), size,
                           fs::last_write_time(path).time_since_epoch().count());
  }
  return weights;
} catch (const std::exception&) {
  return "";  // of files that are half written, or gone
}

}  // namespace warpsmith
