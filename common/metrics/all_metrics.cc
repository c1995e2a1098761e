// docs/metrics.md tells of each metric and its labels; a test holds the two together.
#include "common/metrics/sheet.h"

namespace warpsmith {
namespace {

constexpr auto kCounter = prometheus::MetricType::Counter;
constexpr auto kGauge = prometheus::MetricType::Gauge;
constexpr auto kHistogram = prometheus::MetricType::Histogram;

constexpr MetricDescription kAll[] = {
    {"warpsmith_build_info", kGauge, "1, with the program and its release."},
    {"warpsmith_log_events_total", kCounter, "Lines of the log from info up, by event."},

    {"warpsmith_jobs", kGauge, "Episodes and lists of candidates that have not ended."},
    {"warpsmith_job_transitions_total", kCounter, "Changes of jobs' states."},
    {"warpsmith_attempts_failed_total", kCounter, "Attempts at jobs that did not bring all."},
    {"warpsmith_demand_jobs", kGauge, "Jobs that workers hold or more workers would be given."},
    {"warpsmith_queue_wait_seconds", kHistogram, "From queued to granted."},
    {"warpsmith_dispatch_seconds", kHistogram, "From granted to sent to the worker."},
    {"warpsmith_evaluations_total", kCounter, "Accepted results."},
    {"warpsmith_results_deferred_total", kCounter, "Results put off for the store's sake."},
    {"warpsmith_messages_unsent_total", kCounter, "Messages that could not go out."},
    {"warpsmith_messages_dropped_total", kCounter, "What came and was no message of ours."},
    {"warpsmith_connections_refused_total", kCounter, "Strangers, and who was over a limit."},
    {"warpsmith_workers", kGauge, "Registered workers."},
    {"warpsmith_workers_lost_total", kCounter, "Workers that fell silent without leaving."},
    {"warpsmith_devices", kGauge, "Devices of registered workers."},
    {"warpsmith_learner_up", kGauge, "Whether a learner is registered and heard."},
    {"warpsmith_redis_up", kGauge, "Whether the last call to Redis went well."},
    {"warpsmith_redis_saves", kGauge, "Whether Redis could last write its disk."},
    {"warpsmith_redis_memory_bytes", kGauge, "Memory that Redis uses."},
    {"warpsmith_redis_memory_limit_bytes", kGauge, "Redis' maxmemory; 0: no limit."},
    {"warpsmith_store_up", kGauge, "Whether the store can be written."},
    {"warpsmith_store_commit_seconds", kHistogram, "From a decision to its being durable."},
    {"warpsmith_store_bytes", kGauge, "Size of the store with its log."},
    {"warpsmith_store_free_bytes", kGauge, "Free space of the store's disk."},
    {"warpsmith_trajectories_total", kCounter, "Ended episodes of runs that learn, by fate."},
    {"warpsmith_trajectories_unpublished", kGauge, "Accepted, and not in Redis at the last look."},
    {"warpsmith_trajectories_unpublished_oldest_seconds", kGauge, "Age of the oldest of them."},
    {"warpsmith_trajectories_unconsumed", kGauge, "Accepted, and in no checkpoint yet."},
    {"warpsmith_trajectories_unconsumed_oldest_seconds", kGauge, "Age of the oldest of them."},
    {"warpsmith_conservation_error", kGauge, "Jobs and trajectories miscounted: must be 0."},
    {"warpsmith_run_evaluations", kGauge, "Evaluations of a run that has not ended."},
    {"warpsmith_run_best_speedup", kGauge, "Of a run's best kernel over eager PyTorch."},
    {"warpsmith_run_weights_step", kGauge, "Newest weights of a run, by who has them."},

    {"warpsmith_worker_registered", kGauge, "Whether a coordinator answers this worker."},
    {"warpsmith_worker_jobs", kGauge, "Jobs held."},
    {"warpsmith_worker_unacknowledged", kGauge, "Steps and results that are not confirmed."},
    {"warpsmith_worker_unacknowledged_seconds", kGauge, "Time without any confirmation of them."},
    {"warpsmith_worker_evaluations_in_progress", kGauge, "Evaluations given to the lanes."},
    {"warpsmith_worker_evaluations_total", kCounter, "Ended evaluations."},
    {"warpsmith_worker_compilations_total", kCounter, "Candidates compiled, or found compiled."},
    {"warpsmith_worker_clock_violations_total", kCounter, "Locked clocks that did not hold."},
    {"warpsmith_worker_stage_seconds", kHistogram, "Stages of evaluations."},
    {"warpsmith_worker_policy_seconds", kHistogram, "From a question to the policy to its answer."},
    {"warpsmith_worker_weights_pull_seconds", kHistogram, "From an announcement to the file."},
    {"warpsmith_worker_unsent_total", kCounter, "Messages that could not go out."},

    {"warpsmith_learner_registered", kGauge, "Whether the coordinator has taken this learner."},
    {"warpsmith_learner_step_seconds", kHistogram, "Training steps."},
    {"warpsmith_learner_run_seconds_total", kCounter, "Time that runs have spent in each state."},
    {"warpsmith_learner_staleness_steps", kHistogram, "Age of what was trained on, in steps."},
    {"warpsmith_learner_unsent_total", kCounter, "Messages that could not go out."},
    {"warpsmith_learner_mean_reward", kGauge, "Of the last step."},
    {"warpsmith_learner_pass_rate", kGauge, "Correct ones of the rewarded evaluations."},
    {"warpsmith_learner_mean_speedup", kGauge, "Of the correct evaluations."},
    {"warpsmith_learner_loss", kGauge, "Of the last step."},
    {"warpsmith_learner_entropy", kGauge, "Nats a choice."},
    {"warpsmith_learner_approx_kl", kGauge, "Between the policies before and after the step."},
    {"warpsmith_learner_clip_fraction", kGauge, "Choices whose ratio was clipped."},
    {"warpsmith_learner_tokens_per_second", kGauge, "Reply tokens trained on per second."},
    {"warpsmith_learner_reply_tokens", kGauge, "Mean length of a language model's replies."},
    {"warpsmith_learner_reference_kl", kGauge, "KL divergence from the base model, per token."},
    {"warpsmith_learner_sampler_gap", kGauge, "Sampler's log-probability error, per token."},
    {"warpsmith_learner_gradient_norm", kGauge, "Gradient norm before clipping."},
    {"warpsmith_learner_value_loss", kGauge, "The critic's loss; 0 without a critic."},
    {"warpsmith_learner_explained_variance", kGauge,
     "Share of the returns' variance that the critic explains."},

    {"warpsmith_gateway_requests_total", kCounter, "Answered requests."},
    {"warpsmith_gateway_connections", kGauge, "Open connections."},

    {"warpsmith_clockd_gpu_locked_hertz", kGauge, "SM clock that is locked; 0: none."},
    {"warpsmith_clockd_gpu_clock_hertz", kGauge, "SM clock."},
    {"warpsmith_clockd_gpu_temperature_celsius", kGauge, "Temperature."},
    {"warpsmith_clockd_gpu_power_watts", kGauge, "Power drawn."},
    {"warpsmith_clockd_gpu_ecc_errors_total", kCounter, "Memory errors that were not corrected."},
};

}  // namespace

std::span<const MetricDescription> AllMetrics() { return kAll; }

}  // namespace warpsmith
