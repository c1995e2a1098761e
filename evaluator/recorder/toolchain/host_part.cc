#include "evaluator/recorder/toolchain/host_part.h"

#include <elf.h>
#define HAVE_DECL_BASENAME 1  // libiberty would otherwise declare it differently from glibc.
#include <libiberty/demangle.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <utility>

#include "devices/host/object_file.h"
#include "evaluator/recorder/standin/warpsmith_kernel.h"

namespace warpsmith {
namespace {

// WARPSMITH_KERNEL_BODY declares a static variable of this name in each kernel's stub.
constexpr std::string_view kRecordSuffix = "E23warpsmith_kernel_record";
constexpr std::string_view kDemangledSuffix = "::warpsmith_kernel_record";
// The new name has the same length, and runtime/candidate_support.cc refers to it.
constexpr std::string_view kLineSection = ".debug_line", kLoadedLineSection = "warpsmith_l";
static_assert(kLineSection.size() == kLoadedLineSection.size());

bool IsKernelRecord(const ObjectSymbol& symbol) {
  return symbol.defined() && symbol.name.starts_with("_ZZ") && symbol.name.ends_with(kRecordSuffix);
}

// Returns the record's bytes inside the object.
Result<std::string_view> RecordBytes(const ObjectFile& object, const ObjectSymbol& symbol) {
  ASSIGN_OR_RETURN(const std::string_view bytes, SymbolData(object, symbol.name));
  if (bytes.size() != sizeof(WarpsmithKernel))
    return Fail(ErrorCode::kCorrupt, "object file: a kernel's record has the wrong size");
  return bytes;
}

// Splits "ns::scale<4>(float*, int)::warpsmith_kernel_record" into the name and the parameters.
Status NameKernel(HostKernel& kernel) {
  // __cxa_demangle rejects more than 1,024 characters, and the symbols of CUTLASS are longer. The
  // demangler's stack grows with the length, so that stays limited.
  constexpr size_t kMaxSymbolLength = 16 << 10;
  constexpr int kOptions = DMGL_PARAMS | DMGL_TYPES | DMGL_NO_RECURSE_LIMIT;
  const std::unique_ptr<char, decltype(&std::free)> demangled(
      kernel.symbol.size() > kMaxSymbolLength ? nullptr
                                              : cplus_demangle_v3(kernel.symbol.c_str(), kOptions),
      &std::free);
  std::string text = demangled == nullptr ? "" : demangled.get();
  if (text.size() <= kDemangledSuffix.size() || !text.ends_with(kDemangledSuffix))
    return Fail(ErrorCode::kCorrupt, "the name of a kernel is too complex: " + kernel.symbol);
  text.resize(text.size() - kDemangledSuffix.size());
  constexpr std::string_view kUnnamed = "(anonymous namespace)::";
  for (size_t at = text.find(kUnnamed); at != std::string::npos; at = text.find(kUnnamed, at))
    text.erase(at, kUnnamed.size());
  size_t open = text.size();
  if (text.ends_with(')'))
    for (int depth = 0; open > 0;) {
      --open;
      depth += (text[open] == ')') - (text[open] == '(');
      if (depth == 0) break;
    }
  kernel.name = text.substr(0, open);
  kernel.parameters = text.substr(open);
  return {};
}

template <typename T>
T LoadAt(const std::string& object, size_t offset) {
  T value;
  std::memcpy(&value, object.data() + offset, sizeof value);
  return value;
}

template <typename T>
void StoreAt(std::string& object, size_t offset, const T& value) {
  std::memcpy(object.data() + offset, &value, sizeof value);
}

// The runtime reads the line table from memory, because its sandbox has no files. The table refers
// to every function, so the linker must not discard a duplicate inline function's section.
void MakeLineTableLoadable(const std::string& object, const ObjectFile& parsed,
                           std::string& prepared) {
  const auto header = LoadAt<Elf64_Ehdr>(object, 0);
  const size_t names = parsed.sections[header.e_shstrndx].data.data() - object.data();
  for (size_t i = 0; i < parsed.sections.size(); ++i) {
    const ObjectSection& section = parsed.sections[i];
    const size_t offset = header.e_shoff + i * sizeof(Elf64_Shdr);
    if (section.type == SHT_GROUP && section.data.size() >= sizeof(uint32_t))
      StoreAt(prepared, section.data.data() - object.data(),
              uint32_t{0});  // This clears GRP_COMDAT.
    if (section.name != kLineSection) continue;
    auto section_header = LoadAt<Elf64_Shdr>(object, offset);
    prepared.replace(names + section_header.sh_name, kLineSection.size(), kLoadedLineSection);
    section_header.sh_flags |= SHF_ALLOC | SHF_WRITE;
    StoreAt(prepared, offset, section_header);
  }
}

}  // namespace

std::vector<std::string> HostPartFlags(const std::string& share, CandidateForm form) {
  std::vector<std::string> flags = {
#define WARPSMITH_FLAG(flag) flag,
#include "evaluator/recorder/toolchain/host_flags.inc"
#undef WARPSMITH_FLAG
      "-I" + share + "/include"};
  const bool extension = form == CandidateForm::kModelNew;
  if (extension) flags.push_back("-I" + share + "/torch");
  flags.insert(flags.end(), {"-include", share + (extension ? "/include/warpsmith_extension.h"
                                                            : "/include/warpsmith_launcher.h")});
  return flags;
}

Result<std::vector<HostKernel>> FindKernels(std::string_view object) {
  ASSIGN_OR_RETURN(const ObjectFile parsed, ReadObject(object));
  std::vector<HostKernel> kernels;
  for (const ObjectSymbol& symbol : parsed.symbols) {
    if (!IsKernelRecord(symbol)) continue;
    ASSIGN_OR_RETURN(const std::string_view bytes, RecordBytes(parsed, symbol));
    WarpsmithKernel record;
    std::memcpy(&record, bytes.data(), sizeof record);
    if (record.parameter_count > WarpsmithKernel::kMaxParameters)
      return Fail(ErrorCode::kCorrupt, "object file: a kernel has too many parameters");
    HostKernel& kernel = kernels.emplace_back();
    kernel.symbol = symbol.name;
    kernel.parameter_bytes.assign(record.parameter_bytes,
                                  record.parameter_bytes + record.parameter_count);
    RETURN_IF_ERROR(NameKernel(kernel));
  }
  std::ranges::sort(kernels, {}, &HostKernel::symbol);
  return kernels;
}

Result<std::string> PrepareObject(const std::string& object, const std::vector<HostKernel>& kernels,
                                  const std::vector<KernelInfo>& compiled) {
  ASSIGN_OR_RETURN(const ObjectFile parsed, ReadObject(object));
  // The patches go into a copy, so that overlapping sections cannot change the checked headers.
  std::string prepared = object;
  for (const ObjectSymbol& symbol : parsed.symbols) {
    if (!IsKernelRecord(symbol)) continue;
    const size_t index =
        std::ranges::find(kernels, symbol.name, &HostKernel::symbol) - kernels.begin();
    if (index >= std::min(kernels.size(), compiled.size()))
      return Fail(ErrorCode::kCorrupt, "object file: a kernel is missing from the device part");
    ASSIGN_OR_RETURN(const std::string_view bytes, RecordBytes(parsed, symbol));
    const size_t offset = bytes.data() - object.data();
    auto record = LoadAt<WarpsmithKernel>(object, offset);
    record.index = static_cast<int32_t>(index);
    record.registers = compiled[index].registers;
    record.static_shared_bytes = compiled[index].static_shared_bytes;
    record.local_bytes = compiled[index].local_bytes;
    record.max_threads_per_block = compiled[index].max_threads_per_block;
    StoreAt(prepared, offset, record);
  }
  MakeLineTableLoadable(object, parsed, prepared);
  return prepared;
}

std::vector<std::string> LinkArguments(const std::string& share, CandidateForm form,
                                       const std::vector<std::string>& objects,
                                       const std::string& output) {
  const bool extension = form == CandidateForm::kModelNew;
  std::vector<std::string> arguments = {"-o", output, "-z", "noexecstack", "--eh-frame-hdr", "-s"};
  if (extension)
    arguments.insert(arguments.end(), {"-shared", "-Bsymbolic"});
  else
    arguments.insert(arguments.end(), {"-static", "--gc-sections"});
  arguments.insert(arguments.end(), objects.begin(), objects.end());
  if (extension)
    arguments.push_back(share + "/support.o");
  else
    arguments.insert(arguments.end(), {share + "/launcher.o", share + "/libsystem.a"});
  return arguments;
}

std::string_view UnsupportedLibrary(std::string_view name) {
  constexpr std::pair<std::string_view, std::string_view> kPrefixes[] = {
      {"cublasLt", "cuBLASLt, other than cublasLtMatmul with a bias, ReLU or GELU"},
      {"CUBLASLT_", "cuBLASLt, other than cublasLtMatmul with a bias, ReLU or GELU"},
      {"CUBLAS_", "cuBLAS, other than its GEMM functions with the default algorithm"},
      {"cublas", "cuBLAS, other than its GEMM functions"},
      {"cudnn", "cuDNN, other than its forward convolutions"},
      {"CUDNN_", "cuDNN, other than its forward convolutions"},
      {"cufft", "cuFFT"},
      {"cusparse", "cuSPARSE"},
      {"cusolver", "cuSOLVER"},
      {"cutensor", "cuTENSOR"},
      {"curand.h", "cuRAND's host API"},
      {"curandGenerat", "cuRAND's host API"},
      {"curandCreate", "cuRAND's host API"},
      {"nccl", "NCCL"},
      {"nvrtc", "NVRTC"},
      {"thrust", "Thrust"},
      {"cub::Device", "CUB's device-wide algorithms"},
      {"cub/device/", "CUB's device-wide algorithms"},
      {"cudaGraph", "CUDA graphs, other than those from stream capture"},
      {"cudaTexture", "textures"},
      {"cudaCreateTexture", "textures"},
      {"cudaResourceDesc", "textures"},
      {"cudaChannelFormat", "textures"},
      {"cudaArray", "textures"},
      {"cudaLaunchHostFunc", "host callbacks"},
      {"cudaStreamAddCallback", "host callbacks"},
      {"cudaHostGetDevicePointer", "mapped host memory"},
      {"cuModule", "loading modules through the driver API"},
      {"cuLaunchKernel", "loading modules through the driver API"},
  };
  for (const auto& [prefix, library] : kPrefixes)
    if (name.starts_with(prefix)) return library;
  return {};
}

}  // namespace warpsmith
