#include "learner/engine/engine_trainer.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "common/model/policy_kind.h"
#include "common/model/run_check.h"
#include "common/runtime/log.h"
#include "learner/core/batch_report.h"
#include "learner/core/token_samples.h"
#include "learner/engine/engine_process.h"

namespace warpsmith {
namespace {

using nlohmann::json;

// JSON has no NaN, so a figure that is not finite arrives as null and is reported as 0.
double FigureIn(const json& reply, const char* name) {
  const auto found = reply.find(name);
  return found != reply.end() && found->is_number() ? found->get<double>() : 0;
}

class EngineTrainer {
 public:
  EngineTrainer(const RunSpec& spec, ModelTraining training, EngineTrainerOptions options)
      : policy_(PolicyOf(spec)),
        algorithm_(spec.algorithm),
        seed_(spec.seed),
        training_(std::move(training)),
        options_(std::move(options)) {}

  Status Init() {
    const auto start = static_cast<uint64_t>(NumberOf(policy_, "start_run"));
    if (start == 0) return Load("", true);
    const auto folder = CheckpointFolder::PathOf(options_.directory, RunId(start));
    std::error_code ignored;
    if (std::filesystem::exists(folder, ignored) && !CheckpointFolder::HasFinished(folder))
      return Fail(ErrorCode::kUnavailable, fmt::format("run {} has not ended yet", start));
    const auto weights = CheckpointFolder::NewestWeights(folder);
    if (!weights)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("policy.start_run: this learner has no weights of run {}: {}", start,
                              weights.error().message));
    return Load(*weights, true);
  }

  // Always starts a fresh group: one that lost a rank may hang in a collective operation.
  Status Load(const std::filesystem::path& checkpoint, bool weights_only) {
    engine_.reset();
    ASSIGN_OR_RETURN(engine_, EngineProcess::Start(training_));
    ASSIGN_OR_RETURN(const json loaded,
                     Call("/load", {{"base", training_.base},
                                    {"dtype", training_.dtype},
                                    {"lora_rank", NumberOf(policy_, "lora_rank")},
                                    {"lora_alpha", NumberOf(policy_, "lora_alpha")},
                                    {"seed", seed_},
                                    {"context_tokens", NumberOf(policy_, "context_tokens")},
                                    {"checkpoint", checkpoint.string()},
                                    {"weights_only", weights_only},
                                    {"disk_folder", options_.directory.string()},
                                    {"checkpoints_kept", options_.checkpoints_kept}}));
    step_ = static_cast<uint64_t>(FigureIn(loaded, "step"));
    return {};
  }

  Result<StepReport> Step(std::span<const Trajectory> batch) {
    const TimePoint start = SystemClock().Now();
    ASSIGN_OR_RETURN(std::vector<TokenSample> samples, TokenSamples(algorithm_, batch));
    if (algorithm_.learning_rate == 0) samples.clear();  // Frozen weights need no forward pass.
    // Workers only estimate a prompt's length, so a server may have sampled a longer one.
    const auto context = static_cast<size_t>(NumberOf(policy_, "context_tokens"));
    const size_t overlong = std::erase_if(samples, [&](const TokenSample& sample) {
      return sample.prompt.size() + sample.generation->ids.size() > context;
    });
    if (overlong > 0)
      LogWarn("samples_too_long", {{"count", overlong}, {"context_tokens", context}});
    // Stale samples also differ by what training has changed since, so their gap is only logged.
    const bool on_policy = std::ranges::any_of(samples, [&](const TokenSample& sample) {
      return OldestVersion(*sample.generation).step == step_;
    });
    const double max_gap = RealOf(policy_, "max_sampler_gap");
    const json settings = Settings(on_policy ? max_gap : std::numeric_limits<float>::max());
    json encoded = json::array();
    for (const TokenSample& sample : samples)
      encoded.push_back({{"prompt", sample.prompt},
                         {"reply", sample.generation->ids},
                         {"log_probs", sample.generation->log_probs},
                         {"advantage", sample.advantage},
                         {"fresh", sample.fresh}});
    ASSIGN_OR_RETURN(const json done, Call("/update", {{"step", step_},
                                                       {"settings", settings},
                                                       {"samples", std::move(encoded)}}));
    if (const double skipped = FigureIn(done, "skipped_updates"); skipped > 0)
      LogWarn("gradient_not_finite", {{"step", step_ + 1}, {"skipped_updates", skipped}});

    // Later steps start with the size that fit in memory.
    if (const double fit = FigureIn(done, "micro_batch_tokens"); fit > 0)
      training_.micro_batch_tokens = static_cast<int64_t>(fit);

    StepReport report = ReportOfBatch(batch, step_);
    report.step = ++step_;
    report.turns = static_cast<int32_t>(samples.size());
    report.loss = FigureIn(done, "loss");
    report.entropy = FigureIn(done, "entropy");
    report.approx_kl = FigureIn(done, "approx_kl");
    report.clip_fraction = FigureIn(done, "clip_fraction");
    report.tokens = static_cast<int64_t>(FigureIn(done, "tokens"));
    report.mean_reply_tokens = MeanReplyTokens(batch);
    report.reference_kl = FigureIn(done, "reference_kl");
    report.sampler_gap = FigureIn(done, "sampler_gap");
    if (report.sampler_gap > max_gap)
      LogWarn("sampler_gap_large", {{"step", step_}, {"gap", report.sampler_gap}});
    report.gradient_norm = FigureIn(done, "gradient_norm");
    report.seconds = std::chrono::duration<double>(SystemClock().Now() - start).count();
    return report;
  }

  // `route` is /save or /export.
  Status Write(const char* route, const std::string& path) {
    RETURN_IF_ERROR(Call(route, {{"step", step_}, {"path", path}}));
    return {};
  }

 private:
  json Settings(double max_sampler_gap) const {
    return {{"learning_rate", algorithm_.learning_rate},
            {"epochs", algorithm_.epochs},
            {"clip_low", algorithm_.clip_low},
            {"clip_high", algorithm_.clip_high},
            {"importance_cap", algorithm_.importance_cap},
            {"kl", algorithm_.kl},
            {"entropy", algorithm_.entropy},
            {"max_grad_norm", RealOf(policy_, "max_grad_norm")},
            {"max_sampler_gap", max_sampler_gap},
            {"micro_batch_tokens", training_.micro_batch_tokens}};
  }

  Result<json> Call(const char* route, const json& body) {
    if (!engine_) return Fail(ErrorCode::kUnavailable, "the training engine is not running");
    const auto reply =
        engine_->Call(route, body.dump(-1, ' ', false, json::error_handler_t::replace));
    if (!reply) {
      // An engine with a full disk keeps its weights for the next attempt to save them.
      if (reply.error().code != ErrorCode::kExhausted) engine_.reset();
      return tl::unexpected(reply.error());
    }
    json parsed = json::parse(*reply, nullptr, false);
    if (parsed.is_object()) return parsed;
    return Fail(ErrorCode::kUnavailable, "the training engine's reply is no JSON object");
  }

  const PolicySpec policy_;
  const Algorithm algorithm_;
  const uint64_t seed_;
  ModelTraining training_;
  const EngineTrainerOptions options_;
  std::optional<EngineProcess> engine_;
  uint64_t step_ = 0;
};

}  // namespace

Result<TrainerPort> MakeEngineTrainer(const RunSpec& spec, const EngineTrainerOptions& options) {
  RETURN_IF_ERROR(CheckPolicyAndAlgorithm(spec));
  if (options.models.empty())
    return Fail(ErrorCode::kMissing,
                "the learner has no list of language models: start it, or `warpsmith up`, with "
                "--models FILE (docs/llm-training.md)");
  const auto models = LoadModels(options.models, ModelKeys::kSkip);
  if (!models) return Fail(ErrorCode::kMissing, models.error().message);
  ASSIGN_OR_RETURN(const ModelServer* model, FindModel(*models, WordOf(PolicyOf(spec), "model")));
  RETURN_IF_ERROR(CheckTrainable(*model));
  const auto trainer = std::make_shared<EngineTrainer>(spec, model->training, options);
  return TrainerPort{
      .step = [trainer](std::span<const Trajectory> batch) { return trainer->Step(batch); },
      .load = [trainer](const std::string& path) { return trainer->Load(path, false); },
      .save = [trainer](const std::string& path) { return trainer->Write("/save", path); },
      .publish = [trainer](const std::string& path) { return trainer->Write("/export", path); },
      .init = [trainer] { return trainer->Init(); }};
}

}  // namespace warpsmith
