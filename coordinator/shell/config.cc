#include "coordinator/shell/config.h"

#include <algorithm>

#include "common/metrics/server.h"
#include "common/objects/object_store.h"

namespace warpsmith {

Result<ConfigAction> LoadCoordinatorConfig(int argc, const char* const* argv,
                                           CoordinatorConfig* config) {
  ConfigTable table("warpsmith-coordinator",
                    "schedules kernel tasks on workers and stores the results");
  CoordinatorSettings& settings = config->settings;
  int64_t max_failures = settings.max_failures;
  int64_t keep_lists = static_cast<int64_t>(settings.keep_lists), keep_runs_days = 0;
  int64_t cordon_losses = settings.cordon.least;

  table.Add("listen", &config->listen,
            {.purpose = "address for workers, learners and clients: tcp://host:port or "
                        "ipc:///path; port 0 takes a free one",
             .environment = "WARPSMITH_LISTEN",
             .required = true});
  table.Add("directory", &config->directory,
            {.purpose = "folder of the store; the bound address is written to its file `address`",
             .required = true});
  table.Add("database", &config->database,
            {.purpose = "postgresql://USER@HOST/DATABASE of the store, which lets a second "
                        "coordinator stand by; empty: SQLite in `directory`",
             .environment = "WARPSMITH_DATABASE"});
  table.Add("takeover_ms", &config->takeover,
            {.purpose = "time without the leader's heartbeat after which a standby takes over",
             .least = 500});
  table.Add("standbys", &config->standbys,
            {.purpose = "number of standby coordinators below which the status and an alert warn; "
                        "0: warn only if all that had connected are gone",
             .environment = "WARPSMITH_STANDBYS",
             .least = 0});
  table.Add("object_store", &config->object_store,
            ObjectStoreNotes("backups and the episodes that retention deletes"));
  table.Add("backup_every_s", &config->backup_every,
            {.purpose = "interval of backups to the object store; 0: none", .least = 0});
  table.Add("keep_backups", &config->keep_backups,
            {.purpose = "number of scheduled backups to retain", .least = 1});
  table.Add("keys", &config->keys,
            {.purpose =
                 "this program's key file from `warpsmith keys`; without it only this user's local "
                 "programs are admitted",
             .environment = "WARPSMITH_KEYS"});
  table.Add("metrics", &config->metrics, MetricsNotes());
  table.Add(
      "redis", &config->redis,
      {.purpose =
           "Redis server for the learners' streams: tcp:host:port, tls:host:port, unix:/path or "
           "sentinel:name@host:port,host:port",
       .environment = "WARPSMITH_REDIS",
       .required = true});
  table.Add(
      "redis_password", &config->redis_password,
      {.purpose = "Redis password", .environment = "WARPSMITH_REDIS_PASSWORD", .secret = true});
  table.Add("redis_user", &config->redis_user,
            {.purpose = "Redis ACL user name", .environment = "WARPSMITH_REDIS_USER"});
  table.Add("redis_ca", &config->redis_ca,
            {.purpose = "PEM file of CA certificates for a tls: server; empty: the system's",
             .environment = "WARPSMITH_REDIS_CA"});
  table.Add("up_starts_workers", &settings.up_starts_workers,
            {.purpose = "set by `warpsmith up`: messages do not ask the user to start a worker"});
  table.Add("up_starts_learner", &settings.up_starts_learner,
            {.purpose = "set by `warpsmith up`: messages do not ask the user to start a learner"});
  table.Add("heartbeat_ms", &settings.heartbeat,
            {.purpose = "longest interval between a peer's heartbeats", .least = 10});
  table.Add("lease_ms", &settings.lease,
            {.purpose = "time without progress after which a job is reassigned", .least = 50});
  table.Add("torpid_ms", &settings.torpid,
            {.purpose = "silence after which a worker is unresponsive and gets no new work",
             .least = 20});
  table.Add("dead_ms", &settings.dead,
            {.purpose = "silence after which a worker's jobs are reassigned", .least = 50});
  table.Add("job_deadline_ms", &settings.job_deadline,
            {.purpose = "timeout of one job attempt, from its assignment or its last step",
             .least = 100});
  table.Add("group_deadline_ms", &settings.group_deadline,
            {.purpose = "time without a step after which an episode is truncated", .least = 100});
  table.Add("device_model_wait_ms", &settings.device_model_wait,
            {.purpose = "time that a group waits for its GPU model while only other models are "
                        "available, after which the rest of the group is masked",
             .least = 0});
  table.Add("max_failures", &max_failures,
            {.purpose = "consecutive attempts without progress after which a job is given up",
             .least = 1,
             .most = 1000});
  table.Add("cordon_losses", &cordon_losses,
            {.purpose = "cordon a device that loses this many attempts in 10 minutes and finishes "
                        "no more evaluations than that, until it is healthy again; 0: never",
             .least = 0,
             .most = 1000});
  table.Add("retry_base_ms", &settings.retry_base,
            {.purpose = "backoff after a job's first failed attempt; doubles with each failure",
             .least = 1});
  table.Add("retry_cap_ms", &settings.retry_cap, {.purpose = "longest backoff", .least = 1});
  table.Add("repeat_ms", &settings.repeat,
            {.purpose = "retransmission interval of messages to the learner", .least = 10});
  table.Add("weights_grace_ms", &settings.weights_grace,
            {.purpose =
                 "time that a worker may lag behind new weights before it is assigned a job anyway",
             .least = 0});

  table.Add("keep_lists", &keep_lists,
            {.purpose = "number of finished evaluation jobs to retain; 0: all", .least = 0});
  table.Add("keep_runs_days", &keep_runs_days,
            {.purpose = "retention of finished runs; 0: until `warpsmith delete`",
             .least = 0,
             .most = 36500});
  table.Add("keep_store_mb", &config->keep_store_mb,
            {.purpose = "store size in MiB above which the steps of the oldest episodes are "
                        "deleted, also in running runs; 0: no limit",
             .environment = "WARPSMITH_KEEP_STORE_MB",
             .least = 0,
             .most = 1 << 30});
  table.Add("keep_store_percent", &config->keep_store_percent,
            {.purpose = "like keep_store_mb, in percent of the file system's size; 0: no limit",
             .environment = "WARPSMITH_KEEP_STORE_PERCENT",
             .least = 0,
             .most = 90});

  ASSIGN_OR_RETURN(const ConfigAction action, table.Load(argc, argv));
  // A peer that speaks as often as it is asked to must not seem to be away.
  if (std::min({settings.torpid, settings.dead, settings.lease}) <= settings.heartbeat)
    return Fail(ErrorCode::kInvalidInput,
                "torpid_ms, dead_ms and lease_ms must each be more than heartbeat_ms");
  if (settings.dead < settings.torpid)
    return Fail(ErrorCode::kInvalidInput, "dead_ms must be at least torpid_ms");
  if (!config->database.empty() && config->keep_store_percent > 0)
    return Fail(ErrorCode::kInvalidInput,
                "keep_store_percent needs SQLite: set keep_store_mb for a `database`");
  if (config->database.empty() && config->standbys > 0)
    return Fail(ErrorCode::kInvalidInput, "standbys needs a `database`");
  if (config->object_store.empty()) {
    if (config->backup_every > Duration{} &&
        config->backup_every != CoordinatorConfig().backup_every)
      return Fail(ErrorCode::kInvalidInput, "backup_every_s needs an object_store");
    config->backup_every = {};
  }
  settings.max_failures = static_cast<uint32_t>(max_failures);
  settings.keep_lists = static_cast<size_t>(keep_lists);
  settings.keep_runs = std::chrono::days(keep_runs_days);
  settings.cordon.least = static_cast<int>(cordon_losses);
  settings.redis = config->redis;
  return action;
}

}  // namespace warpsmith
