// Files of named tensors in the safetensors format, as other tools read and write them: 8 bytes
// with the length of a JSON header (little endian), the header, the data. Here: F32 and BF16,
// both of which are float32 in memory.
//
//   {"__metadata__": {"key": "text", ...},
//    "trunk.weight": {"dtype": "F32", "shape": [64, 231], "data_offsets": [begin, end]}, ...}
//
// Large weights are shards, laid out as Hugging Face does: a folder of such files,
// model-00001-of-00003.safetensors and so on, each with whole tensors and all of the metadata, and
// model.safetensors.index.json, which says where each tensor is.
//
// Files are checked in full: they may be torn, or written by somebody else. Thread-safe.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

struct NamedTensor {
  std::vector<int64_t> shape;
  std::vector<float> values;  // row-major; as many as the shape says

  bool operator==(const NamedTensor&) const = default;
};

struct TensorFile {
  std::map<std::string, std::string> metadata;
  std::map<std::string, NamedTensor> tensors;

  bool operator==(const TensorFile&) const = default;
};

// How values are written. kBFloat16 rounds to the nearest, ties to even, as PyTorch does.
enum class FilePrecision { kFloat32, kBFloat16 };

// The same file, the same bytes.
std::string EncodeTensors(const TensorFile& file,
                          FilePrecision precision = FilePrecision::kFloat32);
// kCorrupt says what is wrong.
Result<TensorFile> DecodeTensors(std::string_view bytes);

// A file, or a folder of shards, of which one at a time is in memory beside the tensors. What is
// removed meanwhile is read to its end. kCorrupt, and what common/runtime/joined_files.h says.
Result<TensorFile> ReadTensors(const std::filesystem::path& path);
// Whole or not at all.
Status WriteTensors(const std::filesystem::path& path, const TensorFile& file);

struct ExportOptions {
  FilePrecision precision = FilePrecision::kFloat32;
  uint64_t shard_bytes = UINT64_MAX;  // of values; a larger tensor is a shard by itself
};

// One file where one shard holds all, else a folder, a shard at a time; at a `path` where nothing
// is yet. Does not wait for the disk, and may leave some shards when it fails.
Status ExportTensors(const std::filesystem::path& path, TensorFile file,
                     const ExportOptions& options);

}  // namespace warpsmith
