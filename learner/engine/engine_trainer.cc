#include "learner/engine/engine_trainer.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "common/model/policy_kind.h"
#include "common/model/run_check.h"
#include "common/model/validation.h"
#include "common/runtime/log.h"
#include "learner/core/batch_report.h"
#include "learner/core/token_samples.h"
#include "learner/engine/engine_process.h"
#include "learner/engine/sample_encoding.h"
#include "learner/engine/sampler_gap.h"

namespace warpsmith {
namespace {

using nlohmann::json;

// A run that has had nothing to learn from for so many steps fails before its budget is spent.
constexpr uint64_t kMostStepsWithoutData = 32;
constexpr size_t kGapProbes = 4;  // samples, where the update itself does not measure the gap

const char* NoDataReason(Objective objective) {
  switch (objective) {
    case Objective::kSupervised:
      return "no demonstration was judged correct with a reward of at least algorithm.min_reward, "
             "and fit in policy.context_tokens";
    case Objective::kRejection:
      return "the model wrote no correct kernel with a reward of at least algorithm.min_reward; "
             "lower that, or train the earlier stages longer";
    case Objective::kRl:
      return "the episodes of every group had equal rewards or were masked; start from supervised "
             "weights, or use easier tasks or larger groups";
    case Objective::kValue:
    case Objective::kPpo: break;
  }
  return "every episode was masked or exceeded policy.context_tokens";
}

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
        full_(TrainsAllWeights(spec)),
        starts_from_best_(StartsFromBest(spec)),
        keeps_best_(spec.validation.has_value()),
        training_(std::move(training)),
        options_(std::move(options)) {}

  Status Init() {
    const auto start = static_cast<uint64_t>(NumberOf(policy_, "start_run"));
    if (start == 0) return Load("", true);
    const auto folder = CheckpointFolder::PathOf(options_.directory, RunId(start));
    std::error_code ignored;
    if (std::filesystem::exists(folder, ignored) && !CheckpointFolder::HasFinished(folder))
      return Fail(ErrorCode::kUnavailable, fmt::format("run {} has not ended yet", start));
    const auto weights = CheckpointFolder::NewestWeights(
        starts_from_best_ ? CheckpointFolder::BestOf(folder) : folder);
    if (!weights)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("policy.start_run: this learner has no {} of run {}: {}",
                              starts_from_best_ ? "best checkpoint" : "weights", start,
                              weights.error().message));
    return Load(*weights, true);
  }

  // Always starts a fresh group: one that lost a rank may hang in a collective operation.
  Status Load(const std::filesystem::path& checkpoint, bool weights_only) {
    engine_.reset();
    ASSIGN_OR_RETURN(engine_, EngineProcess::Start(training_));
    ASSIGN_OR_RETURN(
        const json loaded,
        Call("/load", {{"base", training_.base},
                       {"dtype", training_.dtype},
                       {"lora_rank", NumberOf(policy_, "lora_rank")},
                       {"lora_alpha", NumberOf(policy_, "lora_alpha")},
                       {"full", full_},
                       {"context_parallel", training_.context_parallel},
                       {"adapt_experts", training_.adapt_experts},
                       {"server", training_.server},
                       {"sampled", algorithm_.objective != Objective::kSupervised || keeps_best_},
                       {"critic", HasCritic(algorithm_.objective)},
                       {"seed", seed_},
                       {"context_tokens", NumberOf(policy_, "context_tokens")},
                       {"checkpoint", checkpoint.string()},
                       {"weights_only", weights_only},
                       {"disk_folder", options_.directory.string()},
                       {"checkpoints_kept", options_.checkpoints_kept + (keeps_best_ ? 1 : 0)}}));
    step_ = static_cast<uint64_t>(FigureIn(loaded, "step"));
    updated_ = FigureIn(loaded, "updates") > 0;
    max_gap_ = policy_.settings.contains("max_sampler_gap") ? RealOf(policy_, "max_sampler_gap")
                                                            : DefaultMaxSamplerGap(loaded);
    return {};
  }

  Result<StepReport> Step(std::span<const Trajectory> batch) {
    const TimePoint start = SystemClock().Now();
    LogInfo("step_started", {{"step", step_ + 1}, {"episodes", batch.size()}});
    const auto context = static_cast<size_t>(NumberOf(policy_, "context_tokens"));
    ASSIGN_OR_RETURN(std::vector<TokenSample> samples, TokenSamples(algorithm_, batch, context));
    if (Frozen()) samples.clear();  // Frozen weights need no forward pass.
    std::vector<Generation> tokenized;
    if (algorithm_.objective == Objective::kSupervised)
      RETURN_IF_ERROR(Tokenize(samples, tokenized));
    // Workers only estimate a prompt's length, so a server may have sampled a longer one.
    const size_t overlong = std::erase_if(samples, [&](const TokenSample& sample) {
      return sample.prompt.size() + sample.generation->ids.size() > context;
    });
    if (overlong > 0)
      LogWarn("samples_too_long", {{"count", overlong}, {"context_tokens", context}});
    // Stale samples also differ by what training has changed since, so their gap is only logged.
    const bool on_policy = !updated_ || algorithm_.objective == Objective::kValue ||
                           std::ranges::any_of(samples, [&](const TokenSample& sample) {
                             return OldestVersion(*sample.generation).step == step_;
                           });
    const double gap_limit = on_policy ? max_gap_ : std::numeric_limits<float>::max();
    ASSIGN_OR_RETURN(const double probed_gap, ProbeSamplerGap(samples, gap_limit));
    ASSIGN_OR_RETURN(const GaeEstimate gae, EstimateWithCritic(samples));

    json update = EncodeUpdate(samples, gae, algorithm_.objective);
    update["step"] = step_;
    update["settings"] = Settings(gap_limit);
    ASSIGN_OR_RETURN(const json done, Call("/update", update));
    updated_ = FigureIn(done, "updates") > 0;
    if (const std::string why = WhyUntrained(); !why.empty() && step_ + 1 >= kMostStepsWithoutData)
      return Fail(ErrorCode::kInvalidInput, why);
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
    report.mean_reply_tokens =
        tokenized.empty() || samples.empty()
            ? MeanReplyTokens(batch)
            : static_cast<double>(report.tokens) / static_cast<double>(samples.size());
    report.reference_kl = FigureIn(done, "reference_kl");
    report.sampler_gap = std::max(probed_gap, FigureIn(done, "sampler_gap"));
    if (report.sampler_gap > RealOf(policy_, "max_sampler_gap"))
      LogWarn("sampler_gap_large", {{"step", step_}, {"gap", report.sampler_gap}});
    report.gradient_norm = FigureIn(done, "gradient_norm");
    if (algorithm_.objective == Objective::kValue)
      report.gradient_norm = FigureIn(done, "critic_gradient_norm");
    report.value_loss = FigureIn(done, "value_loss");
    report.explained_variance = gae.explained_variance;
    report.seconds = std::chrono::duration<double>(SystemClock().Now() - start).count();
    return report;
  }

  // `route` is /save, which writes in the background, or /export.
  Status Write(const char* route, const std::string& path) {
    RETURN_IF_ERROR(Call(route, {{"step", step_}, {"path", path}, {"background", true}}));
    return {};
  }

  Result<bool> Saved(bool wait) {
    ASSIGN_OR_RETURN(const json reply, Call("/saved", {{"wait", wait}}));
    return reply.value("done", false);
  }

  [[nodiscard]] std::string WhyUntrained() const {
    return updated_ || Frozen()
               ? ""
               : std::string("it got no usable data: ") + NoDataReason(algorithm_.objective);
  }

 private:
  [[nodiscard]] bool Frozen() const {
    return algorithm_.learning_rate == 0 && !HasCritic(algorithm_.objective);
  }

  // Gives the demonstrations their ids. The samples then point into `tokenized`.
  Status Tokenize(std::vector<TokenSample>& samples, std::vector<Generation>& tokenized) {
    json conversations = json::array();
    for (const TokenSample& sample : samples)
      conversations.push_back(
          {{"system", sample.system}, {"user", sample.user}, {"reply", sample.generation->text}});
    ASSIGN_OR_RETURN(const json found,
                     CallForList("/tokenize", "conversations", conversations, "samples"));
    tokenized.resize(samples.size());
    for (size_t i = 0; i < samples.size(); ++i) {
      samples[i].prompt = found[i].value("prompt", std::vector<int32_t>());
      tokenized[i].ids = found[i].value("reply", std::vector<int32_t>());
      samples[i].generation = &tokenized[i];
    }
    return {};
  }

  // Returns the sampler gap of a few fresh samples for the objectives without a policy gradient.
  Result<double> ProbeSamplerGap(const std::vector<TokenSample>& samples, double limit) {
    if (algorithm_.objective != Objective::kRejection && algorithm_.objective != Objective::kValue)
      return 0;
    json probes = json::array();
    std::vector<float> sampled;
    for (const TokenSample& sample : samples) {
      if (!sample.fresh || probes.size() == kGapProbes) continue;
      probes.push_back({{"prompt", sample.prompt}, {"reply", sample.generation->ids}});
      sampled.insert(sampled.end(), sample.generation->log_probs.begin(),
                     sample.generation->log_probs.end());
    }
    ASSIGN_OR_RETURN(const json found, CallForList("/log_probs", "samples", probes, "log_probs"));
    const double gap = SamplerGap(found, sampled);
    if (gap <= limit) return gap;
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format(
            "the sampler's log-probabilities differ from the engine's by {:.4g} nats per token, "
            "above max_sampler_gap ({:g}); check that the server runs the same base model in the "
            "same "
            "precision",
            gap, limit));
  }

  // Returns an empty estimate for an objective without a critic.
  Result<GaeEstimate> EstimateWithCritic(const std::vector<TokenSample>& samples) {
    if (!HasCritic(algorithm_.objective)) return GaeEstimate();
    const json prompts = EncodePrompts(samples);
    std::vector<Transition> transitions;
    transitions.reserve(samples.size());
    for (const TokenSample& sample : samples) transitions.push_back(sample.transition);
    ASSIGN_OR_RETURN(const json values, CallForList("/values", "prompts", prompts, "values"));
    return EstimateGae(transitions, values.get<std::vector<double>>(), algorithm_.gae_lambda);
  }

  // Sends `items` as the member `in`, and returns the reply's list `out` with one entry for each.
  Result<json> CallForList(const char* route, const char* in, const json& items, const char* out) {
    if (items.empty()) return json::array();
    ASSIGN_OR_RETURN(json reply, Call(route, {{"step", step_}, {in, items}}));
    if (reply[out].is_array() && reply[out].size() == items.size()) return std::move(reply[out]);
    return Fail(ErrorCode::kUnavailable,
                fmt::format("the training engine's reply to {} is incomplete", route));
  }

  json Settings(double max_sampler_gap) const {
    return {{"likelihood", Imitates(algorithm_.objective)},
            {"critic_learning_rate", algorithm_.critic_learning_rate},
            {"learning_rate", algorithm_.learning_rate},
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
      // An engine that rejects a request or lacks space may still hold weights to save.
      if (reply.error().code == ErrorCode::kUnavailable) engine_.reset();
      return tl::unexpected(reply.error());
    }
    json parsed = json::parse(*reply, nullptr, false);
    if (parsed.is_object()) return parsed;
    return Fail(ErrorCode::kUnavailable, "the training engine's reply is no JSON object");
  }

  const PolicySpec policy_;
  const Algorithm algorithm_;
  const uint64_t seed_;
  const bool full_;
  const bool starts_from_best_;
  const bool keeps_best_;
  ModelTraining training_;
  const EngineTrainerOptions options_;
  std::optional<EngineProcess> engine_;
  uint64_t step_ = 0;
  double max_gap_ = 0;    // for samples of the current weights
  bool updated_ = false;  // Some step of this run has changed the policy or the critic.
};

}  // namespace

Result<TrainerPort> MakeEngineTrainer(const RunSpec& spec, const EngineTrainerOptions& options) {
  RETURN_IF_ERROR(CheckPolicyAndAlgorithm(spec));
  if (options.models.empty())
    return Fail(ErrorCode::kMissing,
                "the learner has no list of language models: start it, or `warpsmith up`, with "
                "--models FILE (docs/training.md)");
  const auto models = LoadModels(options.models, {.samples = false});
  if (!models) return Fail(ErrorCode::kMissing, models.error().message);
  ASSIGN_OR_RETURN(const ModelServer* model, FindModel(*models, WordOf(PolicyOf(spec), "model")));
  RETURN_IF_ERROR(CheckTrainable(*model));
  const auto trainer = std::make_shared<EngineTrainer>(spec, model->training, options);
  return TrainerPort{
      .step = [trainer](std::span<const Trajectory> batch) { return trainer->Step(batch); },
      .load = [trainer](const std::string& path) { return trainer->Load(path, false); },
      .save = [trainer](const std::string& path) { return trainer->Write("/save", path); },
      .publish = [trainer](const std::string& path) { return trainer->Write("/export", path); },
      .init = [trainer] { return trainer->Init(); },
      .why_untrained = [trainer] { return trainer->WhyUntrained(); },
      .saved = [trainer](bool wait) { return trainer->Saved(wait); }};
}

}  // namespace warpsmith
