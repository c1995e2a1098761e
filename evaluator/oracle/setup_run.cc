#include "evaluator/oracle/setup_run.h"

#include <utility>
#include <variant>

namespace warpsmith {

Ending RunSetupSteps(Bench& bench, BufferSet& set, const SetupRun& setup) {
  if (setup.checks_inputs)
    if (auto done = set.Remember(); !done) return InfrastructureFrom(done.error());
  if (auto done = bench.device.Synchronize(); !done) return InfrastructureFrom(done.error());
  const RunPlan run{.sets = {set.number()},
                    .dirty_shared = setup.stage == Stage::kVerify,
                    .part = PlanPart::kSetup};
  auto answer = bench.runner.Call(setup.stage, run, {}, setup.limit);
  if (auto* outcome = std::get_if<Outcome>(&answer)) return std::move(*outcome);
  if (!setup.checks_inputs) return std::nullopt;
  const auto written = set.InputWritten();
  if (!written) return InfrastructureFrom(written.error());
  if (!*written) return std::nullopt;
  bench.runner.Discard("it wrote to an input");
  return Violation{ViolationKind::kInputModified, "input " + **written + " was written to"};
}

}  // namespace warpsmith
