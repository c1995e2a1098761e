// count_traffic SUITE FOLDER: counts the bytes and the arithmetic of each task's heuristic
// candidate for an H200, in the task's first GPU train case. It needs no GPU.
//
// It prints one JSON line per task, with the `task` and either its `plan` or a `refusal`. A plan
// has its `launches` and the path of its `cubin`, which is in FOLDER and serves later runs too. A
// kernel's launch has the `call` that the instruction counter needs. If a task forbids library
// steps that the generator would use, `with_library` is its plan without that rule.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <span>
#include <string>

#include "common/lowering/own_suite.h"
#include "common/model/outcomes/outcome.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "common/suite/resolve.h"
#include "common/wire/codec.h"
#include "common/wire/json.h"
#include "devices/cuda/nvrtc_compiler.h"
#include "devices/cuda/nvrtc_program.h"
#include "generator/aten/shell/graph_tracer.h"
#include "generator/fusion/generator.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

// The digest covers the preludes, the options and NVRTC's version too.
Result<std::string> CompilationDigest(const std::string& source) {
  ASSIGN_OR_RETURN(const Nvrtc* nvrtc, LoadNvrtc());
  const NvrtcProgram program = MakeProgram(*nvrtc, {.text = source}, {}, LikeAnH200().architecture);
  std::string inputs = nvrtc->version + program.text;
  for (const NvrtcHeader& header : program.headers) inputs += header.text;
  for (const std::string& option : program.options) inputs += option;
  return Sha256Hex(inputs);
}

// Returns the candidate that STEM.reply holds. Without one, it compiles and writes STEM.cubin too.
Result<CompiledCandidate> CompileOnce(const std::string& source, const std::string& stem) {
  if (const auto kept = Decode<CompileReply>(ReadFile(stem + ".reply").value_or("")))
    if (const auto* compiled = std::get_if<CompiledCandidate>(&kept->result)) return *compiled;
  const CompileReply reply = NvrtcCompiler().Compile({.text = source,
                                                      .device_kind = DeviceKind::kCuda,
                                                      .architecture = LikeAnH200().architecture});
  if (const auto* outcome = std::get_if<Outcome>(&reply.result))
    return Fail(ErrorCode::kInvalidInput, Describe(*outcome));
  const auto& compiled = std::get<CompiledCandidate>(reply.result);
  const std::string cubin(compiled.binary.begin(), compiled.binary.end());
  RETURN_IF_ERROR(WriteFileAtomically(stem + ".cubin", cubin, Sync::kNo));
  RETURN_IF_ERROR(WriteFileAtomically(stem + ".cu", source, Sync::kNo));
  RETURN_IF_ERROR(WriteFileAtomically(stem + ".reply", Encode(reply), Sync::kNo));
  return compiled;
}

Json CallOf(const ResolvedLaunch& launch, const ResolvedPlan& plan,
            const CompiledCandidate& compiled) {
  Json arguments = Json::array();
  for (const ResolvedArgument& argument : launch.arguments) {
    if (argument.buffer >= 0) {
      const Dtype dtype = plan.buffers.at(static_cast<size_t>(argument.buffer)).dtype;
      arguments.push_back({{"dtype", ToString(dtype)}});
    } else {
      arguments.push_back(
          {{"bytes", ListJson(std::span(argument.bits).first(SizeOf(argument.type)))}});
    }
  }
  return {{"symbol", compiled.kernels.at(static_cast<size_t>(launch.kernel)).symbol},
          {"grid", launch.grid},
          {"block", launch.block},
          {"arguments", arguments}};
}

Result<Json> DescribePlan(const fusion::Generated& generated, const Task& task,
                          const std::filesystem::path& folder) {
  ASSIGN_OR_RETURN(const std::string digest, CompilationDigest(generated.source));
  const std::string stem = folder / digest;
  ASSIGN_OR_RETURN(const CompiledCandidate compiled, CompileOnce(generated.source, stem));
  const Dims& dims = std::ranges::find(task.cuda_cases, CaseRole::kTrain, &Case::role)->dims;
  const auto resolved = ResolvePlan(compiled.plan, compiled.kernels, task, dims, LikeAnH200());
  if (const auto* outcome = std::get_if<Outcome>(&resolved))
    return Fail(ErrorCode::kInvalidInput, Describe(*outcome));
  const auto& plan = std::get<ResolvedPlan>(resolved);
  if (plan.launches.size() != generated.traffic.size())
    return Fail(ErrorCode::kInvalidInput, "a launch is empty in the first train case");
  Json launches = Json::array();
  for (const fusion::Traffic& counts : generated.traffic) {
    const ResolvedLaunch& launch = plan.launches[launches.size()];
    launches.push_back({{"name", counts.name},
                        {"read_bytes", counts.read_bytes},
                        {"written_bytes", counts.written_bytes},
                        {"flops", counts.flops},
                        {"product_flops", counts.product_flops},
                        {"product_dtype", ToString(counts.product_dtype)}});
    if (launch.op == LibraryOp::kNone) launches.back()["call"] = CallOf(launch, plan, compiled);
  }
  return Json{{"cubin", stem + ".cubin"}, {"launches", launches}};
}

Result<fusion::Generated> DefaultCandidate(const fusion::Graph& graph, const Task& task) {
  fusion::Choices heuristic;
  return Generate(graph, task, LikeAnH200(), heuristic);
}

Result<Json> DescribePlans(Task task, GraphTracer& tracer, const std::filesystem::path& folder) {
  ASSIGN_OR_RETURN(const fusion::Graph graph, tracer.Trace(task));
  ASSIGN_OR_RETURN(const fusion::Generated generated, DefaultCandidate(graph, task));
  Json plans;
  ASSIGN_OR_RETURN(plans["plan"], DescribePlan(generated, task, folder));
  if (task.ops == LibraryUse::kAllowed) return plans;
  task.ops = LibraryUse::kAllowed;
  ASSIGN_OR_RETURN(const fusion::Generated unrestricted, DefaultCandidate(graph, task));
  if (unrestricted.library_steps == 0) return plans;
  ASSIGN_OR_RETURN(plans["with_library"], DescribePlan(unrestricted, task, folder));
  return plans;
}

Status CountSuite(std::span<char*> arguments) {
  if (arguments.size() != 3)
    return Fail(ErrorCode::kInvalidInput, "usage: count_traffic SUITE FOLDER");
  ASSIGN_OR_RETURN(const Suite suite, LoadOwnSuite(arguments[1]));
  GraphTracer tracer;
  for (const Task& task : suite.tasks) {
    Json line{{"task", ToJson(task)}};
    if (const Result<Json> plans = DescribePlans(task, tracer, arguments[2]))
      line.update(*plans);
    else
      line["refusal"] = plans.error().message;
    fmt::print("{}\n", JsonLine(line));
  }
  return {};
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) try {
  const warpsmith::Status done = warpsmith::CountSuite({argv, static_cast<size_t>(argc)});
  if (done) return 0;
  fmt::print(stderr, "{}\n", done.error().message);
  return warpsmith::ExitStatus(done.error().code);
} catch (const std::exception& error) {
  (void)std::fputs(error.what(), stderr);
  return warpsmith::ExitStatus(warpsmith::ErrorCode::kInternal);
}
