#include "devices/host/host_compiler.h"

#include <elf.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "common/model/outcomes/unsupported.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/subprocess.h"
#include "common/suite/plan_file.h"
#include "devices/device/compile_failure.h"
#include "devices/device/parameter_code.h"
#include "devices/host/host_binary.h"
#include "devices/host/host_text.h"
#include "devices/host/object_file.h"
#include "devices/host/runtime/protocol.h"
#include "devices/host/shim_parts.h"
#include "devices/host/static_shared.h"
#include "devices/host/tool_process.h"
#include "devices/host/toolchain.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxLogBytes = 16 * 1024;
constexpr uint64_t kMaxGlobalBytes = 64 * 1024;
// Every kernel's variables are thread-local, and so take room on each worker thread's stack.
constexpr uint64_t kMaxSharedOfAllKernels = uint64_t{4} << 20;
constexpr uint64_t kMaxExecutableBytes = 64ull << 20;
constexpr std::string_view kUnit = "unit.cc";
constexpr std::string_view kAuthorsFile = "candidate.cu";
constexpr std::string_view kPlanFile = "launch plan";

// shim/entry.h writes these numbers.
static_assert(static_cast<int>(ParameterType::kPointer) == 0 &&
              static_cast<int>(ParameterType::kInt8) == 1 &&
              static_cast<int>(ParameterType::kUint64) == 8 &&
              static_cast<int>(ParameterType::kFloat32) == 9 &&
              static_cast<int>(ParameterType::kBFloat16) == 12 &&
              static_cast<int>(ParameterType::kBool) == 13 &&
              static_cast<int>(ParameterType::kUnsupported) == 14 &&
              static_cast<int>(ParameterType::kFloat8E4m3fn) == 15 &&
              static_cast<int>(ParameterType::kFloat8E5m2) == 16 &&
              static_cast<int>(ParameterType::kAggregate) == 17);
static_assert(kPointerCode == 64);
static_assert(kMaxArguments == host::kMaxHostArguments);

// No errno and no strict aliasing, as on a GPU; whole numbers wrap; an index past a known bound
// traps instead of writing over the runtime; no contraction, so that results do not hang on
// the host's CPU.
constexpr std::array kCompilerFlags = {"-std=c++20",
                                       "-O2",
                                       "-fvect-cost-model=dynamic",
                                       "-finline-limit=1000",  // A call keeps its loop scalar.
                                       "-pipe",
                                       "-ffunction-sections",  // static_shared.h needs this.
                                       "-fno-pie",
                                       "-ftls-model=local-exec",  // as in runtime/CMakeLists.txt
                                       "-fno-strict-aliasing",
                                       "-fwrapv",
                                       "-fno-exceptions",
                                       "-fno-rtti",
                                       "-fsanitize=bounds",
                                       "-fsanitize-undefined-trap-on-error",
                                       "-fno-extern-tls-init",
                                       "-fno-stack-protector",
                                       "-fno-threadsafe-statics",
                                       "-fno-asynchronous-unwind-tables",
                                       "-fcf-protection=none",
                                       "-ffp-contract=off",
                                       "-fno-math-errno",
                                       "-fno-trapping-math",
                                       "-nostdinc",
                                       "-nostdinc++",
                                       "-ftemplate-depth=256",
                                       "-fmax-errors=20",
                                       "-fmessage-length=0",
                                       "-fdiagnostics-color=never",
                                       "-Wall",
                                       "-Werror=vla",  // CUDA has none
                                       "-Wno-unknown-pragmas",
                                       "-Wno-unused-function",
                                       "-Wno-unused-but-set-variable",
                                       "-Wno-unused-local-typedefs",
                                       "-Wno-attributes",
                                       "-Wno-sign-compare",
                                       "-Wno-ignored-attributes"};

// What an object may refer to beside the runtime: libm, and what g++ calls of its own accord. The
// prelinked runtime defines exactly these (runtime/CMakeLists.txt reads the list).
const std::set<std::string_view>& AllowedSymbols() {
  static const std::set<std::string_view> symbols = {
#define WARPSMITH_SYMBOL(name) #name,
#include "devices/host/runtime/symbols.inc"
#undef WARPSMITH_SYMBOL
  };
  return symbols;
}

// This machine lacks something, which is nobody's fault who wrote a candidate.
Outcome Missing(std::string detail) {
  return Infrastructure{InfrastructureKind::kDriver, std::move(detail)};
}

struct Tools {
  const Toolchain& toolchain;
  const HostCompilerOptions& options;

  ToolLimits limits() const { return {options.limit, options.own_group}; }
  std::filesystem::path plugin() const { return options.share / kGccPlugin; }
  bool HasPlugin() const { return TakesPlugin(toolchain.gxx, plugin(), options.own_group); }
};

// The author's text is a file of its own, so that messages and quoted lines are the author's. It
// stands in an unnamed namespace, where its names hide the shim's and reach no linker. Only what
// names the kernels comes after it, without the macros that could change these few lines.
std::string MakeUnit(const std::vector<std::string>& kernels,
                     const std::vector<std::string>& variables, const CompilerOptions& options,
                     const std::vector<std::string>& parts) {
  std::string unit = "#include \"candidate.h\"\n#include \"entry.h\"\n";
  for (const std::string& part : parts) unit += fmt::format("#include \"{}\"\n", part);
  unit += "#include \"barred.h\"\n" + MacroDirectives(options);
  if (!options.macros.empty()) unit += "#include <cassert>\n";  // This applies NDEBUG.
  unit += fmt::format("namespace {{\n#include \"{}\"\n}}\n", kAuthorsFile);
  for (const char* word : {"const", "extern", "int", "unsigned", "void"})
    unit += fmt::format("#undef {}\n", word);
  std::string entries, signatures;
  for (const std::string& name : kernels) {
    entries += fmt::format("\n#line 1 \"{0}\"\nWARPSMITH_KERNEL({1}),", kPlanFile, name);
    signatures += fmt::format("\n#line 1 \"{0}\"\nWARPSMITH_SIGNATURE({1}),", kPlanFile, name);
  }
  for (size_t i = 0; i < kernels.size(); ++i)
    unit += fmt::format("#line 1 \"{}\"\nWARPSMITH_BOUND({}, {})\n", kPlanFile, i, kernels[i]);
  unit += fmt::format(
      "extern \"C\" {{\nextern const warpsmith_kernel warpsmith_kernels[];\n"
      "const warpsmith_kernel warpsmith_kernels[] = {{{}}};\n"
      "extern const unsigned int warpsmith_kernel_count;\n"
      "const unsigned int warpsmith_kernel_count = {};\n"
      "extern const warpsmith_parameters warpsmith_signatures[];\n"
      "const warpsmith_parameters warpsmith_signatures[] = {{{}}};\n}}\n",
      entries, kernels.size(), signatures);
  if (variables.empty()) return unit;
  unit += fmt::format(
      "extern \"C\" {{\nextern const warpsmith_variable warpsmith_variables[];\n"
      "const warpsmith_variable warpsmith_variables[] = {{WARPSMITH_VARIABLE({})}};\n"
      "extern const unsigned int warpsmith_variable_count;\n"
      "const unsigned int warpsmith_variable_count = {};\n}}\n",
      fmt::join(variables, "), WARPSMITH_VARIABLE("), variables.size());
  return unit;
}

// A name that an object refers to, as its author would say it.
std::string AuthorsName(const std::string& symbol) {
  if (symbol.starts_with("_Zn")) return "new";
  if (symbol.starts_with("_Zd")) return "delete";
  return symbol;
}

// Only the device heap would exist on a GPU.
Rejected UndefinedSymbol(const std::string& name) {
  Rejected rejected = UnsupportedOnHost(name);
  if (name != "malloc" && name != "free" && name != "new" && name != "delete")
    rejected.kind = RejectionKind::kMistake;
  return rejected;
}

// The object as evidence of what the text is. An outcome: refused.
std::optional<Outcome> CheckObject(const ObjectFile& object) {
  // Some assemblers, such as conda-forge's, always add the note of used instruction sets.
  constexpr std::array<std::string_view, 15> kSections = {
      ".text",    ".rodata",         ".data",   ".bss",      ".tbss",
      ".tdata",   ".rela",           ".symtab", ".strtab",   ".shstrtab",
      ".comment", ".note.GNU-stack", ".group",  ".eh_frame", ".note.gnu.property"};
  uint64_t globals = 0;
  for (const ObjectSection& section : object.sections) {
    if (section.type == SHT_NULL || section.size == 0) continue;
    const bool known = std::any_of(kSections.begin(), kSections.end(), [&](std::string_view name) {
      return section.name == name ||
             (section.name.starts_with(name) && section.name[name.size()] == '.');
    });
    if (!known)
      return Rejected{
          section.name.starts_with(".init_array") || section.name.starts_with(".ctors")
              ? "host code is not allowed: a variable needs code that runs before the kernels"
              : fmt::format("section {} is not allowed", section.name)};
    if ((section.flags & SHF_WRITE) != 0 && (section.flags & SHF_TLS) == 0) globals += section.size;
  }
  if (globals > kMaxGlobalBytes)
    return Rejected{fmt::format("writable __device__ data of {} bytes; the limit is {}: use temps",
                                globals, kMaxGlobalBytes)};
  for (const ObjectSymbol& symbol : object.symbols) {
    if (symbol.type == STT_GNU_IFUNC)
      return Rejected{"host code is not allowed: an indirect function"};
    if (symbol.defined() || symbol.name.empty() || symbol.type == STT_TLS) continue;
    if (!AllowedSymbols().contains(symbol.name)) return UndefinedSymbol(AuthorsName(symbol.name));
  }
  return std::nullopt;
}

std::optional<Outcome> TooMuchShared(const ObjectFile& object,
                                     const std::vector<KernelInfo>& kernels) {
  for (const KernelInfo& kernel : kernels)
    if (std::cmp_greater(kernel.static_shared_bytes, host::kMaxHostStaticShared))
      return ResourceError{
          fmt::format("static shared memory of {} bytes in {}; the limit is {}: use dynamic "
                      "shared memory (extern __shared__) beyond it",
                      kernel.static_shared_bytes, kernel.name, host::kMaxHostStaticShared)};
  uint64_t total = 0;
  for (const ObjectSymbol& symbol : object.symbols)
    if (IsSharedVariable(symbol)) total += symbol.size;
  if (total <= kMaxSharedOfAllKernels) return std::nullopt;
  return UnsupportedOnHost(fmt::format(
      "over {} KiB of static shared memory in all kernels together", kMaxSharedOfAllKernels >> 10));
}

Result<std::vector<KernelInfo>> ReadKernels(const ObjectFile& object,
                                            const std::vector<std::string>& names) {
  constexpr size_t kRecord = 1 + 3 * kMaxArguments;
  if (names.empty()) return std::vector<KernelInfo>();
  ASSIGN_OR_RETURN(const std::string_view table, SymbolData(object, "warpsmith_signatures"));
  if (table.size() != kRecord * names.size())
    return Fail(ErrorCode::kCorrupt, "object file: the table of parameters has another size");
  const std::vector<uint64_t> shared_bytes = StaticSharedBytesByKernel(object, names.size());
  std::vector<KernelInfo> kernels;
  for (size_t i = 0; i < names.size(); ++i) {
    const std::string_view record = table.substr(i * kRecord, kRecord);
    KernelInfo kernel;
    kernel.name = names[i];
    kernel.symbol = fmt::format("warpsmith_kernels[{}]", i);
    const auto count = static_cast<uint8_t>(record[0]);
    for (size_t p = 0; p < count && p < kMaxArguments; ++p) {
      if (!AddParameter(static_cast<uint8_t>(record[1 + p]), kernel))
        return Fail(ErrorCode::kCorrupt, "object file: an unknown type of parameter");
      kernel.parameter_bytes.push_back(static_cast<uint8_t>(record[1 + kMaxArguments + p]) +
                                       static_cast<uint8_t>(record[1 + 2 * kMaxArguments + p]) *
                                           256U);
    }
    if (std::ranges::count(kernel.parameters, ParameterType::kAggregate) == 0)
      kernel.parameter_bytes.clear();
    kernel.static_shared_bytes = static_cast<int>(std::min<uint64_t>(shared_bytes[i], INT32_MAX));
    kernel.max_threads_per_block = host::kMaxHostThreads;
    const std::string bound = fmt::format("warpsmith_threads_{}", i);  // runtime/gcc_plugin.cc
    for (const ObjectSymbol& symbol : object.symbols)
      if (symbol.name == bound && symbol.value < host::kMaxHostThreads)
        kernel.max_threads_per_block = static_cast<int>(symbol.value);
    kernel.atomics = std::ranges::count(object.symbols, fmt::format("warpsmith_no_atomics_{}", i),
                                        &ObjectSymbol::name) == 0;
    kernels.push_back(std::move(kernel));
  }
  return kernels;
}

Result<std::vector<DeviceVariable>> ReadVariables(const ObjectFile& object,
                                                  const std::vector<std::string>& names) {
  std::vector<DeviceVariable> variables;
  if (names.empty()) return variables;
  constexpr size_t kRecord = 16;  // A warpsmith_variable holds an address and a size.
  ASSIGN_OR_RETURN(const std::string_view table, SymbolData(object, "warpsmith_variables"));
  if (table.size() != kRecord * names.size())
    return Fail(ErrorCode::kCorrupt, "object file: the table of variables has another size");
  for (size_t i = 0; i < names.size(); ++i) {
    DeviceVariable variable{names[i], fmt::format("warpsmith_variables[{}]", i)};
    std::memcpy(&variable.bytes, table.data() + i * kRecord + 8, sizeof variable.bytes);
    variables.push_back(std::move(variable));
  }
  return variables;
}

// The bits of host::Trait. Without the plugin nothing is known but the first.
uint64_t TraitsOf(const ObjectFile& object) {
  uint64_t traits = 0;
  for (const ObjectSymbol& symbol : object.symbols) {
    if (symbol.name == "warpsmith_barrier" || symbol.name == "warpsmith_warp" ||
        symbol.name == "warpsmith_begin_copy")
      traits |= host::kMeets;
    if (symbol.name == "warpsmith_found") traits |= symbol.value;  // runtime/gcc_points.cc
  }
  return traits;
}

// A text that fails for want of something that no CPU has is refused by that name; its author made
// no mistake. g++ quotes the names that it does not know.
std::optional<Rejected> Lacking(std::string_view log) {
  while (!log.empty()) {
    const std::string_view line = TakeLine(log);
    const size_t error = line.find(": error: ");
    if (error == std::string_view::npos) continue;
    constexpr std::string_view kUnsupported = "unsupported on the host device: ";
    if (const size_t said = line.find(kUnsupported, error); said != std::string_view::npos)
      return UnsupportedOnHost(
          line.substr(said + kUnsupported.size()));  // a static_assert of the shim's
    for (size_t at = line.find('\'', error); at != std::string_view::npos;) {
      const size_t close = std::min(line.find('\'', at + 1), line.size());
      std::string_view name = line.substr(at + 1, close - at - 1);
      if (const size_t scope = name.rfind("::"); scope != std::string_view::npos)
        name.remove_prefix(scope + 2);
      if (const auto what = WhatACpuLacks(name)) {
        const std::string_view place = line.substr(0, error);  // candidate.cu:12:3
        const size_t number = place.find(':') + 1;
        return UnsupportedOnHost(fmt::format("{} (line {}: {})", *what,
                                             place.substr(number, place.find(':', number) - number),
                                             name));
      }
      at = close < line.size() ? line.find('\'', close + 1) : std::string_view::npos;
    }
  }
  return std::nullopt;
}

// Compiles the unit in `folder` to unit.o. A later flag overrides an earlier one.
ToolResult CompileObject(const Tools& tools, const std::filesystem::path& folder,
                         std::initializer_list<const char*> more_flags) {
  std::vector<std::string> compile = {tools.toolchain.gxx};
  compile.insert(compile.end(), kCompilerFlags.begin(), kCompilerFlags.end());
  for (std::string& flag : HostVectorFlags()) compile.push_back(std::move(flag));
  if (tools.HasPlugin()) compile.push_back("-fplugin=" + tools.plugin().string());
  for (const char* include : {"shim", "include"})
    compile.push_back("-I" + (tools.options.share / include).string());
  compile.insert(compile.end(), {"-c", std::string(kUnit), "-o", "unit.o"});
  compile.insert(compile.end(), more_flags.begin(), more_flags.end());
  return RunTool(std::move(compile), folder, tools.limits());
}

// Links unit.o, which `object` describes, and returns the executable.
std::variant<std::string, Outcome> LinkExecutable(const Tools& tools,
                                                  const std::filesystem::path& folder,
                                                  const ObjectFile& object, uint64_t traits) {
  std::vector<std::string> dynamic;
  for (const ObjectSymbol& symbol : object.symbols)
    if (symbol.type == STT_TLS && !symbol.defined()) dynamic.push_back(symbol.name);
  const auto runtime = tools.options.share / "runtime";
  std::vector<std::string> link = {tools.toolchain.linker,
                                   "-static",
                                   "-z",
                                   "norelro",
                                   "-z",
                                   "noexecstack",
                                   "-o",
                                   "executable",
                                   (runtime / "shared_begin.o").string(),
                                   "unit.o"};
  if (!dynamic.empty()) {
    if (auto status = WriteText(folder / "shared.o",
                                MakeSharedMemoryObject(dynamic, host::kReservedSharedBytes));
        !status)
      return Outcome(Infrastructure{InfrastructureKind::kDisk, status.error().message});
    link.push_back("shared.o");
  }
  link.push_back((runtime / "shared_end.o").string());
  link.push_back((runtime / "runtime.o").string());
  link.push_back(fmt::format("--defsym=warpsmith_traits={:#x}", traits));
  const ToolResult linked = RunTool(std::move(link), folder, tools.limits());
  if (linked.failure) return *linked.failure;
  if (!linked.ok) return Outcome(CompileError{PublicCompilerLog(linked.log, tools.options.share)});
  auto executable = ReadFile(folder / "executable", kMaxExecutableBytes);
  if (!executable)
    return Outcome(ResourceError{"the compiled candidate is too large", Cause::kCompiler});

  return std::move(*executable);
}

struct InstrumentedBuild {
  std::string executable;
  std::vector<std::string> why_scalar;  // Each kernel has an entry.
};

// Compiles and links the unit in `folder` once more.
std::variant<InstrumentedBuild, Outcome> BuildInstrumented(const Tools& tools,
                                                           const std::filesystem::path& folder,
                                                           std::initializer_list<const char*> flags,
                                                           uint64_t traits, size_t kernels) {
  const ToolResult compiled = CompileObject(tools, folder, flags);
  if (compiled.failure) return *compiled.failure;
  if (!compiled.ok)
    return Outcome(CompileError{PublicCompilerLog(compiled.log, tools.options.share)});
  const auto bytes = ReadFile(folder / "unit.o", kMaxExecutableBytes);
  if (!bytes)
    return Outcome(ResourceError{"the compiled candidate is too large", Cause::kCompiler});
  const auto object = ReadObject(*bytes);
  if (!object) return Outcome(Rejected{object.error().message});
  // The source can tell the compilations apart, so this object needs the same checks.
  if (auto refused = CheckObject(*object)) return *refused;
  auto linked = LinkExecutable(tools, folder, *object, traits & ~uint64_t{host::kUpdates});
  if (auto* failure = std::get_if<Outcome>(&linked)) return std::move(*failure);
  InstrumentedBuild build{std::get<std::string>(std::move(linked)), {}};
  for (size_t i = 0; i < kernels; ++i)
    build.why_scalar.emplace_back(
        SymbolData(*object, fmt::format("warpsmith_why_scalar_{}", i)).value_or(""));
  return build;
}

// Builds the executable of runtime/racecheck.h. It runs only a few blocks, so a short compilation
// matters more than its speed. No pass may move an access out of its condition.
std::variant<InstrumentedBuild, Outcome> BuildRacecheck(const Tools& tools,
                                                        const std::filesystem::path& folder,
                                                        uint64_t traits) {
  return BuildInstrumented(
      tools, folder,
      {"-O1", "-finline-functions", "-fno-tree-loop-im", "-fno-tree-cselim", "-w",
       "-fplugin-arg-gcc_plugin-racecheck", "-Dwarpsmith_barrier=warpsmith_checked_barrier",
       "-Dwarpsmith_warp=warpsmith_checked_warp"},
      traits | host::kChecksRaces, 0);
}

// Adds the executable of runtime/gcc_work_counts.h. A failure only leaves a profile without counts.
void AddCountingBinary(const Tools& tools, const std::filesystem::path& folder, uint64_t traits,
                       CompiledCandidate& candidate) {
  auto built = BuildInstrumented(tools, folder, {"-w", "-fplugin-arg-gcc_plugin-count"},
                                 traits | host::kCountsWork, candidate.kernels.size());
  if (auto* build = std::get_if<InstrumentedBuild>(&built)) {
    candidate.counting_binary = std::move(build->executable);
    candidate.why_scalar = std::move(build->why_scalar);
  }
}

CompileResult CompileInFolder(const Tools& tools, const std::filesystem::path& folder,
                              const DeviceUnit& unit) {
  const std::string& text = unit.text;
  const std::vector<std::string>& names = unit.kernels;
  const auto parts = ShimParts::Read(tools.options.share / "shim");
  if (!parts) return Missing(parts.error().message);
  // A template argument may be the only use of a type, such as __nv_fp8_e4m3.
  const auto needed = parts->Needed(fmt::format("{}\n{}", text, fmt::join(names, " ")));
  for (const auto& [name, content] :
       {std::pair{std::string(kAuthorsFile), text},
        {std::string(kUnit), MakeUnit(names, unit.variables, unit.options, needed)}})
    if (auto status = WriteText(folder / name, content); !status)
      return Infrastructure{InfrastructureKind::kDisk, status.error().message};

  const ToolResult compiled = CompileObject(tools, folder, {});
  if (compiled.failure) return *compiled.failure;
  const std::string log = PublicCompilerLog(compiled.log, tools.options.share);
  if (!compiled.ok) {
    if (auto lacking = Lacking(log)) return *lacking;
    return ExplainFailure(log, text, names);
  }

  const auto bytes = ReadFile(folder / "unit.o", kMaxExecutableBytes);
  if (!bytes) return ResourceError{"the compiled candidate is too large", Cause::kCompiler};
  const auto object = ReadObject(*bytes);
  // What g++ makes of plain device code can be read: only a text's own doing makes another object.
  if (!object) return Rejected{object.error().message};
  if (auto refused = CheckObject(*object)) return *refused;
  auto kernels = ReadKernels(*object, names);
  if (!kernels) return Rejected{kernels.error().message};
  if (auto excess = TooMuchShared(*object, *kernels)) return *excess;
  if (!unit.recorded) {
    // A launch plan cannot supply a struct.
    for (KernelInfo& kernel : *kernels) {
      std::ranges::replace(kernel.parameters, ParameterType::kAggregate,
                           ParameterType::kUnsupported);
      kernel.parameter_bytes.clear();
      kernel.atomics = false;
    }
  }
  auto variables = ReadVariables(*object, unit.variables);
  if (!variables) return Rejected{variables.error().message};

  auto executable = LinkExecutable(tools, folder, *object, TraitsOf(*object));
  if (auto* failure = std::get_if<Outcome>(&executable)) return std::move(*failure);
  std::string& binary = std::get<std::string>(executable);
  if (std::ranges::any_of(object->symbols, IsSharedVariable) && tools.HasPlugin()) {
    auto racecheck = BuildRacecheck(tools, folder, TraitsOf(*object));
    if (auto* failure = std::get_if<Outcome>(&racecheck)) return std::move(*failure);
    AppendRacecheckExecutable(binary, std::get<InstrumentedBuild>(racecheck).executable);
  }

  CompiledCandidate candidate;
  candidate.device_kind = DeviceKind::kHost;
  candidate.architecture = "x86_64";
  candidate.variables = std::move(*variables);
  candidate.kernels = std::move(*kernels);
  candidate.binary = std::move(binary);
  candidate.log = log;
  if (unit.counts_work && !names.empty() && tools.HasPlugin())
    AddCountingBinary(tools, folder, TraitsOf(*object), candidate);
  return candidate;
}

}  // namespace

std::string PublicCompilerLog(std::string_view log, const std::filesystem::path& share) {
  const std::string root = share.string() + "/";
  std::string out;
  while (!log.empty()) {
    std::string line(TakeLine(log));
    if (line.starts_with("In file included from") || line.starts_with("                 from ") ||
        line.starts_with("compilation terminated") || line.starts_with("cc1plus: some warnings"))
      continue;
    for (size_t at = line.find(root); at != std::string::npos; at = line.find(root, at))
      line.erase(at, root.size());
    constexpr std::string_view kBarred = "attempt to use poisoned";  // shim/barred.h
    if (const size_t at = line.find(kBarred); at != std::string::npos)
      line.replace(at, kBarred.size(), "device code has no");
    for (size_t at = line.find("{anonymous}::"); at != std::string::npos;
         at = line.find("{anonymous}::", at))
      line.erase(at, 13);
    if (out.size() + line.size() + 1 > kMaxLogBytes) return out + "... (cut)";
    out += line + '\n';
  }
  while (!out.empty() && out.back() == '\n') out.pop_back();
  return out;
}

HostCompiler::HostCompiler(HostCompilerOptions options) : options_(std::move(options)) {
  if (options_.share.empty()) options_.share = ShareDirectory() / "host";
}

CompileResult HostCompiler::CompileUnit(const DeviceUnit& unit) {
  if (auto rejected = CheckHostText(unit.text)) return *rejected;
  if (toolchain_.gxx.empty() || toolchain_.linker.empty())
    return Missing("the host device needs g++ and mold (or ld) on the PATH: run tools/setup");
  auto folder = TempDirectory::Make("warpsmith-host-");
  if (!folder) return Infrastructure{InfrastructureKind::kDisk, folder.error().message};
  return CompileInFolder({toolchain_, options_}, folder->path(), unit);
}

CompileReply HostCompiler::Compile(const CompileRequest& request) {
  const auto start = std::chrono::steady_clock::now();
  const auto compile = [&]() -> CompileResult {
    if (request.device_kind != DeviceKind::kHost)
      return Infrastructure{InfrastructureKind::kUnsupportedArchitecture,
                            fmt::format("this compiler is the host device's, not that of {}",
                                        ToString(request.device_kind))};
    auto admitted = AdmitWithPlan(request.text);
    if (!admitted) return Rejected{admitted.error().message};
    auto& [text, plan] = *admitted;
    for (const LaunchSpec& launch : plan.launches)
      if (std::any_of(launch.cluster.begin(), launch.cluster.end(),
                      [](const auto& c) { return c != "1"; }))
        return UnsupportedOnHost("clusters");
    auto options = CompilerOptionsOf(text, plan.options);
    if (!options) return Rejected{options.error().message};
    CompileResult result = CompileUnit({.text = std::move(text),
                                        .kernels = KernelNames(plan),
                                        .options = std::move(*options),
                                        .counts_work = request.counts_work});
    if (auto* compiled = std::get_if<CompiledCandidate>(&result)) compiled->plan = std::move(plan);
    return result;
  };
  CompileReply reply;
  reply.id = request.id;
  reply.result = compile();
  reply.ms =
      std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - start).count();
  return reply;
}

}  // namespace warpsmith
