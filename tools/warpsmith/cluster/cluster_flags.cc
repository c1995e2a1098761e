#include "tools/warpsmith/cluster/cluster_flags.h"

#include "common/model/devices/device_kind.h"
#include "tools/warpsmith/cluster/server_check.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/shared_flags.h"

namespace warpsmith {
namespace {

constexpr const char* kWorker = "worker name from `warpsmith status`, or a unique prefix";
constexpr const char* kWorkerOrDevice =
    "worker name from `warpsmith status`, or a unique prefix; append :0 for its first device only";

}  // namespace

void AddDoctor(CLI::App* app, Invocation* action) {
  auto doctor = Add<DoctorOptions>(
      app, action, "doctor", "check this machine's dependencies and devices, or model servers",
      "warpsmith doctor", "0 ready; 2 bad input; 3 missing dependency.", RunDoctor);
  AddCoordinator(doctor.app, &doctor.options->coordinator);
  AddServerCheckFlags(*doctor.app, *doctor.options);
}

void AddBackups(CLI::App* app, Invocation* action) {
  constexpr const char* kStatuses =
      "0 success; 2 bad input, or no such file; 5 disk full, or a coordinator is running\nthere; 6 "
      "the store or the backup is corrupt.";
  auto backup = Add<BackupOptions>(
      app, action, "backup", "back up a running coordinator's store and verify the backup",
      "warpsmith backup monday.sqlite\n  warpsmith backup      (only checks the store)", kStatuses,
      RunBackup);
  backup.app->add_option("file", backup.options->file, "backup file, or s3://BUCKET/NAME");
  backup.app
      ->add_option("--database", backup.options->database,
                   "URL of a store in PostgreSQL, in place of --directory")
      ->envname("WARPSMITH_DATABASE");
  auto restore = Add<BackupOptions>(
      app, action, "restore", "replace a stopped coordinator's store with a backup",
      "warpsmith restore monday.sqlite --directory runs/mine/coordinator\n"
      "  warpsmith restore s3://kernels/lab --database postgresql://warpsmith@db/warpsmith",
      kStatuses, RunRestore);
  restore.app
      ->add_option("file", restore.options->file,
                   "backup file, s3://BUCKET/NAME, or a cluster's s3://BUCKET/PREFIX for its "
                   "newest backup")
      ->required();
  restore.app->add_option("--database", restore.options->database,
                          "URL of an empty PostgreSQL database that receives the store");
  restore.app->add_option("--object-store", restore.options->object_store,
                          "the cluster's s3://BUCKET/PREFIX, if the backup lies elsewhere");
  auto migrate = Add<BackupOptions>(
      app, action, "migrate",
      "move a stopped coordinator's store into an empty PostgreSQL database",
      "warpsmith migrate postgresql://warpsmith@db/warpsmith --directory runs/mine/coordinator",
      "0 success; 2 bad input, or the database is not empty; 4 the database does not answer;\n"
      "5 a coordinator is running there; 6 the store is corrupt.",
      RunMigrate);
  migrate.app->add_option("database", migrate.options->database, "URL of the database")
      ->envname("WARPSMITH_DATABASE")
      ->required();
  for (const auto& command : {backup, restore, migrate})
    command.app->add_option("--directory", command.options->directory, "the coordinator's folder")
        ->capture_default_str();
}

void AddKeys(CLI::App* app, Invocation* action) {
  auto keys = Add<KeysOptions>(
      app, action, "keys", "manage the keys that authenticate a cluster's peers",
      "warpsmith keys create cluster-keys\n  warpsmith keys add cluster-keys gpu-7 --role worker\n "
      " warpsmith keys rotate cluster-keys gpu-7      (the old key stays valid until removed)\n  "
      "warpsmith keys remove cluster-keys gpu-7 --old",
      "0 success; 2 bad input, or no such name; 5 disk full; 6 corrupt key file.", RunKeys);
  auto& o = *keys.options;
  keys.app->add_option("action", o.action, "create, list, add, rotate or remove")
      ->check(CLI::IsMember({"create", "list", "add", "rotate", "remove"}))
      ->required();
  keys.app->add_option("directory", o.directory, "folder of the keys")->required();
  keys.app->add_option("name", o.name, "name of the key");
  keys.app->add_option("--role", o.role, "role of the new key")
      ->check(CLI::IsMember({"coordinator", "learner", "worker", "client", "operator"}))
      ->capture_default_str();
  auto* tenant = keys.app->add_option(
      "--tenant", o.tenant,
      "confine the new key to the work of this tenant (a client's default: default)");
  keys.app->add_flag("--all-tenants", o.all_tenants, "let the new client's key act as any tenant")
      ->excludes(tenant);
  keys.app->add_flag("--old", o.old, "remove only the keys that rotation replaced");
}

void AddServing(CLI::App* app, Invocation* action) {
  auto up = Add<UpOptions>(
      app, action, "up", "start a local cluster and supervise it until Ctrl-C",
      "warpsmith up --directory runs/mine --device host\n\nThe processes read "
      "DIRECTORY/coordinator.toml, worker.toml and learner.toml if they exist.\n`warpsmith-worker "
      "--help` lists a worker's settings, and likewise for the others.",
      "0 stopped by Ctrl-C; 2 bad input; 3 missing dependency; 4 a server did not start\nin time; "
      "5 disk full, or port or directory in use; 6 the coordinator's store is missing or\ncorrupt; "
      "70 internal error.",
      RunUp);
  auto& o = *up.options;
  up.app
      ->add_option("--directory", o.directory,
                   "folder for state, logs and the address file; reuse it to resume")
      ->capture_default_str();
  up.app->add_option("--device", o.device, "device that the workers run candidates on")
      ->check(CLI::IsMember(Texts(DeviceWords())))
      ->capture_default_str();
  up.app->add_flag("--no-link", o.no_link, "do not point runs/current to this cluster");
  up.app->add_flag("--allow-direct", o.allow_direct,
                   "let the workers run submitted Python with the device (docs/security.md)");
  up.app->add_option("--listen", o.listen, "address of the coordinator")->capture_default_str();
  up.app->add_option("--keys", o.keys,
                     "key folder from `warpsmith keys`; required for remote connections");
  up.app
      ->add_option("--models", o.models,
                   "list of language models; one without a `url` gets the embedded server")
      ->envname("WARPSMITH_MODELS");
  up.app->add_option("--workers", o.workers, "worker processes")
      ->check(CLI::Range(0, 256))
      ->capture_default_str();
  up.app
      ->add_option("--capacity", o.capacity, "concurrent jobs per worker (0: the worker's default)")
      ->check(CLI::Range(0, 1024));

  auto mcp = Add<McpOptions>(
      app, action, "mcp", "serve tools to a coding assistant over MCP",
      "warpsmith mcp --http        (docs/api.md shows how to configure an editor)",
      "0 the client disconnected; 2 bad input; 3 Python package missing; 70 internal error.",
      RunMcp);
  mcp.app->add_flag("--http{7481}", mcp.options->http_port,
                    "serve HTTP on 127.0.0.1 at this port instead of using stdio");
}

void AddWorkers(CLI::App* app, Invocation* action) {
  auto retry = Add<RetryOptions>(
      app, action, "retry", "re-evaluate the candidates of a job that have no verdict",
      "warpsmith retry 27",
      "0 correct; 1 a candidate failed; 2 bad input, or no such job; 4 still no verdict,\nor "
      "coordinator unavailable. With several candidates, the highest status applies.",
      RunRetry);
  retry.app->add_option("job", retry.options->job, "number of the job")
      ->required()
      ->transform(WholeNumber("a job"));
  AddCoordinator(retry.app, &retry.options->coordinator);

  auto drain =
      Add<DrainOptions>(app, action, "drain", "stop a worker after it finishes or returns its jobs",
                        "warpsmith drain gpu-7/worker-0 --grace 2m", kAsking, RunDrain);
  drain.app->add_option("worker", drain.options->worker, kWorker)->required();
  drain.app
      ->add_option(
          "--grace", drain.options->grace_s,
          "time until unfinished jobs are reassigned (default: the worker's drain_grace_s)")
      ->transform(Seconds());
  AddCoordinator(drain.app, &drain.options->coordinator);

  auto cordon = Add<CordonOptions>(app, action, "cordon",
                                   "stop assigning work to a worker or one of its devices",
                                   "warpsmith cordon gpu-7/worker-0\n  warpsmith cordon "
                                   "gpu-7/worker-0:1 --why 'a new fan'",
                                   kAsking, RunCordon);
  cordon.app->add_option("worker", cordon.options->worker, kWorkerOrDevice)->required();
  cordon.app->add_option("--why", cordon.options->why, "reason to show in `warpsmith status`");
  AddCoordinator(cordon.app, &cordon.options->coordinator);

  auto uncordon = Add<CordonOptions>(app, action, "uncordon",
                                     "resume assigning work to a cordoned worker or device",
                                     "warpsmith uncordon gpu-7/worker-0", kAsking, RunCordon);
  uncordon.options->lift = true;
  uncordon.app->add_option("worker", uncordon.options->worker, kWorkerOrDevice)->required();
  AddCoordinator(uncordon.app, &uncordon.options->coordinator);
}

}  // namespace warpsmith
