// warpsmith-learner: trains the policies of runs on the trajectories that a coordinator publishes.
#include <map>
#include <memory>
#include <string>

#include "common/model/runs/policy_kind.h"
#include "common/runtime/service_main.h"
#include "common/runtime/signals.h"
#include "common/runtime/subprocess.h"
#include "learner/engine/engine_trainer.h"
#include "learner/shell/process.h"
#include "learner/torch/trainer.h"

namespace warpsmith {
namespace {

// Who trains which kind of policy: an entry for each that learns (common/model/runs/policy_kind.h).
Result<TrainerPort> GrammarTrainer(const RunSpec& spec, const LearnerConfig& config) {
  ASSIGN_OR_RETURN(Trainer made, Trainer::Init(spec, spec.seed));
  auto trainer = std::make_shared<Trainer>(std::move(made));
  const ExportOptions options{
      .precision = config.weights_bf16 ? FilePrecision::kBFloat16 : FilePrecision::kFloat32,
      .shard_bytes = static_cast<uint64_t>(config.weights_shard_kib) << 10};
  return TrainerPort{
      .step =
          [trainer](const Batch& batch) {
            TrainerStep step = trainer->Step(batch.trajectories);
            return StepOutcome{std::move(step.report), std::move(step.trained)};
          },
      .load = [trainer](const std::string& path) { return trainer->Load(path); },
      .save = [trainer](const std::string& path) { return trainer->Save(path); },
      .publish = [=](const std::string& path) { return trainer->Export(path, options); }};
}

Result<TrainerPort> LanguageModelTrainer(const RunSpec& spec, const LearnerConfig& config) {
  return MakeEngineTrainer(spec, {config.models, config.directory, config.keep});
}

const std::map<std::string_view, Result<TrainerPort> (*)(const RunSpec&, const LearnerConfig&)>
    kTrainers = {{"grammar", GrammarTrainer}, {kTrainedLlm, LanguageModelTrainer}};

Result<TrainerPort> TrainerFor(const RunSpec& spec, const LearnerConfig& config) {
  const auto found = kTrainers.find(spec.policy);
  if (found == kTrainers.end())
    return Fail(ErrorCode::kInvalidInput,
                "this learner trains no policy of kind `" + spec.policy + "`");
  return found->second(spec, config);
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  using namespace warpsmith;
  return ServiceMain<LearnerConfig>(
      "learner", argc, argv, LoadConfig, [](const LearnerConfig& config) {
        RaiseLimitOfOpenFiles();  // shards of weights stay open
        StopSignals signals;
        return RunLearnerProcess(config, signals,
                                 [&](const RunSpec& spec) { return TrainerFor(spec, config); });
      });
}
