// tools/reference generates docs/reference/metrics.md from this table. Each metric also needs an
// entry for its labels in tools/reference_pages/descriptions/metrics.toml.
#include "common/metrics/sheet.h"

namespace warpsmith {
namespace {

constexpr auto kCounter = prometheus::MetricType::Counter;
constexpr auto kGauge = prometheus::MetricType::Gauge;
constexpr auto kHistogram = prometheus::MetricType::Histogram;

constexpr MetricDescription kAll[] = {
    {"warpsmith_build_info", kGauge, "Always 1; the labels name the program and its release."},
    {"warpsmith_log_events_total", kCounter, "Log lines at level info or above, by event."},

    {"warpsmith_jobs", kGauge, "Unfinished episodes and evaluation jobs."},
    {"warpsmith_job_transitions_total", kCounter, "Job state transitions."},
    {"warpsmith_attempts_failed_total", kCounter, "Job attempts that ended with results missing."},
    {"warpsmith_demand_jobs", kGauge, "Jobs that are leased or that more workers could run."},
    {"warpsmith_queue_wait_seconds", kHistogram, "Time from enqueueing a job to assigning it."},
    {"warpsmith_dispatch_seconds", kHistogram,
     "Time from assigning a job to sending it to the worker."},
    {"warpsmith_evaluations_total", kCounter, "Accepted results."},
    {"warpsmith_results_deferred_total", kCounter,
     "Results deferred by backpressure from the store."},
    {"warpsmith_messages_unsent_total", kCounter, "Messages that could not be sent."},
    {"warpsmith_messages_dropped_total", kCounter, "Malformed messages that were dropped."},
    {"warpsmith_connections_refused_total", kCounter,
     "Connections refused for an unknown key or a limit."},
    {"warpsmith_workers", kGauge, "Registered workers."},
    {"warpsmith_workers_lost_total", kCounter, "Workers that timed out without deregistering."},
    {"warpsmith_devices", kGauge, "Devices of registered workers."},
    {"warpsmith_gpu_faulty", kGauge, "Whether a GPU has reported a hardware fault."},
    {"warpsmith_coordinator_standby", kGauge, "Whether this coordinator waits to take over."},
    {"warpsmith_learner_up", kGauge, "Whether a learner is registered and responsive."},
    {"warpsmith_redis_up", kGauge, "Whether the last Redis call succeeded."},
    {"warpsmith_redis_saves", kGauge, "Whether Redis' last write to disk succeeded."},
    {"warpsmith_redis_memory_bytes", kGauge, "Memory that Redis uses."},
    {"warpsmith_redis_memory_limit_bytes", kGauge, "Redis' maxmemory; 0: no limit."},
    {"warpsmith_store_up", kGauge, "Whether the store can be written."},
    {"warpsmith_store_commit_seconds", kHistogram, "Commit latency of the store."},
    {"warpsmith_store_bytes", kGauge, "Size of the store and its write-ahead log."},
    {"warpsmith_store_free_bytes", kGauge, "Free space of the store's disk."},
    {"warpsmith_trajectories_total", kCounter, "Finished episodes of training runs, by fate."},
    {"warpsmith_trajectories_unpublished", kGauge,
     "Accepted trajectories that are not in Redis yet."},
    {"warpsmith_trajectories_unpublished_oldest_seconds", kGauge,
     "Age of the oldest unpublished trajectory."},
    {"warpsmith_trajectories_unconsumed", kGauge,
     "Accepted trajectories that no checkpoint covers yet."},
    {"warpsmith_trajectories_unconsumed_oldest_seconds", kGauge,
     "Age of the oldest unconsumed trajectory."},
    {"warpsmith_conservation_error", kGauge, "Jobs and trajectories miscounted: must be 0."},
    {"warpsmith_run_evaluations", kGauge, "Evaluations of each active run."},
    {"warpsmith_run_best_speedup", kGauge, "Best screened speed-up of a run over eager PyTorch."},
    {"warpsmith_run_weights_step", kGauge, "Step of a run's newest weights, by holder."},

    {"warpsmith_worker_registered", kGauge,
     "Whether this worker is registered with a coordinator."},
    {"warpsmith_worker_jobs", kGauge, "Jobs leased to this worker."},
    {"warpsmith_worker_unacknowledged", kGauge, "Unacknowledged steps and results."},
    {"warpsmith_worker_unacknowledged_seconds", kGauge,
     "Time spent waiting for an acknowledgement."},
    {"warpsmith_worker_evaluations_in_progress", kGauge,
     "Evaluations submitted to the device slots."},
    {"warpsmith_worker_evaluations_total", kCounter, "Finished evaluations."},
    {"warpsmith_worker_compilations_total", kCounter, "Compilations, including cache hits."},
    {"warpsmith_worker_unusable_gpus", kGauge, "GPUs that are present but failed to start."},
    {"warpsmith_worker_clock_violations_total", kCounter, "Deviations from a locked SM clock."},
    {"warpsmith_worker_stage_seconds", kHistogram, "Duration of evaluation stages."},
    {"warpsmith_worker_policy_seconds", kHistogram, "Latency of policy requests."},
    {"warpsmith_worker_weights_pull_seconds", kHistogram,
     "Time from a weight announcement to the end of the download."},
    {"warpsmith_worker_unsent_total", kCounter, "Messages that could not be sent."},

    {"warpsmith_learner_registered", kGauge,
     "Whether this learner is registered with a coordinator."},
    {"warpsmith_learner_step_seconds", kHistogram, "Duration of training steps."},
    {"warpsmith_learner_run_seconds_total", kCounter, "Time that runs have spent in each state."},
    {"warpsmith_learner_staleness_steps", kHistogram,
     "Staleness of trained trajectories, in steps."},
    {"warpsmith_learner_unsent_total", kCounter, "Messages that could not be sent."},
    {"warpsmith_learner_weights_sent_bytes_total", kCounter,
     "Bytes of weights sent to workers and pullers."},
    {"warpsmith_learner_mean_reward", kGauge, "Mean reward of the last step."},
    {"warpsmith_learner_pass_rate", kGauge, "Fraction of rewarded evaluations that are correct."},
    {"warpsmith_learner_mean_speedup", kGauge, "Mean screened speed-up of correct evaluations."},
    {"warpsmith_learner_loss", kGauge, "Loss of the last step."},
    {"warpsmith_learner_entropy", kGauge, "Policy entropy, in nats per action."},
    {"warpsmith_learner_approx_kl", kGauge, "Approximate KL divergence across the last step."},
    {"warpsmith_learner_clip_fraction", kGauge, "Fraction of actions with a clipped ratio."},
    {"warpsmith_learner_tokens_per_second", kGauge, "Reply tokens trained on per second."},
    {"warpsmith_learner_reply_tokens", kGauge, "Mean length of a language model's replies."},
    {"warpsmith_learner_reference_kl", kGauge, "KL divergence from the base model, per token."},
    {"warpsmith_learner_sampler_gap", kGauge, "Sampler's log-probability error, per token."},
    {"warpsmith_learner_gradient_norm", kGauge, "Gradient norm before clipping."},
    {"warpsmith_learner_value_loss", kGauge, "The critic's loss; 0 without a critic."},
    {"warpsmith_learner_explained_variance", kGauge,
     "Share of the returns' variance that the critic explains."},
    {"warpsmith_learner_skipped_samples_total", kCounter,
     "Generations that exceeded the context or did not fit in memory."},
    {"warpsmith_learner_rejected_samples_total", kCounter,
     "Generations that were rejected for their sampler mismatch."},

    {"warpsmith_gateway_requests_total", kCounter, "Answered requests."},
    {"warpsmith_gateway_connections", kGauge, "Open connections."},

    {"warpsmith_clockd_gpu_locked_hertz", kGauge, "Locked SM clock; 0: not locked."},
    {"warpsmith_clockd_gpu_clock_hertz", kGauge, "SM clock."},
    {"warpsmith_clockd_gpu_temperature_celsius", kGauge, "Temperature."},
    {"warpsmith_clockd_gpu_power_watts", kGauge, "Power drawn."},
    {"warpsmith_clockd_gpu_ecc_errors_total", kCounter, "Uncorrected ECC errors."},
};

}  // namespace

std::span<const MetricDescription> AllMetrics() { return kAll; }

}  // namespace warpsmith
