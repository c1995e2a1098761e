set(WARPSMITH_OPTIMIZATION -O1)  # SQLite does most of the store's work.
warpsmith_library(coordinator_store
  SRCS database.cc evaluation_numbers.cc file_system.cc memory_store.cc postgres.cc postgres_dialect.cc postgres_identity.cc postgres_schema.cc postgres_store.cc sql_store.cc
       sqlite.cc sqlite_archive.cc sqlite_blobs.cc sqlite_deletion.cc sqlite_histories.cc sqlite_leaderboard.cc sqlite_lists.cc sqlite_outgoing.cc
       sqlite_queries.cc sqlite_records.cc sqlite_runs.cc sqlite_samples.cc sqlite_scores.cc sqlite_store.cc step_pruner.cc sqlite_task_packs.cc
       sqlite_validations.cc store_care.cc store_identity.cc store_transfer.cc tenant_usage.cc
  DEPS coordinator_core objects packs runtime wire fmt::fmt PkgConfig::libpq PkgConfig::sqlite3)
unset(WARPSMITH_OPTIMIZATION)
warpsmith_test(coordinator_store_test THREADED
  SRCS file_system_test.cc postgres_store_test.cc sqlite_deletion_test.cc sqlite_listings_test.cc sqlite_lists_test.cc sqlite_runs_test.cc sqlite_samples_test.cc sqlite_missing_file_test.cc sqlite_store_test.cc sqlite_test.cc
       step_pruner_test.cc sqlite_task_packs_test.cc sqlite_validations_test.cc store_care_test.cc
  DEPS coordinator_store)

warpsmith_library(coordinator_shell
  SRCS config.cc inbox.cc loop.cc metrics.cc port.cc process.cc safeguard_monitor.cc store_uploads.cc stream_publisher.cc
  DEPS coordinator_store metrics net objects queue)
warpsmith_program(warpsmith-coordinator SRCS main.cc DEPS coordinator_shell warpsmith::allocator)
warpsmith_test(coordinator_shell_test SERVICE
  SRCS config_test.cc inbox_test.cc loop_test.cc metrics_test.cc stream_publisher_test.cc
  DEPS coordinator_shell private_redis)
warpsmith_test(coordinator_process_test SERVICE
  SRCS process_test.cc
  DEPS coordinator_shell private_redis)
