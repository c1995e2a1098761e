#include "coordinator/shell/process.h"

#include <pthread.h>

#include <filesystem>
#include <memory>
#include <system_error>
#include <thread>
#include <utility>

#include "common/model/devices/device_kind.h"
#include "common/net/this_host.h"
#include "common/net/zmq_transport.h"
#include "common/objects/prefix_owner.h"
#include "common/packs/packing.h"
#include "common/queue/redis_queue.h"
#include "common/runtime/files.h"
#include "common/runtime/keyring.h"
#include "common/runtime/log.h"
#include "coordinator/shell/loop.h"
#include "coordinator/shell/postgres_store.h"
#include "coordinator/shell/safeguard_monitor.h"
#include "coordinator/shell/sqlite_histories.h"
#include "coordinator/shell/sqlite_store.h"
#include "coordinator/shell/store_uploads.h"

namespace warpsmith {
namespace {

constexpr Duration kLongestWait = std::chrono::seconds(1);

// Returns null if the process is stopped while it stands by.
Result<std::unique_ptr<SqlStore>> OpenStore(const CoordinatorConfig& config,
                                            const std::optional<ObjectStore>& objects,
                                            MetricsServer* server, const StopSignals& signals) {
  const std::filesystem::path directory = config.directory;
  const StoreOptions options{
      .keep = {.bytes = config.keep_store_mb << 20, .percent = config.keep_store_percent},
      .archives = !config.object_store.empty()};
  if (config.database.empty()) return SqliteStore::Open(directory, options);
  RETURN_IF_ERROR(MakeDirectories(directory));
  if (std::error_code none; std::filesystem::exists(directory / "store.sqlite", none))
    return Fail(ErrorCode::kInvalidInput,
                config.directory + " holds a SQLite store: move it into the database with " +
                    "`warpsmith migrate`, or name another directory");
  std::optional<std::string> logged;
  const auto keep_waiting = [&](const Status& database) {
    const std::string problem = database ? "" : database.error().message;
    if (std::exchange(logged, problem) != problem)
      database ? LogInfo("standing_by") : LogWarn("store_failed", {{"why", problem}});
    if (server != nullptr)
      server->Turned([&](MetricSheet& sheet) {
        sheet.Add("warpsmith_coordinator_standby", 1);
        for (const DeviceTraits& traits : AllDeviceTraits())  // An autoscaler reads every pod.
          sheet.Add("warpsmith_demand_jobs", 0, {{"device", ToString(traits.kind)}});
        return problem;
      });
    return !signals.requested();
  };
  // A new store would block the restore of the cluster whose state the prefix holds. An outage of
  // the storage must not block a first installation, and the uploads check the prefix again.
  std::optional<Status> unused;
  const auto may_create = [&] {
    if (!unused) unused.emplace(objects ? CheckPrefixIsUnused(*objects) : Status());
    return *unused || unused->error().code == ErrorCode::kInvalidInput ? *unused : Status();
  };
  return OpenPostgresStore(config.database, options,
                           {config.takeover, keep_waiting, {directory, may_create}});
}

Result<std::vector<RunHistory>> RestoredRunsOf(const SqlStore& store, const Snapshot& snapshot) {
  if (snapshot.lost.learner == 0) return {};
  ASSIGN_OR_RETURN(const auto database, store.Connect());
  return ReadConsistently(*database, [&] { return ReadRunHistories(*database); });
}

}  // namespace

Status RunCoordinator(const CoordinatorConfig& config, StopSignals& signals) {
  const std::filesystem::path directory = config.directory;
  // It outlives the threads that use it: the store's, the publisher's and the signals'.
  const auto inbox = std::make_shared<CoordinatorInbox>();

  ASSIGN_OR_RETURN(const auto server, MetricsServer::Start(config.metrics, "coordinator"));
  std::optional<ObjectStore> objects;
  if (!config.object_store.empty()) {
    ASSIGN_OR_RETURN(objects, ObjectStore::Open(config.object_store));
  }
  // A standby finds a wrong key now, and not when it must take over.
  ASSIGN_OR_RETURN(const auto keyring, OpenKeyring(config.keys, Role::kCoordinator));
  ASSIGN_OR_RETURN(auto store, OpenStore(config, objects, server.get(), signals));
  if (!store) return {};
  // An address of a life before must not be mistaken for ours.
  std::error_code ignored;
  std::filesystem::remove(directory / "address", ignored);

  // The new epoch is durable before anybody can reach us.
  ASSIGN_OR_RETURN(Snapshot snapshot, store->BeginEpoch());
  ASSIGN_OR_RETURN(auto queue, RedisQueue::Make({.address = config.redis,
                                                 .password = config.redis_password,
                                                 .user = config.redis_user,
                                                 .ca = config.redis_ca}));
  if (IsPlainTextRedis(config.redis) && !IsThisHost(RedisHost(config.redis)))
    LogWarn("redis_unencrypted", {{"address", config.redis}, {"advice", kUseRedisTls}});
  ASSIGN_OR_RETURN(auto reader, store->OpenReader());
  std::optional<ServerKeys> keys;
  if (keyring)
    keys = keyring->Serve({Role::kWorker, Role::kLearner, Role::kClient, Role::kOperator});
  ASSIGN_OR_RETURN(auto transport, RouterTransport::Bind(config.listen, std::move(keys)));

  SystemClock clock;
  CoordinatorSettings settings = config.settings;
  settings.open_task_pack = OpenTaskPack;
  ASSIGN_OR_RETURN(settings.restored_runs, RestoredRunsOf(*store, snapshot));
  settings.started = clock.Now();
  settings.started_wall_ms = WallClockMs();
  const uint64_t epoch = snapshot.epoch;
  std::optional<CoordinatorMetrics> metrics;
  if (server)
    metrics.emplace(*server, snapshot, config.database.empty() ? directory / "store.sqlite" : "",
                    settings.started);
  std::optional<StoreUploads> uploads;
  const StoreUploads::Options upload_options{
      snapshot.cluster,    config.database.empty() ? config.directory : config.database,
      config.backup_every, static_cast<size_t>(config.keep_backups),
      snapshot.lost.epoch, snapshot.highest.learner};

  StreamPublisher publisher(std::move(queue), std::move(reader), inbox->ListenToPublisher(),
                            {.prefix = StreamPrefix(snapshot.cluster)});
  CoordinatorPort port(*transport, *inbox, clock);
  CoordinatorLoop loop(std::move(settings), std::move(snapshot),
                       {port, *store, publisher, *inbox, clock, metrics ? &*metrics : nullptr});
  store->Start(inbox->ListenToStore());
  if (objects) uploads.emplace(*store, *objects, upload_options);
  std::optional<SafeguardMonitor> monitor(
      std::in_place, config, *store, uploads ? &*uploads : nullptr,
      [inbox](SafeguardHealth health) { inbox->Post(Event(std::move(health))); });
  signals.Watch([inbox] { inbox->Close(); });

  RETURN_IF_ERROR(WriteFileAtomically(directory / "address", transport->endpoint()));
  LogInfo("listening",
          {{"address", transport->endpoint()}, {"directory", config.directory}, {"epoch", epoch}});
  std::jthread port_thread([&](std::stop_token stop) {
    pthread_setname_np(pthread_self(), "port");
    const std::stop_callback wake(stop, [&] { transport->Wake(); });
    while (!stop.stop_requested()) port.Turn(kLongestWait);
  });
  Status leads;
  while (!signals.requested() && (leads = store->CheckLeadership())) loop.Turn(kLongestWait);
  inbox->Close();
  port_thread = {};               // The event loop has stopped reading messages.
  if (!leads) transport.reset();  // Peers must not come back while a backup or a commit ends.
  monitor.reset();
  uploads.reset();
  // The store's last batches become durable here; their acknowledgements are asked for again.
  store.reset();
  LogInfo("stopped", {{"epoch", epoch}});
  return leads;
}

}  // namespace warpsmith
