warpsmith_library(coordinator_core
  SRCS admission.cc archive.cc audit.cc client_handler.cc cluster_state.cc confirmations.cc coordinator.cc cordons.cc device_model_pins.cc
       dispatch.cc drains.cc eligibility.cc ended_jobs.cc evaluation_pages.cc finalists.cc fleet_control.cc gpu_time.cc improvements.cc jobs.cc leaderboard.cc
       lagging_devices.cc learner.cc learner_handler.cc leases.cc ledger.cc lifecycle.cc operator_handler.cc outbox.cc peer_checks.cc placement.cc puct.cc
       record.cc repeats.cc required_parts.cc result_handler.cc retention.cc round_comparisons.cc runs.cc safeguards.cc server_shares.cc server_turns.cc shares.cc start_runs.cc status_reporter.cc step_limits.cc store_image.cc
       submission_room.cc submissions.cc task_index.cc task_mixture.cc task_pack_cache.cc task_rests.cc task_sampler.cc task_shelf.cc tenant_scope.cc
       bottleneck.cc change_detector.cc run_monitor.cc task_levels.cc throughput_meter.cc throughput_monitor.cc
       training_notifier.cc training_samples.cc unusable_items.cc vacancies.cc validation_rounds.cc validation_samples.cc version_line.cc wait_reasons.cc
       worker_handler.cc workers.cc
  DEPS base model scores fmt::fmt)
warpsmith_optimize_with_clang(warpsmith_coordinator_core)
warpsmith_test(coordinator_core_test
  SRCS admission_test.cc archive_test.cc cluster_identity_test.cc coordinator_disk_test.cc coordinator_finalists_test.cc coordinator_fleet_test.cc coordinator_learning_test.cc
       coordinator_limits_test.cc coordinator_operator_test.cc core_parts_test.cc coordinator_restart_test.cc coordinator_retention_test.cc
       coordinator_test.cc coordinator_trust_test.cc coordinator_waits_test.cc cordons_test.cc
       device_model_pins_test.cc
       dispatch_test.cc finalists_test.cc fleet_health_test.cc improvements_test.cc jobs_test.cc language_model_runs_test.cc leaderboard_test.cc learner_test.cc leases_test.cc ledger_test.cc runs_test.cc
       placement_test.cc puct_test.cc required_parts_test.cc round_comparisons_test.cc safeguards_test.cc shares_test.cc submission_room_test.cc submissions_test.cc task_mixture_test.cc task_pack_cache_test.cc task_sampler_test.cc task_shelf_test.cc
       task_rests_test.cc tenant_scope_test.cc training_notifier_test.cc unusable_items_test.cc validation_rounds_test.cc overlapping_rounds_test.cc version_line_test.cc workers_test.cc
       bottleneck_test.cc budget_steps_test.cc change_detector_test.cc run_monitor_test.cc server_shares_test.cc server_turns_test.cc lagging_devices_test.cc stall_clock_test.cc task_levels_test.cc throughput_meter_test.cc throughput_monitor_test.cc
  DEPS coordinator_core wire)
