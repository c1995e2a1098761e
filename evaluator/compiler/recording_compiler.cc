#include "evaluator/compiler/recording_compiler.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <sstream>
#include <utility>

#include "common/base/parse.h"
#include "common/model/candidates/candidate.h"
#include "common/model/outcomes/unsupported.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/suite/plan_file.h"
#include "common/suite/resolve.h"
#include "devices/device/cutlass_headers.h"
#include "evaluator/compiler/cutlass_overlay.h"
#include "evaluator/compiler/half_macros.h"
#include "evaluator/compiler/nvcc_only.h"
#include "evaluator/compiler/prelude_names.h"
#include "evaluator/compiler/pytorch_check.h"
#include "evaluator/compiler/split_failure.h"
#include "evaluator/recorder/toolchain/host_part.h"
#include "evaluator/source/device_source.h"
#include "evaluator/source/host_fragments.h"
#include "evaluator/source/host_source.h"
#include "evaluator/source/messages.h"
#include "evaluator/source/without_prelude.h"

namespace warpsmith {
namespace {

constexpr uint64_t kMaxHostCodeBytes = uint64_t{32} << 20;
constexpr size_t kMaxRecordedKernels = 256;
constexpr size_t kMaxShownName = 120;
constexpr size_t kMaxUnsupportedLogBytes = 1000;
constexpr const char* kSecondOpinionArchitecture = "sm_90";

const CompileError* CompileErrorIn(const CompileResult& result) {
  return std::get_if<CompileError>(std::get_if<Outcome>(&result));
}

Outcome CompilesOnlyForAGpu(const CompileError& error) {
  return UnsupportedOnHost(
      "code that NVRTC compiles and g++ does not\n" + error.log.substr(0, kMaxUnsupportedLogBytes),
      Cause::kCompilesOnlyForGpu);
}

std::set<std::string, std::less<>> ListHeaders(const std::filesystem::path& folder) {
  std::set<std::string, std::less<>> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder, error)) {
    std::string name = entry.path().lexically_relative(folder).string();
    if (entry.is_regular_file(error) && name.find(".gch") == std::string::npos)
      names.insert(std::move(name));
  }
  return names;
}

// Converts an error of evaluator/source or of a file operation.
Outcome OutcomeOfError(const Error& error) {
  if (error.code == ErrorCode::kCorrupt) return CompileError{error.message};
  if (error.code == ErrorCode::kInvalidInput) return Rejected{error.message};
  return Infrastructure{InfrastructureKind::kDisk, error.message};
}

// Returns the `// nvcc-options:` lines of a source, each after a line break.
std::string OptionLinesOf(std::string_view source) {
  constexpr std::string_view kMarker = "// nvcc-options:";
  std::string lines;
  for (const auto range : std::views::split(source, '\n')) {
    std::string_view line(range.begin(), range.end());
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (line.starts_with(kMarker)) lines.append("\n").append(line);
  }
  return lines;
}

// Returns the number in the name of the marker that an overloaded kernel's stub holds, or 0. The
// marker and the kernel's record are local to one function, so their symbols start alike.
int OverloadNumber(std::string_view object, const HostKernel& kernel) {
  const size_t record = kernel.symbol.rfind("23warpsmith_kernel_record");
  const std::string marker = fmt::format("{}{}{}", kernel.symbol.substr(0, record),
                                         kOverloadMarker.size() + kOverloadDigits, kOverloadMarker);
  const size_t at = object.find(marker);
  if (at == std::string_view::npos) return 0;
  return ParseWhole<int>(object.substr(at + marker.size(), kOverloadDigits)).value_or(0);
}

}  // namespace

// One compilation of a launcher or of a ModelNew's extensions. A step returns an outcome if it
// fails.
class RecordingCompiler::Job {
 public:
  Job(RecordingCompiler& compiler, const CompileRequest& request, CandidateForm form)
      : compiler_(compiler), request_(request), form_(form) {}

  CompileResult Run() {
    CompileResult result = Compile();
    // nvcc has none of the rules that a source must meet here.
    if (auto* rejected = std::get_if<Rejected>(std::get_if<Outcome>(&result));
        rejected != nullptr && form_ == CandidateForm::kModelNew &&
        rejected->kind != RejectionKind::kNeedsGpu)
      rejected->kind = RejectionKind::kNeedsDirect;
    return result;
  }

 private:
  struct HostObject {
    std::string bytes;
    std::vector<HostKernel> kernels;
    size_t first_kernel = 0;  // This is the index of its first kernel in the whole candidate.
  };

  CompileResult Compile() {
    if (auto failure = Split()) return std::move(*failure);
    if (!request_.launched_kernels.empty()) return CompileDevicePartAlone();
    auto checking = std::async(std::launch::async, &Job::CheckRealHeaders, this);
    std::optional<Outcome> failure;
    for (const auto step : {&Job::CompileHostPart, &Job::CompileDevicePart, &Job::Link})
      if (!failure) failure = (this->*step)();
    // The real headers decide first, because the stand-ins' errors may be ours.
    if (auto refused = checking.get()) return std::move(*refused);
    if (failure) return std::move(*failure);
    for (const DeviceReference& kernel : kernels_)
      compiled_.launched_kernels +=
          fmt::format("{} {} {}\n", kernel.unit, kernel.overload, kernel.name);
    return std::move(compiled_);
  }

  CompileResult CompileDevicePartAlone() {
    std::istringstream lines(request_.launched_kernels);
    for (DeviceReference kernel; lines >> kernel.unit >> kernel.overload >> std::ws &&
                                 std::getline(lines, kernel.name) &&
                                 kernel.unit < host_.units.size();)
      kernels_.push_back(kernel);
    for (size_t unit = 0; unit < host_.units.size(); ++unit)
      for (const std::string& name : host_.units[unit].variables)
        variables_.push_back({unit, name});
    if (auto failure = CompileDevicePart()) return std::move(*failure);
    return std::move(compiled_);
  }

  std::optional<Outcome> Split() {
    auto text = AdmitCandidate(request_.text);
    if (!text) return OutcomeOfError(text.error());
    auto options = CompilerOptionsOf(*text);
    if (!options) return OutcomeOfError(options.error());
    unit_.options = std::move(*options);
    SourceOptions source_options;
    source_options.form = form_;
    source_options.macros = unit_.options.macros;
    if (request_.device_kind == DeviceKind::kCuda)
      source_options.compute_capability = ComputeCapability(request_.architecture).value_or(90);
    source_options.has_standin = [this](std::string_view header) {
      return compiler_.HasStandin(header, form_);
    };
    source_options.torch_device_header = compiler_.torch_device_header_;
    auto program = ParseProgram(*text, std::move(source_options));
    if (!program) return OutcomeOfError(program.error());
    program_ = std::move(*program);
    auto host = MakeHostSource(program_);
    if (!host) return OutcomeOfError(host.error());
    host_ = std::move(*host);
    // A shared library needs at least one object.
    if (host_.units.empty()) host_.units.emplace_back();
    if (form_ != CandidateForm::kModelNew) return std::nullopt;
    auto units = MakePyTorchUnits(program_);
    if (!units) return OutcomeOfError(units.error());
    pytorch_units_ = std::move(*units);
    return std::nullopt;
  }

  // This step runs beside the others, so it reads only what they do not change.
  std::optional<Outcome> CheckRealHeaders() const {
    const RecordingCompilerOptions& options = compiler_.options_;
    for (const PyTorchUnit& unit : pytorch_units_) {
      if (!options.pytorch)
        return Infrastructure{InfrastructureKind::kInternal, "PyTorch's headers are not prepared"};
      if (auto failure =
              CheckAgainstPyTorch(program_.files, unit, *options.pytorch, options.limits))
        return failure;
    }
    return std::nullopt;
  }

  // The result counts only if the real headers accept the code. A stand-in then lacks something,
  // unless the real check could not parse all of the unit's headers.
  Outcome StandinFailure(std::string_view log) const {
    if (FailsAtALaunchOfCutlassUtilities(log))
      return UnsupportedCode("host code cannot use the utilities of CUTLASS that launch kernels");
    Outcome outcome = ExplainHostFailure(log, program_, host_.skipped);
    const auto* error = std::get_if<CompileError>(&outcome);
    const bool proven = form_ == CandidateForm::kModelNew &&
                        std::ranges::none_of(pytorch_units_, [](const PyTorchUnit& unit) {
                          return unit.omitted == OmittedHeaders::kOfOtherLibraries;
                        });
    if (error == nullptr || !proven) return outcome;
    return UnsupportedCode("it compiles with PyTorch, but not with the recorder's headers\n" +
                           error->log.substr(0, kMaxUnsupportedLogBytes));
  }

  std::optional<Outcome> CompileHostPart() {
    if (compiler_.toolchain_.gxx.empty() || compiler_.toolchain_.linker.empty())
      return Infrastructure{InfrastructureKind::kDriver,
                            "host code needs g++ and mold (or ld) on the PATH: run tools/setup"};
    if (compiler_.cuda_headers_.empty())
      return Infrastructure{InfrastructureKind::kDriver,
                            fmt::format("the recorder's headers are missing from {}: reinstall",
                                        compiler_.options_.share.string())};
    auto folder = TempDirectory::Make("warpsmith-recorder-");
    if (!folder) return Infrastructure{InfrastructureKind::kDisk, folder.error().message};
    folder_.emplace(std::move(*folder));
    for (size_t unit = 0; unit < host_.units.size(); ++unit)
      if (auto failure = CompileHostUnit(unit)) return failure;
    if (kernels_.size() <= kMaxRecordedKernels) return std::nullopt;
    return Rejected{fmt::format("the host code instantiates {} kernels; at most {} are allowed",
                                kernels_.size(), kMaxRecordedKernels)};
  }

  std::optional<Outcome> CompileHostUnit(size_t unit) {
    const std::filesystem::path& folder = folder_->path();
    if (auto status = WriteText(folder / "host.cc", host_.units[unit].text); !status)
      return OutcomeOfError(status.error());
    std::vector<std::string> argv = HostPartFlags(compiler_.options_.share.string(), form_);
    argv.insert(argv.begin(), compiler_.toolchain_.gxx);
    ToolLimits limits = compiler_.options_.limits;
    if (MentionsCutlassHeader(host_.units[unit].text)) {
      if (request_.device_kind == DeviceKind::kHost) return UnsupportedOnHost("CUTLASS and CuTe");
      if (compiler_.options_.library_headers.empty())
        return Infrastructure{InfrastructureKind::kDriver, std::string(kCutlassIsMissing)};
      const auto flags =
          WriteCutlassOverlay(compiler_.options_.library_headers, folder / "overlay");
      if (!flags) return Infrastructure{InfrastructureKind::kDisk, flags.error().message};
      argv.insert(argv.end(), flags->begin(), flags->end());
      limits.time *= kCutlassTimeFactor;
    }
    // Without carets, g++ does not open the files that `#line` names.
    argv.insert(argv.end(), {"-fno-diagnostics-show-caret", "-c", "host.cc", "-o", "host.o"});
    const ToolResult result = RunTool(std::move(argv), folder, limits);
    if (result.failure) return result.failure;
    if (!result.ok) return StandinFailure(result.log);

    auto bytes = ReadFile(folder / "host.o", kMaxHostCodeBytes);
    if (!bytes) return ResourceError{"the compiled host code is too large", Cause::kCompiler};
    auto kernels = FindKernels(*bytes);
    if (!kernels) return Rejected{kernels.error().message};
    objects_.push_back({std::move(*bytes), std::move(*kernels), kernels_.size()});
    for (const HostKernel& kernel : objects_.back().kernels)
      kernels_.push_back({unit, kernel.name, OverloadNumber(objects_.back().bytes, kernel)});
    for (const std::string& name : host_.units[unit].variables) {
      // A recording names a variable without its file.
      if (std::ranges::count(variables_, name, &DeviceReference::name) != 0)
        return Rejected{fmt::format("two files define the device variable {}; rename one", name)};
      variables_.push_back({unit, name});
    }
    return std::nullopt;
  }

  std::optional<Outcome> CompileDevicePart() {
    auto source = MakeDeviceSource(program_, kernels_, variables_);
    if (!source) return OutcomeOfError(source.error());
    unit_.text = std::move(source->text);
    unit_.kernels = source->kernels;
    unit_.variables = std::move(source->variables);
    unit_.architecture = request_.architecture;
    unit_.recorded = true;
    unit_.counts_work = request_.counts_work;
    // The author's macros are already expanded, so only the library headers need a definition.
    std::erase_if(unit_.options.macros, [](const MacroDefinition& macro) {
      return !macro.name.starts_with("CUT") && !macro.name.starts_with("__CUDA");
    });
    if (source->asserts_disabled) unit_.options.macros.push_back({"NDEBUG", "1"});
    if (form_ == CandidateForm::kModelNew)
      unit_.toolkit_macros = HalfMacrosOf(request_.text, unit_.options);
    CompileResult result = compiler_.device_->CompileUnit(unit_);
    const bool only_for_gpu = CompileErrorIn(result) != nullptr && CompilesForAGpu();
    if (std::holds_alternative<CompiledCandidate>(result))
      if (auto error = MisuseOfHalfTypes()) result = Outcome(std::move(*error));
    std::optional<CompileError> without_prelude;
    if (std::holds_alternative<CompiledCandidate>(result)) without_prelude = ErrorWithoutPrelude();
    if (without_prelude && request_.text.ends_with(kWithoutPreludeLine))
      result = Outcome(std::move(*without_prelude));
    if (const auto* error = std::get_if<CompileError>(std::get_if<Outcome>(&result)))
      if (FailsAtAStatementExpression(error->log, unit_.text))
        return UnsupportedCode("NVRTC lacks statement expressions, `({ ... })`; use a lambda");
    if (auto* outcome = std::get_if<Outcome>(&result)) {
      Outcome failure =
          ExplainDeviceFailure(std::move(*outcome), program_, source->origins, host_.skipped);
      const auto* error = std::get_if<CompileError>(&failure);
      return only_for_gpu && error != nullptr ? CompilesOnlyForAGpu(*error) : failure;
    }
    compiled_ = std::move(std::get<CompiledCandidate>(result));
    compiled_.form = form_;
    compiled_.log = MapDeviceLines(compiled_.log, source->origins, program_.files);
    if (without_prelude)
      compiled_.log +=
          "note: the solution uses Warpsmith's prelude, so PyTorch alone cannot build it\n";
    compiled_.device_source = unit_.text + OptionLinesOf(request_.text) +
                              (source->asserts_disabled ? "\n// nvcc-options: -DNDEBUG" : "");
    compiled_.device_kernels = unit_.kernels;
    NameAsTheAuthorDoes();
    return std::nullopt;
  }

  [[nodiscard]] bool CompilesForAGpu() const {
    DeviceCompiler* const nvrtc = compiler_.options_.gpu_compiler.get();
    if (nvrtc == nullptr) return false;
    DeviceUnit unit = unit_;
    unit.architecture = kSecondOpinionArchitecture;
    return std::holds_alternative<CompiledCandidate>(nvrtc->CompileUnit(unit));
  }

  // Returns NVRTC's error if only PyTorch's macros keep the unit from compiling.
  [[nodiscard]] std::optional<CompileError> MisuseOfHalfTypes() const {
    DeviceCompiler* const nvrtc = compiler_.options_.gpu_compiler.get();
    if (nvrtc == nullptr || unit_.toolkit_macros.empty() || !UsesCudaHalfTypes(request_.text))
      return std::nullopt;
    DeviceUnit unit = unit_;
    unit.architecture = kSecondOpinionArchitecture;
    CompileResult result = nvrtc->CompileUnit(unit);
    auto* error = std::get_if<CompileError>(std::get_if<Outcome>(&result));
    unit.toolkit_macros.clear();
    if (error == nullptr || std::holds_alternative<Outcome>(nvrtc->CompileUnit(unit)))
      return std::nullopt;
    return std::move(*error);
  }

  // Returns NVRTC's error if an extension needs the prelude. Macros rename the author's uses and
  // definitions alike, so only the prelude's own definitions are out of reach.
  [[nodiscard]] std::optional<CompileError> ErrorWithoutPrelude() const {
    if (form_ != CandidateForm::kModelNew) return std::nullopt;
    std::vector<std::string> names = CalledPreludeNames(unit_.text);
    const std::set<std::string> copied = NamesInFallbackBranches(request_.text);
    std::erase_if(names, [&](const std::string& name) { return copied.contains(name); });
    DeviceCompiler* const nvrtc = request_.device_kind == DeviceKind::kCuda
                                      ? compiler_.device_.get()
                                      : compiler_.options_.gpu_compiler.get();
    if (names.empty() || nvrtc == nullptr || MentionsCutlassHeader(unit_.text)) return std::nullopt;
    DeviceUnit unit = unit_;
    if (request_.device_kind != DeviceKind::kCuda) unit.architecture = kSecondOpinionArchitecture;
    for (const std::string& name : names)
      unit.options.macros.push_back({name, name + std::string(kRenamedSuffix)});
    CompileResult result = nvrtc->CompileUnit(unit);
    auto* error = std::get_if<CompileError>(std::get_if<Outcome>(&result));
    unit.options = unit_.options;
    if (error == nullptr || std::holds_alternative<Outcome>(nvrtc->CompileUnit(unit)))
      return std::nullopt;
    return CompileError{WithOriginalNames(std::move(error->log))};
  }

  // A kernel keeps the name from the device part only if the author's name for it is ambiguous.
  void NameAsTheAuthorDoes() {
    std::map<std::string_view, int> uses;
    for (const DeviceReference& kernel : kernels_) ++uses[kernel.name];
    for (size_t i = 0; i < kernels_.size(); ++i)
      if (uses[kernels_[i].name] == 1 &&
          kernels_[i].name.size() <= compiled_.kernels[i].name.size())
        compiled_.kernels[i].name = kernels_[i].name;
    // The name of a CUTLASS kernel has thousands of characters. Its index keeps it unique.
    for (size_t i = 0; i < kernels_.size(); ++i)
      if (std::string& name = compiled_.kernels[i].name; name.size() > kMaxShownName)
        name = fmt::format("{}... (kernel {})", name.substr(0, kMaxShownName), i + 1);
    for (size_t i = 0; i < variables_.size(); ++i) compiled_.variables[i].name = variables_[i].name;
  }

  std::optional<Outcome> Link() {
    const std::filesystem::path& folder = folder_->path();
    std::vector<std::string> names;
    for (HostObject& object : objects_) {
      // Static kernels of different objects can share a symbol, so each object sees only its own.
      std::vector<HostKernel> kernels(kernels_.size());
      std::ranges::move(object.kernels,
                        kernels.begin() + static_cast<ptrdiff_t>(object.first_kernel));
      const auto prepared = PrepareObject(object.bytes, kernels, compiled_.kernels);
      if (!prepared) return Rejected{prepared.error().message};
      names.push_back(fmt::format("unit{}.o", names.size()));
      if (auto status = WriteText(folder / names.back(), *prepared); !status)
        return OutcomeOfError(status.error());
    }
    std::vector<std::string> argv =
        LinkArguments(compiler_.options_.share.string(), form_, names, "linked");
    argv.insert(argv.begin(), compiler_.toolchain_.linker);
    const ToolResult result = RunTool(std::move(argv), folder, compiler_.options_.limits);
    if (result.failure) return result.failure;
    if (!result.ok) return ExplainLinkFailure(result.log, program_);
    auto linked = ReadFile(folder / "linked", kMaxHostCodeBytes);
    if (!linked) return ResourceError{"the compiled host code is too large", Cause::kCompiler};
    compiled_.host_code = std::move(*linked);
    return std::nullopt;
  }

  RecordingCompiler& compiler_;
  const CompileRequest& request_;
  CandidateForm form_;
  SourceProgram program_;
  HostSource host_;
  std::vector<PyTorchUnit> pytorch_units_;
  std::optional<TempDirectory> folder_;
  std::vector<HostObject> objects_;
  std::vector<DeviceReference> kernels_;
  std::vector<DeviceReference> variables_;
  DeviceUnit unit_;
  CompiledCandidate compiled_;
};

RecordingCompiler::RecordingCompiler(std::unique_ptr<DeviceCompiler> device,
                                     RecordingCompilerOptions options)
    : device_(std::move(device)), options_(std::move(options)) {
  if (options_.share.empty()) options_.share = ShareDirectory() / "recorder";
  cuda_headers_ = ListHeaders(options_.share / "include");
  torch_headers_ = ListHeaders(options_.share / "torch");
  torch_device_header_ = ReadFile(options_.share / "torch/warpsmith_torch_device.h").value_or("");
}

bool RecordingCompiler::HasStandin(std::string_view header, CandidateForm form) const {
  if (IsCutlassHeader(header)) return true;
  return cuda_headers_.contains(header) ||
         (form == CandidateForm::kModelNew && torch_headers_.contains(header));
}

CompileReply RecordingCompiler::CompilePlan(const CompileRequest& request) {
  CompileReply reply = device_->Compile(request);
  const CompileError* error = CompileErrorIn(reply.result);
  if (error == nullptr || options_.gpu_compiler == nullptr) return reply;
  CompileRequest for_gpu = request;
  for_gpu.device_kind = DeviceKind::kCuda;
  for_gpu.architecture = kSecondOpinionArchitecture;
  const CompileReply second = options_.gpu_compiler->Compile(for_gpu);
  reply.ms += second.ms;
  if (std::holds_alternative<CompiledCandidate>(second.result))
    reply.result = CompilesOnlyForAGpu(*error);
  return reply;
}

CompileReply RecordingCompiler::Compile(const CompileRequest& request) {
  const auto start = std::chrono::steady_clock::now();
  const bool extensions = request.form == CandidateForm::kModelNew;
  const Result<CandidateForm> form = extensions ? request.form : FormOf(request.text);
  if (form == CandidateForm::kPlan) return CompilePlan(request);
  CompileReply reply{.id = request.id};
  if (!form)
    reply.result = Rejected{form.error().message};
  else if (*form == CandidateForm::kModelNew && !extensions)
    reply.result = Rejected{"a ModelNew must be evaluated with its KernelBench problem"};
  else if (*form == CandidateForm::kPythonFunction)
    reply.result = Rejected{"a Python function must be evaluated with its task"};
  else
    reply.result = Job(*this, request, *form).Run();
  reply.ms =
      std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - start).count();
  return reply;
}

}  // namespace warpsmith
