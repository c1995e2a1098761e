#include "policy/torch/safetensors.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/joined_files.h"

namespace warpsmith {
namespace {

static_assert(std::endian::native == std::endian::little,
              "the data of the format is little endian");

using HeaderJson = nlohmann::json;

constexpr size_t kLengthBytes = 8;
// Ours have a few KiB; parsing takes a multiple of a header's size.
constexpr uint64_t kMaxHeaderBytes = 1 << 20;
constexpr uint64_t kMaxTensorFileBytes = 1ull << 40;  // what workers pull at most
constexpr const char* kIndexName = "model.safetensors.index.json";
constexpr uint64_t kMaxIndexBytes = 16 << 20;

tl::unexpected<Error> Corrupt(const std::string& what) {
  return Fail(ErrorCode::kCorrupt, "safetensors: " + what);
}

// Elements of a shape from the header; nothing where it is none, or more than any file holds.
std::optional<uint64_t> Elements(const HeaderJson& shape) {
  if (!shape.is_array() || shape.size() > 8) return std::nullopt;
  uint64_t elements = 1;
  for (const HeaderJson& size : shape) {
    if (!size.is_number_unsigned()) return std::nullopt;
    const uint64_t n = size.get<uint64_t>();
    if (n > kMaxTensorFileBytes || (n > 0 && elements > kMaxTensorFileBytes / n))
      return std::nullopt;
    elements *= n;
  }
  return elements;
}

// A bfloat16 is the upper half of a float32.
size_t BytesOf(FilePrecision precision) { return precision == FilePrecision::kFloat32 ? 4 : 2; }

void AppendValues(const std::vector<float>& values, FilePrecision precision, std::string& bytes) {
  if (precision == FilePrecision::kFloat32) {
    bytes.append(reinterpret_cast<const char*>(values.data()), values.size() * sizeof(float));
    return;
  }
  for (const float value : values) {
    const auto bits = std::bit_cast<uint32_t>(value);
    const uint32_t half = std::isnan(value) ? 0x7fc0 : (bits + 0x7fff + (bits >> 16 & 1)) >> 16;
    bytes.append(reinterpret_cast<const char*>(&half), 2);
  }
}

std::vector<float> ValuesOf(std::string_view bytes, FilePrecision precision) {
  std::vector<float> values(bytes.size() / BytesOf(precision));
  char* const into = reinterpret_cast<char*>(values.data());
  if (precision == FilePrecision::kFloat32)
    bytes.copy(into, bytes.size());
  else
    for (size_t i = 0; i < values.size(); ++i) bytes.copy(into + 4 * i + 2, 2, 2 * i);
  return values;
}

// Only among the folder's files: a name in an index leads nowhere else.
Result<std::string> ReadNamed(const JoinedFiles& folder, const std::string& name, uint64_t most) {
  uint64_t offset = 0;
  for (const WeightsFile& file : folder.files()) {
    if (file.name == name && file.size_bytes <= most) return folder.Read(offset, file.size_bytes);
    offset += file.size_bytes;
  }
  return Corrupt(fmt::format("`{}` is missing, or too large", name));
}

Result<TensorFile> ReadShards(const JoinedFiles& folder) {
  ASSIGN_OR_RETURN(const std::string text, ReadNamed(folder, kIndexName, kMaxIndexBytes));
  const HeaderJson index = HeaderJson::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto places = index.find("weight_map");
  if (places == index.end() || !places->is_object()) return Corrupt("an index without weight_map");
  std::map<std::string, std::set<std::string>> shards;  // their tensors
  for (const auto& [tensor, shard] : places->items()) {
    if (!shard.is_string()) return Corrupt(fmt::format("the index has no file for `{}`", tensor));
    shards[shard.get<std::string>()].insert(tensor);
  }
  TensorFile whole;
  for (const auto& [name, tensors] : shards) {
    ASSIGN_OR_RETURN(const std::string bytes, ReadNamed(folder, name, kMaxTensorFileBytes));
    auto shard = DecodeTensors(bytes);
    if (!shard) return Wrap(shard.error(), name);
    const auto same = [](const auto& there, const auto& named) { return there.first == named; };
    if (!std::equal(shard->tensors.begin(), shard->tensors.end(), tensors.begin(), tensors.end(),
                    same))
      return Corrupt(fmt::format("`{}` has other tensors than the index lists", name));
    if (whole.tensors.empty()) whole.metadata = shard->metadata;
    if (whole.metadata != shard->metadata)
      return Corrupt(fmt::format("`{}` is a shard of other weights", name));
    whole.tensors.merge(shard->tensors);
  }
  return whole;
}

Result<TensorFile> ReadOneFile(const JoinedFiles& file) {
  ASSIGN_OR_RETURN(const std::string bytes, file.Read(0, kMaxTensorFileBytes));
  return DecodeTensors(bytes);
}

}  // namespace

std::string EncodeTensors(const TensorFile& file, FilePrecision precision) {
  const char* const dtype = precision == FilePrecision::kFloat32 ? "F32" : "BF16";
  HeaderJson header = HeaderJson::object();
  if (!file.metadata.empty()) header["__metadata__"] = file.metadata;
  uint64_t offset = 0;
  for (const auto& [name, tensor] : file.tensors) {
    const uint64_t end = offset + tensor.values.size() * BytesOf(precision);
    header[name] = {{"dtype", dtype}, {"shape", tensor.shape}, {"data_offsets", {offset, end}}};
    offset = end;
  }
  std::string text = header.dump();
  text.resize((text.size() + 7) / 8 * 8, ' ');  // data starts aligned
  std::string bytes(kLengthBytes, '\0');
  const uint64_t length = text.size();
  std::memcpy(bytes.data(), &length, kLengthBytes);
  bytes += text;
  bytes.reserve(bytes.size() + offset);
  for (const auto& [name, tensor] : file.tensors) AppendValues(tensor.values, precision, bytes);
  return bytes;
}

Result<TensorFile> DecodeTensors(std::string_view bytes) {
  if (bytes.size() < kLengthBytes) return Corrupt("shorter than its length");
  uint64_t length = 0;
  std::memcpy(&length, bytes.data(), kLengthBytes);
  bytes.remove_prefix(kLengthBytes);
  if (length > bytes.size()) return Corrupt("the header goes beyond the file");
  if (length > kMaxHeaderBytes) return Corrupt("a header of more than 1 MiB");
  const HeaderJson header =
      HeaderJson::parse(bytes.substr(0, length), nullptr, /*allow_exceptions=*/false);
  if (!header.is_object()) return Corrupt("the header is not a JSON object");
  const std::string_view data = bytes.substr(length);

  TensorFile file;
  std::map<uint64_t, uint64_t> ranges;  // of the data that tensors have: begin -> end
  for (const auto& [name, entry] : header.items()) {
    if (!entry.is_object()) return Corrupt(fmt::format("`{}` is not an object", name));
    if (name == "__metadata__") {
      for (const auto& [key, value] : entry.items()) {
        if (!value.is_string()) return Corrupt(fmt::format("metadata `{}` is not a string", key));
        file.metadata[key] = value.get<std::string>();
      }
      continue;
    }
    const auto dtype = entry.find("dtype"), shape = entry.find("shape"),
               offsets = entry.find("data_offsets");
    if (dtype == entry.end() || (*dtype != "F32" && *dtype != "BF16"))
      return Corrupt(fmt::format("`{}` is not of dtype F32 or BF16", name));
    const FilePrecision precision =
        *dtype == "F32" ? FilePrecision::kFloat32 : FilePrecision::kBFloat16;
    const auto elements = shape == entry.end() ? std::nullopt : Elements(*shape);
    if (!elements) return Corrupt(fmt::format("`{}` has no usable shape", name));
    if (offsets == entry.end() || !offsets->is_array() || offsets->size() != 2 ||
        !(*offsets)[0].is_number_unsigned() || !(*offsets)[1].is_number_unsigned())
      return Corrupt(fmt::format("`{}` has no data_offsets", name));
    const auto begin = (*offsets)[0].get<uint64_t>(), end = (*offsets)[1].get<uint64_t>();
    if (begin > end || end > data.size() || end - begin != *elements * BytesOf(precision))
      return Corrupt(fmt::format("the data of `{}` does not fit its shape or the file", name));
    NamedTensor tensor{.shape = shape->get<std::vector<int64_t>>(),
                       .values = ValuesOf(data.substr(begin, end - begin), precision)};
    if (*elements > 0 && !ranges.emplace(begin, end).second)
      return Corrupt(fmt::format("`{}` shares its data with another tensor", name));
    file.tensors.emplace(name, std::move(tensor));
  }
  // No overlaps and no holes, as the format says.
  uint64_t next = 0;
  for (const auto& [begin, end] : ranges) {
    if (begin != next) break;
    next = end;
  }
  if (next != data.size()) return Corrupt("the data is not what the header describes");
  return file;
}

Result<TensorFile> ReadTensors(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(const JoinedFiles joined, JoinedFiles::Open(path));
  auto file = joined.files().empty() ? ReadOneFile(joined) : ReadShards(joined);
  if (!file) return Wrap(file.error(), path.string());
  return file;
}

Status WriteTensors(const std::filesystem::path& path, const TensorFile& file) {
  return WriteFileAtomically(path, EncodeTensors(file));
}

Status ExportTensors(const std::filesystem::path& path, TensorFile file,
                     const ExportOptions& options) {
  std::vector<TensorFile> shards = {{file.metadata}};
  uint64_t total = 0, in_last = 0;
  for (auto& [name, tensor] : file.tensors) {
    const uint64_t bytes = tensor.values.size() * BytesOf(options.precision);
    if (in_last > 0 && in_last + bytes > options.shard_bytes) {
      shards.push_back({file.metadata});
      in_last = 0;
    }
    shards.back().tensors[name] = std::move(tensor);
    in_last += bytes;
    total += bytes;
  }
  const auto write = [&](const std::filesystem::path& to, const TensorFile& shard) {
    return WriteFileAtomically(to, EncodeTensors(shard, options.precision), Sync::kNo);
  };
  if (shards.size() == 1) return write(path, shards[0]);
  HeaderJson index = {{"metadata", {{"total_size", total}}}};
  for (size_t i = 0; i < shards.size(); ++i) {
    const std::string name = fmt::format("model-{:05}-of-{:05}.safetensors", i + 1, shards.size());
    for (const auto& [tensor, values] : shards[i].tensors) index["weight_map"][tensor] = name;
    RETURN_IF_ERROR(write(path / name, std::exchange(shards[i], {})));
  }
  return WriteFileAtomically(path / kIndexName, index.dump(2) + "\n", Sync::kNo);
}

}  // namespace warpsmith
