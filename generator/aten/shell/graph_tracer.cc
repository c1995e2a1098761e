#include "generator/aten/shell/graph_tracer.h"

#include <fmt/format.h>

#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/runtime/file_cache.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/line_process.h"
#include "common/runtime/python_command.h"
#include "common/runtime/sha256.h"
#include "common/wire/json.h"
#include "generator/aten/lower_aten.h"

namespace warpsmith {
namespace {

constexpr uint64_t kTraceCacheBytes = uint64_t{512} << 20;
constexpr Duration kTracerStartLimit = std::chrono::minutes(5);

// Returns a digest of the tracer's source files.
std::string TracerVersion() {
  const auto package = ShareDirectory() / "python" / "warpsmith";
  std::set<std::filesystem::path> files = {package / "plans" / "arithmetic.py",
                                           package / "importer" / "check.py"};
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(package / "graphs", error))
    if (entry.path().extension() == ".py") files.insert(entry.path());
  Sha256 digest;
  for (const auto& file : files) digest.Update(ReadFile(file).value_or(""));
  return digest.Finish();
}

// Returns the members of a task that its trace depends on, as `trace` in tracer.py takes them.
std::string TraceRequest(const Task& task) {
  Json request{{"reference", task.reference},
               {"inputs", Json::array()},
               {"scalars", Json::array()},
               {"outputs", Json::array()},
               {"cases", Json::array()}};
  for (const InputSpec& input : task.inputs)
    request["inputs"].push_back({{"name", input.name},
                                 {"dtype", ToString(input.dtype)},
                                 {"shape", input.shape},
                                 {"strides", input.strides},
                                 {"present", input.present}});
  for (const ScalarSpec& scalar : task.scalars)
    request["scalars"].push_back({{"name", scalar.name},
                                  {"dtype", ToString(scalar.dtype)},
                                  // JSON has no infinite numbers.
                                  {"value", fmt::format("{}", scalar.value)},
                                  {"expression", scalar.expression}});
  for (const OutputSpec& output : task.outputs)
    request["outputs"].push_back({{"shape", output.shape}});
  for (const auto* cases : {&task.host_cases, &task.cuda_cases})
    for (const Case& listed : *cases) request["cases"].push_back(ToJson(listed.dims));
  return JsonLine(request);
}

}  // namespace

class GraphTracer::Impl {
 public:
  explicit Impl(GraphTracerOptions options) : time_limit_(options.task_time_limit) {
    if (options.cache_directory.empty() && !CacheDirectory().empty())
      options.cache_directory = CacheDirectory() / "graphs";
    if (!options.cache_directory.empty()) cache_.emplace(options.cache_directory, kTraceCacheBytes);
  }

  Result<fusion::Graph> Trace(const Task& task) {
    const std::string request = TraceRequest(task);
    const std::string key = Sha256Hex(version_ + request);
    std::optional<std::string> trace = cache_ ? cache_->Find(key) : std::nullopt;
    if (!trace) {
      ASSIGN_OR_RETURN(trace, Ask(request));
      // A full or read-only cache only costs time.
      if (cache_) (void)cache_->Add(key, *trace);
    }
    return LowerAten(task, ParseJson(*trace));
  }

 private:
  Result<std::string> Ask(const std::string& request) {
    if (!process_.running()) RETURN_IF_ERROR(Start());
    auto answer = process_.Ask(request, time_limit_);
    if (answer) return answer;
    return Fail(ErrorCode::kInvalidInput, answer.error().code == ErrorCode::kTimeout
                                              ? "the tracer exceeded its time limit"
                                              : "the tracer's process ended");
  }

  // The process writes a line once it has loaded PyTorch.
  Status Start() {
    RETURN_IF_ERROR(process_.Start());
    const auto greeting = process_.Ask(std::nullopt, kTracerStartLimit);
    if (greeting) return {};
    if (greeting.error().code == ErrorCode::kTimeout) return Wrap(greeting.error(), "the tracer");
    return Fail(ErrorCode::kMissing,
                fmt::format("tracing needs a Python with PyTorch, and {} did not load it: run "
                            "tools/setup, or name one with WARPSMITH_PYTHON",
                            Python()));
  }

  const Duration time_limit_;
  const std::string version_ = TracerVersion();
  std::optional<FileCache> cache_;
  LineProcess process_{
      {.argv = {"/usr/bin/env", Python(), ShareDirectory() / "python" / "trace_graphs.py"},
       // Fake tensors need no device, and one hash seed gives equal tasks equal traces.
       .env = {{"CUDA_VISIBLE_DEVICES", ""}, {"OMP_NUM_THREADS", "1"}, {"PYTHONHASHSEED", "0"}},
       .stdout_path = "/dev/null"},
      {3}};
};

GraphTracer::GraphTracer(GraphTracerOptions options)
    : impl_(std::make_unique<Impl>(std::move(options))) {}

GraphTracer::~GraphTracer() = default;

Result<fusion::Graph> GraphTracer::Trace(const Task& task) { return impl_->Trace(task); }

}  // namespace warpsmith
