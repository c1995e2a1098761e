#include "generator/aten/shell/graph_tracer.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "common/runtime/file_cache.h"
#include "common/runtime/install.h"
#include "common/runtime/sha256.h"
#include "common/wire/json.h"
#include "generator/aten/lower_aten.h"
#include "generator/aten/shell/tracer_process.h"

namespace warpsmith {
namespace {

constexpr uint64_t kTraceCacheBytes = uint64_t{512} << 20;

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
    if (!process_) {
      ASSIGN_OR_RETURN(process_, TracerProcess::Start());
    }
    auto answer = process_->Ask(request, time_limit_);
    if (answer) return answer;
    process_.reset();
    return Fail(ErrorCode::kInvalidInput, answer.error().message);
  }

  const Duration time_limit_;
  const std::string version_ = TracerProcess::Version();
  std::optional<FileCache> cache_;
  std::optional<TracerProcess> process_;
};

GraphTracer::GraphTracer(GraphTracerOptions options)
    : impl_(std::make_unique<Impl>(std::move(options))) {}

GraphTracer::~GraphTracer() = default;

Result<fusion::Graph> GraphTracer::Trace(const Task& task) { return impl_->Trace(task); }

}  // namespace warpsmith
