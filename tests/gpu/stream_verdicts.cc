// Applies the worker's checks of streams to recordings, for stream_programs_test.py.
//
// It prints the RecordRequest of a launcher with the input x and the output y. Then it answers each
// Recording on its input with one line of JSON. Steps are named by their index in the recording.
#include <fmt/format.h>

#include <iostream>
#include <string>
#include <variant>
#include <vector>

#include "common/base/check.h"
#include "common/model/outcomes/outcome.h"
#include "common/wire/json.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/recorder/core/resolve_recording.h"
#include "evaluator/recorder/core/stream_order.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

Json ConcurrentPairs(const Recording& recording) {
  StreamOrder order;
  Json pairs = Json::array();
  size_t applied = 0;
  for (size_t step = 0; step < recording.steps.size(); ++step) {
    while (applied < recording.steps[step].operations_before)
      order.Apply(recording.stream_operations.at(applied++));
    order.AddStep(recording.steps[step].stream);
    for (const size_t earlier : order.ConcurrentWith(step))
      pairs.push_back(Json::array({earlier, step}));
  }
  return pairs;
}

// A kernel's grid and a memset's byte do not affect a conflict, so they carry the step's index.
// The copies are a check's snapshots.
Json OrderOf(const ResolvedPlan& plan) {
  Json order = Json::array();
  for (const ResolvedLaunch& step : plan.launches)
    if (step.kind != StepKind::kCopy)
      order.push_back(step.kind == StepKind::kLaunch ? step.grid[0] - 1
                                                     : step.arguments[1].bits[0]);
  return order;
}

void NumberSteps(Recording& recording) {
  for (size_t index = 0; index < recording.steps.size(); ++index) {
    recording.steps[index].grid[0] = static_cast<uint32_t>(index + 1);
    recording.steps[index].data = fmt::format("{:02x}", index);
  }
}

void AnswerRecordings() {
  Task task;
  task.inputs = {{.name = "x", .shape = {"n"}}};
  task.outputs = {{.name = "y", .shape = {"n"}}};
  const CompiledCandidate compiled{
      .kernels = {{.name = "step", .parameters = {ParameterType::kPointer}, .atomics = true}},
      .form = CandidateForm::kLauncher};
  const RecordRequest request = MakeRecordRequest(task, {{"n", 64}}, LikeAnH200()).value();
  std::cout << RequestLine(request) << std::flush;
  for (std::string line; std::getline(std::cin, line);) {
    auto recording = ParseRecording(line);
    CHECK(recording.has_value(), "the recorder writes a valid recording");
    NumberSteps(*recording);
    Json answer = {{"concurrent", ConcurrentPairs(*recording)}, {"orders", Json::array()}};
    const auto resolved = ResolveRecording(*recording, request, compiled, task);
    if (const auto* outcome = std::get_if<Outcome>(&resolved)) {
      answer["rejected"] = Describe(*outcome);
    } else {
      const auto checks = ResolveCallChecks(*recording, request, compiled, task);
      for (const CallCheck& check : std::get<std::vector<CallCheck>>(checks))
        answer["orders"].push_back({{"steps", OrderOf(check.plan)}, {"says", check.missing_wait}});
    }
    std::cout << JsonLine(answer) << '\n' << std::flush;
  }
}

}  // namespace
}  // namespace warpsmith

int main() { warpsmith::AnswerRecordings(); }
