// count_traffic SUITE: counts the bytes and the arithmetic of each task's heuristic candidate for
// an H200, in the task's first GPU train case. It needs no GPU.
//
// It prints one JSON line per task, with the `task` and either its `launches` or a `refusal`.
#include <fmt/format.h>

#include <cstdio>
#include <exception>
#include <span>

#include "common/lowering/own_suite.h"
#include "common/wire/json.h"
#include "generator/aten/shell/graph_tracer.h"
#include "generator/fusion/generator.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

Result<Json> CountLaunches(const Task& task, GraphTracer& tracer) {
  ASSIGN_OR_RETURN(const fusion::Graph graph, tracer.Trace(task));
  fusion::Choices heuristic;
  ASSIGN_OR_RETURN(const fusion::Generated generated,
                   Generate(graph, task, LikeAnH200(), heuristic));
  Json launches = Json::array();
  for (const fusion::Traffic& launch : generated.traffic)
    launches.push_back({{"name", launch.name},
                        {"read_bytes", launch.read_bytes},
                        {"written_bytes", launch.written_bytes},
                        {"flops", launch.flops},
                        {"product_flops", launch.product_flops},
                        {"product_dtype", ToString(launch.product_dtype)}});
  return launches;
}

Status CountSuite(std::span<char*> arguments) {
  if (arguments.size() != 2) return Fail(ErrorCode::kInvalidInput, "usage: count_traffic SUITE");
  ASSIGN_OR_RETURN(const Suite suite, LoadOwnSuite(arguments[1]));
  GraphTracer tracer;
  for (const Task& task : suite.tasks) {
    Json line{{"task", ToJson(task)}};
    if (const Result<Json> launches = CountLaunches(task, tracer))
      line["launches"] = *launches;
    else
      line["refusal"] = launches.error().message;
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
