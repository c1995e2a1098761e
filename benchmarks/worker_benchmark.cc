// What a worker's decisions cost: the pure core, told one event at a time.
//
//   worker/job/held:N   the life of a job of one candidate (granted, judged, acknowledged) while N
//                       others are held
#include <benchmark/benchmark.h>

#include <deque>

#include "common/base/check.h"
#include "worker/core/worker_core.h"

namespace warpsmith {
namespace {

void LifeOfAJob(benchmark::State& state) {
  const auto held = static_cast<uint32_t>(state.range(0));
  const Duration long_enough = std::chrono::hours(1);
  WorkerCore core({.devices = {{}}, .capacity = held});
  std::deque<uint64_t> at_lane;
  JobId judged;
  const auto tell = [&](WorkerEvent event) {
    for (const WorkerEffect& effect : core.Step({}, std::move(event))) {
      if (const auto* evaluate = std::get_if<Evaluate>(&effect)) at_lane.push_back(evaluate->id);
      if (const auto* send = std::get_if<SendMessage>(&effect))
        if (const auto* result = std::get_if<EvaluationResult>(&send->message))
          judged = result->job;
    }
    benchmark::DoNotOptimize(core.NextDeadline());
  };
  uint64_t last = 0;
  const auto grant = [&] {
    tell(Heard{AssignJob{JobId(++last),
                         {1, 1},
                         0,
                         long_enough,
                         long_enough,
                         EvaluationJob{.candidates = {"a"}},
                         1}});
  };
  tell(Started{});
  tell(Heard{WelcomeWorker{.epoch = 1, .heartbeat = long_enough, .lease = long_enough}});
  tell(Heard{TaskGiven{.number = 1, .epoch = 1}});
  while (last < held) grant();
  for (auto _ : state) {
    grant();
    tell(Evaluated{at_lane.at(0), {.outcome = Correct{}}});
    at_lane.pop_front();
    tell(Heard{AckEvaluation{judged}});
  }
  CHECK(core.jobs() == held, "as many jobs have ended as were granted");
}
BENCHMARK(LifeOfAJob)->Name("worker/job")->ArgName("held")->Arg(64)->Arg(256)->Arg(512)->Arg(4096);

}  // namespace
}  // namespace warpsmith

BENCHMARK_MAIN();
