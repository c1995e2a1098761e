# promtool test rules tests/monitoring/alerts_test.yaml: each alert is quiet while all is well, and then raised.
rule_files: [../../helm/warpsmith/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: WarpsmithCoordinatorDown
    interval: 1m
    input_series:
      - {series: 'warpsmith_store_up', values: 1x10 stale}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithCoordinatorDown",alertstate="firing"})', eval_time: 10m}
      - {expr: 'count(ALERTS{alertname="WarpsmithCoordinatorDown",alertstate="firing"})', eval_time: 14m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithNoResults
    interval: 1m
    input_series:
      - {series: 'warpsmith_jobs{state="leased",suite="s"}', values: 5x60}
      - {series: 'warpsmith_workers{state="alive"}', values: 2x60}
      - {series: 'warpsmith_evaluations_total{outcome="correct",device="host"}', values: 0+10x20 200x40}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithNoResults",alertstate="firing"})', eval_time: 45m}
      - {expr: 'count(ALERTS{alertname="WarpsmithNoResults",alertstate="firing"})', eval_time: 55m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithNoResults
    interval: 1m
    input_series:
      - {series: 'warpsmith_jobs{state="queued",suite="s"}', values: 5x90}  # of a run that is paused
      - {series: 'warpsmith_workers{state="alive"}', values: 2x60 0x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithNoResults",alertstate="firing"})', eval_time: 60m}
      - {expr: 'count(ALERTS{alertname="WarpsmithNoResults",alertstate="firing"})', eval_time: 80m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithWorkersLost
    interval: 1m
    input_series:
      - {series: 'warpsmith_workers_lost_total', values: 0x20 2x20}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithWorkersLost",alertstate="firing"})', eval_time: 20m}
      - {expr: 'count(ALERTS{alertname="WarpsmithWorkersLost",alertstate="firing"})', eval_time: 22m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithLeasesExpire
    interval: 1m
    input_series:
      - {series: 'warpsmith_attempts_failed_total{reason="worker_lost"}', values: 0x20 0+2x40}
      - {series: 'warpsmith_job_transitions_total{to="leased",reason="granted"}', values: 0+10x60}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithLeasesExpire",alertstate="firing"})', eval_time: 20m}
      - {expr: 'count(ALERTS{alertname="WarpsmithLeasesExpire",alertstate="firing"})', eval_time: 45m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithInfrastructureFailures
    interval: 1m
    input_series:
      - {series: 'warpsmith_evaluations_total{outcome="infrastructure",device="host"}', values: 0x20 0+2x40}
      - {series: 'warpsmith_evaluations_total{outcome="correct",device="host"}', values: 0+10x60}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithInfrastructureFailures",alertstate="firing"})', eval_time: 20m}
      - {expr: 'count(ALERTS{alertname="WarpsmithInfrastructureFailures",alertstate="firing"})', eval_time: 45m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithDevicesCordoned
    interval: 1m
    input_series:
      - {series: 'warpsmith_devices{device="cuda",state="cordoned"}', values: 0x10 1x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithDevicesCordoned",alertstate="firing"})', eval_time: 20m}
      - {expr: 'count(ALERTS{alertname="WarpsmithDevicesCordoned",alertstate="firing"})', eval_time: 27m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithGpuFaulty
    interval: 1m
    input_series:
      - {series: 'warpsmith_gpu_faulty{node="gpu-7",gpu="GPU-1"}', values: _x10 1x10}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithGpuFaulty",alertstate="firing"})', eval_time: 5m}
      - {expr: 'count(ALERTS{alertname="WarpsmithGpuFaulty",alertstate="firing",node="gpu-7"})', eval_time: 12m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithGpusUnusable
    interval: 1m
    input_series:
      - {series: 'warpsmith_worker_unusable_gpus{instance="a"}', values: 0x10 1x20}
      - {series: 'up{container="worker",instance="b"}', values: 1x10 0x20}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithGpusUnusable",alertstate="firing"})', eval_time: 15m}
      - {expr: 'count(ALERTS{alertname="WarpsmithGpusUnusable",alertstate="firing"})', eval_time: 25m, exp_samples: [{labels: '{}', value: 2}]}
  - name: WarpsmithClockViolations
    interval: 1m
    input_series:
      - {series: 'warpsmith_worker_clock_violations_total', values: 0x10 0+1x20}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithClockViolations",alertstate="firing"})', eval_time: 12m}
      - {expr: 'count(ALERTS{alertname="WarpsmithClockViolations",alertstate="firing"})', eval_time: 20m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithResultsUnacknowledged
    interval: 1m
    input_series:
      - {series: 'warpsmith_worker_unacknowledged_seconds', values: 0x10 0+60x20}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithResultsUnacknowledged",alertstate="firing"})', eval_time: 12m}
      - {expr: 'count(ALERTS{alertname="WarpsmithResultsUnacknowledged",alertstate="firing"})', eval_time: 18m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithLearnerDown
    interval: 1m
    input_series:
      - {series: 'warpsmith_learner_up', values: 1x10 0x20}
      - {series: 'warpsmith_run_weights_step{run="1",role="learner"}', values: 3x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithLearnerDown",alertstate="firing"})', eval_time: 14m}
      - {expr: 'count(ALERTS{alertname="WarpsmithLearnerDown",alertstate="firing"})', eval_time: 17m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithLearnerStarved
    interval: 1m
    input_series:
      - {series: 'warpsmith_run_bottleneck{run="1",cause="staleness",advice="raise it"}', values: 1x120}
      - {series: 'warpsmith_run_busy_ratio{run="1",role="model_servers"}', values: 0.8x60 0.2x60}
      - {series: 'warpsmith_run_bottleneck{run="2",cause="trainer",advice="add ranks"}', values: 1x120}
      - {series: 'warpsmith_run_busy_ratio{run="2",role="model_servers"}', values: 0.2x120}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithLearnerStarved",alertstate="firing"})', eval_time: 80m}
      - {expr: 'count by (cause, advice) (ALERTS{alertname="WarpsmithLearnerStarved",alertstate="firing"})', eval_time: 120m, exp_samples: [{labels: '{cause="staleness",advice="raise it"}', value: 1}]}
  - name: WarpsmithRunDegrades
    interval: 1m
    input_series:
      - {series: 'warpsmith_run_alarm_since_step{run="1",kind="rising_cheats"}', values: _x10 41x10}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithRunDegrades",alertstate="firing"})', eval_time: 9m}
    alert_rule_test:
      - alertname: WarpsmithRunDegrades
        eval_time: 11m
        exp_alerts:
          - exp_labels: {run: "1", kind: rising_cheats, severity: warning}
            exp_annotations: {summary: Run 1 has had rising_cheats since step 41.}
  - name: WarpsmithTrainerBehind
    interval: 1m
    input_series:
      - {series: 'warpsmith_run_bottleneck{run="1",cause="trainer",advice="add ranks"}', values: 1x120}
      - {series: 'warpsmith_run_busy_ratio{run="1",role="model_servers"}', values: 0.8x60 0.2x60}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithTrainerBehind",alertstate="firing"})', eval_time: 80m}
      - {expr: 'count(ALERTS{alertname="WarpsmithTrainerBehind",alertstate="firing"})', eval_time: 120m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithTrajectoriesStale
    interval: 1m
    input_series:
      - {series: 'warpsmith_trajectories_total{fate="stale"}', values: 0x30 0+5x60}
      - {series: 'warpsmith_trajectories_total{fate="trained"}', values: 0+10x90}
      - {series: 'warpsmith_trajectories_total{fate="accepted"}', values: 0+15x90}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithTrajectoriesStale",alertstate="firing"})', eval_time: 30m}
      - {expr: 'count(ALERTS{alertname="WarpsmithTrajectoriesStale",alertstate="firing"})', eval_time: 80m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithTrajectoriesWait
    interval: 1m
    input_series:
      - {series: 'warpsmith_trajectories_unconsumed_oldest_seconds', values: 0+60x90}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithTrajectoriesWait",alertstate="firing"})', eval_time: 60m}
      - {expr: 'count(ALERTS{alertname="WarpsmithTrajectoriesWait",alertstate="firing"})', eval_time: 70m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithWeightsOld
    interval: 1m
    input_series:
      - {series: 'warpsmith_run_weights_step{run="1",role="learner"}', values: 0+1x40}
      - {series: 'warpsmith_run_weights_step{run="1",role="workers"}', values: 0+1x10 10x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithWeightsOld",alertstate="firing"})', eval_time: 20m}
      - {expr: 'count(ALERTS{alertname="WarpsmithWeightsOld",alertstate="firing"})', eval_time: 30m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithTrainingStuck
    interval: 1m
    input_series:
      - {series: 'warpsmith_learner_run_seconds_total{state="stuck"}', values: 0x5 10x25 30+20x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithTrainingStuck",alertstate="firing"})', eval_time: 30m}
      - {expr: 'count(ALERTS{alertname="WarpsmithTrainingStuck",alertstate="firing"})', eval_time: 50m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithRunHeld
    interval: 1m
    input_series:
      - {series: 'warpsmith_job_transitions_total{to="queued",reason="handed_back"}', values: 0+8x10 80x20 80+12x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithRunHeld",alertstate="firing"})', eval_time: 30m}
      - {expr: 'count(ALERTS{alertname="WarpsmithRunHeld",alertstate="firing"})', eval_time: 58m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithReplicaSick
    interval: 1m
    input_series:
      - {series: 'warpsmith_run_sick_replica{run="1",replica="2"}', values: _x10 1x10}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithReplicaSick",alertstate="firing"})', eval_time: 12m}
      - {expr: 'count(ALERTS{alertname="WarpsmithReplicaSick",alertstate="firing"})', eval_time: 18m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithModelServerDown
    interval: 1m
    input_series:
      - {series: 'up{container="warpsmith-server",pod="warpsmith-server-0"}', values: 0x10 1x10 0x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithModelServerDown",alertstate="firing"})', eval_time: 20m}
      - {expr: 'count(ALERTS{alertname="WarpsmithModelServerDown",alertstate="firing"})', eval_time: 40m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithSamplerGap
    interval: 1m
    input_series:
      - {series: 'warpsmith_learner_sampler_gap{run="1"}', values: 0.3x10 0.02x30 0.3x40}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithSamplerGap",alertstate="firing"})', eval_time: 40m}
      - {expr: 'count(ALERTS{alertname="WarpsmithSamplerGap",alertstate="firing"})', eval_time: 75m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithRedisDown
    interval: 1m
    input_series:
      - {series: 'warpsmith_redis_up', values: 1x10 0x10}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithRedisDown",alertstate="firing"})', eval_time: 11m}
      - {expr: 'count(ALERTS{alertname="WarpsmithRedisDown",alertstate="firing"})', eval_time: 14m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithRedisMemory
    interval: 1m
    input_series:
      - {series: 'warpsmith_redis_memory_bytes', values: 50x10 90x20}
      - {series: 'warpsmith_redis_memory_limit_bytes', values: 100x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithRedisMemory",alertstate="firing"})', eval_time: 12m}
      - {expr: 'count(ALERTS{alertname="WarpsmithRedisMemory",alertstate="firing"})', eval_time: 17m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithRedisNotSaving
    interval: 1m
    input_series:
      - {series: 'warpsmith_redis_saves', values: 1x10 0x10}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithRedisNotSaving",alertstate="firing"})', eval_time: 12m}
      - {expr: 'count(ALERTS{alertname="WarpsmithRedisNotSaving",alertstate="firing"})', eval_time: 17m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithStoreDown
    interval: 1m
    input_series:
      - {series: 'warpsmith_store_up', values: 1x10 0x10}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithStoreDown",alertstate="firing"})', eval_time: 10m}
      - {expr: 'count(ALERTS{alertname="WarpsmithStoreDown",alertstate="firing"})', eval_time: 13m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithStoreSlow
    interval: 1m
    input_series:
      - {series: 'warpsmith_store_commit_seconds_bucket{le="1"}', values: 0+10x20 200x40}
      - {series: 'warpsmith_store_commit_seconds_bucket{le="4"}', values: 0+10x60}
      - {series: 'warpsmith_store_commit_seconds_bucket{le="+Inf"}', values: 0+10x60}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithStoreSlow",alertstate="firing"})', eval_time: 20m}
      - {expr: 'count(ALERTS{alertname="WarpsmithStoreSlow",alertstate="firing"})', eval_time: 45m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithStoreDiskFills
    interval: 1m
    input_series:
      - {series: 'warpsmith_store_free_bytes', values: 9e12x400 9e12-1e10x360}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithStoreDiskFills",alertstate="firing"})', eval_time: 400m}
      - {expr: 'count(ALERTS{alertname="WarpsmithStoreDiskFills",alertstate="firing"})', eval_time: 700m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithMiscounted
    interval: 1m
    input_series:
      - {series: 'warpsmith_conservation_error', values: 0x10 1x10}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithMiscounted",alertstate="firing"})', eval_time: 10m}
      - {expr: 'count(ALERTS{alertname="WarpsmithMiscounted",alertstate="firing"})', eval_time: 12m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithUploadsFail
    interval: 1m
    input_series:
      - {series: 'warpsmith_safeguard_failing{safeguard="uploads"}', values: 0x10 1x20}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithUploadsFail",alertstate="firing"})', eval_time: 15m}
      - {expr: 'count(ALERTS{alertname="WarpsmithUploadsFail",alertstate="firing"})', eval_time: 25m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithBackupOld
    interval: 1m
    input_series:
      - {series: 'warpsmith_safeguard_failing{safeguard="backup_age"}', values: 0x10 1x20}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithBackupOld",alertstate="firing"})', eval_time: 15m}
      - {expr: 'count(ALERTS{alertname="WarpsmithBackupOld",alertstate="firing"})', eval_time: 25m, exp_samples: [{labels: '{}', value: 1}]}
  - name: WarpsmithStandbyMissing
    interval: 1m
    input_series:
      - {series: 'warpsmith_safeguard_failing{safeguard="standby"}', values: 0x10 1x20}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="WarpsmithStandbyMissing",alertstate="firing"})', eval_time: 15m}
      - {expr: 'count(ALERTS{alertname="WarpsmithStandbyMissing",alertstate="firing"})', eval_time: 25m, exp_samples: [{labels: '{}', value: 1}]}
