# Alert rules for Prometheus. docs/reference/metrics.md describes the metrics, and tests/monitoring/alerts_test.yaml tests
# the rules. The comment above each rule is its runbook, in Markdown with links from the repository's root.
# tools/reference copies the runbooks to docs/reference/alerts.md.
groups:
  - name: warpsmith
    rules:
      # No jobs are being scheduled. Workers keep their results, and no data is lost while the store's volume exists.
      #
      # 1. Read the `failed` line at the end of the log. Exit status 5 means that the disk is full or another
      #    coordinator holds the directory. Status 6 means that the store is damaged.
      # 2. If the process runs but `/healthz` returns 503, its event loop hangs. Save a stack trace with gdb before you
      #    restart it.
      # 3. Restart the coordinator on the same directory.
      #
      # If the store is missing, reattach the volume or [restore a backup](docs/operations.md#back-up-and-restore). If
      # the coordinator reports an older copy, put back the original `store.sqlite` with its `-wal` file, or restore the
      # newest copy, which may be that same file. If the store is damaged, `warpsmith backup --directory DIRECTORY`
      # locates the damage; then restore the last good backup.
      - alert: WarpsmithCoordinatorDown
        expr: absent(warpsmith_store_up)  # every coordinator tells it, unless it hangs
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The coordinator is down.
          description: Workers finish their jobs and buffer the results. No jobs are assigned, and commands fail.

      # Backups, archived episodes or checkpoints do not reach [object storage](docs/deploy.md#object-storage). Work
      # goes on, but a lost disk now loses more, and the store grows because retention keeps unsent episodes.
      #
      # `warpsmith status` names the program and the storage's error. Check the credentials, the bucket's policy and the
      # network policies. Uploads resume by themselves, but a program reads a new access key only when it starts.
      - alert: WarpsmithUploadsFail
        expr: warpsmith_safeguard_failing{safeguard="uploads"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Uploads to object storage are failing.

      # Two intervals of `backup_every_s` have passed without a backup. Take one
      # [by hand](docs/operations.md#back-up-and-restore). Then check whether [uploads fail](#warpsmithuploadsfail), and
      # whether a backup takes longer than its interval.
      - alert: WarpsmithBackupOld
        expr: warpsmith_safeguard_failing{safeguard="backup_age"} > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The newest backup is older than two backup intervals.

      # Fewer [standby coordinators](docs/deploy.md#postgresql-and-a-standby) than expected are connected to the database,
      # so the leader's failure could stop the cluster. Read the standby's log, and start it again. If you removed it on
      # purpose, restart the leader with a lower `standbys`.
      - alert: WarpsmithStandbyMissing
        expr: warpsmith_safeguard_failing{safeguard="standby"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A standby coordinator is missing.

      # Jobs exist, but no evaluation has been accepted for half an hour. `warpsmith status` lists why each job waits.
      #
      # - If `warpsmith_workers` shows no live worker, find out [why they exited](#warpsmithworkerslost) and start new
      #   ones.
      # - If `warpsmith_jobs` shows leased jobs, the workers are stuck. Run `warpsmith doctor` on their hosts, then
      #   drain and restart them.
      # - Check whether the store or Redis is down.
      - alert: WarpsmithNoResults
        # Jobs that alive workers do not take wait for people: for a quota, a pause, another kind of device.
        expr: >-
          (sum(rate(warpsmith_evaluations_total[15m])) or vector(0)) == 0
          and (sum(warpsmith_jobs{state="leased"}) > 0
          or (sum(warpsmith_jobs) > 0 and sum(warpsmith_workers{state="alive"}) == 0))
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: Jobs are pending, but no result has arrived for 30 minutes.

      # Workers were silent for `dead_ms` without draining, and their jobs were requeued. `worker_dead` in the
      # coordinator's log names them.
      #
      # - If a worker's log ends without an error, it was killed. Check `kubectl describe pod` or `dmesg`. After an OOM
      #   kill, lower `capacity` or `compilers`, or add memory.
      # - If all workers vanished together, check the network or the node.
      # - If one job keeps killing workers, the coordinator abandons it after 5 attempts.
      #
      # Drain a worker before planned maintenance to avoid this alert.
      - alert: WarpsmithWorkersLost
        expr: increase(warpsmith_workers_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | printf "%.0f" }} workers timed out within 15 minutes.'
          description: Their jobs resume on other workers from the last acknowledged step.

      # More than 5 % of assignments expire because their worker died or reported no progress for `lease_ms`. Read
      # `attempt_failed` in the coordinator's log, or `warpsmith status --job JOB`.
      #
      # - If one worker is affected, cordon it and run `warpsmith doctor` on its host. Its `log/` directory names any
      #   hung child.
      # - If all workers are affected and log `registered` repeatedly, their connections to the coordinator are
      #   dropping.
      #
      # Slow language models do not cause this alert, because workers renew the lease for up to an hour while they wait
      # for a reply.
      - alert: WarpsmithLeasesExpire
        expr: >-
          sum(rate(warpsmith_attempts_failed_total{reason="worker_lost"}[15m]))
          / sum(rate(warpsmith_job_transitions_total{to="leased"}[15m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of all assignments end with an expired lease.'

      # More than 5 % of evaluations end as `infrastructure`. They are masked, so rewards stay correct but device time
      # is wasted.
      #
      # 1. Group `warpsmith_worker_evaluations_total{outcome="infrastructure"}` by pod to find the worker.
      # 2. Find the [infrastructure kind](docs/evaluation.md#outcomes-and-errors) with `warpsmith status --job JOB` or
      #    `warpsmith explain`.
      # 3. Look for `compiler_unsound`, `oracle_lost` or `device_quarantined` in the worker's log, and run
      #    `warpsmith doctor`.
      # 4. Cordon the device if necessary, and resubmit with `warpsmith retry JOB`.
      - alert: WarpsmithInfrastructureFailures
        expr: >-
          sum(rate(warpsmith_evaluations_total{outcome="infrastructure"}[15m]))
          / sum(rate(warpsmith_evaluations_total[15m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of all evaluations end in an infrastructure failure.'

      # An operator cordoned a device, or it failed repeatedly. `warpsmith status` shows the reason. Check
      # `warpsmith_clockd_gpu_ecc_errors_total`, Xid messages in `dmesg`, and the worker's `log/oracle-*.log`.
      #
      # After an uncorrectable memory error or a fatal Xid,
      # [reset or replace the GPU](docs/operations.md#replace-a-gpu-node). If the device is healthy, run
      # `warpsmith uncordon WORKER:DEVICE`.
      - alert: WarpsmithDevicesCordoned
        expr: sum by (device) (warpsmith_devices{state="cordoned"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} devices of kind {{ $labels.device }} are cordoned.'

      # The driver has reported a hardware Xid, an uncorrectable ECC error or a pending row remap. The GPU is cordoned, and its
      # affected evaluations are repeated elsewhere. `warpsmith status` gives the cause. Drain the node and reset or replace the
      # GPU, and then run `warpsmith uncordon`.
      - alert: WarpsmithGpuFaulty
        expr: warpsmith_gpu_faulty > 0
        labels: {severity: critical}
        annotations:
          summary: 'The GPU {{ $labels.gpu }} of node {{ $labels.node }} is faulty.'

      # A worker runs without some of its GPUs, or exits because it can use none. `no_device` in its log gives the
      # [reason and the remedy](docs/deploy.md#gpu-requirements). Restart the worker after the repair.
      - alert: WarpsmithGpusUnusable
        expr: warpsmith_worker_unusable_gpus > 0 or up{container="worker"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The worker {{ $labels.instance }} cannot use all of its GPUs, or does not start.'

      # [Locked clocks](docs/deploy.md#clock-locking) did not hold, so measurements were repeated. `clock_observed` in
      # the worker's log gives the actual clock.
      #
      # - If `warpsmith_clockd_gpu_temperature_celsius` or `warpsmith_clockd_gpu_power_watts` indicates throttling,
      #   lower the workers' `clock_mhz`.
      # - If another program sets clocks, such as `nvidia-smi -lgc` or DCGM, stop either it or clockd.
      - alert: WarpsmithClockViolations
        expr: sum(increase(warpsmith_worker_clock_violations_total[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: GPUs deviate from their locked clock, so measurements are repeated.

      # A worker has waited minutes for acknowledgements. It stops starting new work at 4,096 unacknowledged results. Do
      # not delete its pod, because those results would have to be recomputed.
      #
      # - Check whether the store is down or slow. The coordinator acknowledges only durable results.
      # - If `warpsmith_worker_registered` is 0, check the network and the worker's key.
      # - Look for `message_refused` or `worker_disbelieved` in the coordinator's log.
      - alert: WarpsmithResultsUnacknowledged
        expr: max(warpsmith_worker_unacknowledged_seconds) > 120
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: 'A worker has results, and the coordinator has acknowledged none for {{ $value | humanizeDuration }}.'

      # Training runs stall once they reach their staleness bound. Read the end of the learner's log. Exit status 2
      # means that the coordinator refused it, and `learner_refused` gives the reason. Status 5 means that another
      # learner holds the directory.
      #
      # Restart the learner on the same directory. If the checkpoints are gone, `warpsmith restart RUN` trains from
      # scratch.
      - alert: WarpsmithLearnerDown
        expr: warpsmith_learner_up == 0 and on () count(warpsmith_run_weights_step) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Training runs are active, but no learner is registered.

      # A setting, or too few evaluators, keeps a run's model servers and its trainer idle. This is not a failure.
      # The label `cause` names the bottleneck, and the label `advice` says what lifts it. `warpsmith status RUN` shows
      # both. A role that is at least 85 % busy is the bottleneck. Otherwise it is the cause that idled the servers most.
      #
      # | Cause | Meaning |
      # |---|---|
      # | `model_servers` | The servers' sequence slots are in use. This is the healthy case, and raises no alert. |
      # | `trainer` | Finished batches wait for the trainer. See [WarpsmithTrainerBehind](#warpsmithtrainerbehind). |
      # | `evaluators` | Episodes queue for devices or for compilers. |
      # | `staleness` | The staleness limit keeps new episodes from starting. |
      # | `batch_size` | The adaptive limit does so at its maximum, because the batch is small for the cluster. |
      # | `worker_capacity` | The workers' `capacity` admits fewer episodes than the servers hold. |
      # | `model_concurrency` | The model's `concurrency` admits fewer requests than the servers hold. |
      # | `validation` | The learner waits for validation rounds. |
      # | `scheduling` | A pause, a quota, other work or a missing service holds the run back. It raises no alert. |
      # | `unknown` | The whole budget is admitted, so the cluster drains. It raises no alert. |
      #
      # A server that is paused for a weight update counts as busy while it holds requests.
      - alert: WarpsmithLearnerStarved
        expr: >-
          warpsmith_run_bottleneck{cause!~"model_servers|trainer|scheduling|unknown"}
          and on (run) warpsmith_run_busy_ratio{role="model_servers"} < 0.7
        for: 30m
        labels: {severity: info}
        annotations:
          summary: 'Run {{ $labels.run }} leaves its GPUs idle ({{ $labels.cause }}): {{ $labels.advice }}.'

      # A training run has changed for the worse. `warpsmith status RUN` gives the figures, and
      # `warpsmith status RUN --step STEP` shows them by suite and by turn. The run keeps training until you pause it.
      #
      # | `kind` | What to do |
      # |---|---|
      # | `rising_cheats` | Read `warpsmith samples RUN --cheats --conversations`. The reward must rank a cheat below an honest failure. |
      # | `rising_truncation` | Read `warpsmith samples RUN --cut-off --conversations`. Check the reward's length term, or raise `policy.max_tokens`. |
      # | `correctness_collapse` | Compare the outcomes before and after that step. Check the reward, or lower `algorithm.learning_rate`. |
      # | `entropy_collapse` | Lower `algorithm.learning_rate`, or raise `algorithm.entropy` or `algorithm.kl`. |
      - alert: WarpsmithRunDegrades
        expr: warpsmith_run_alarm_since_step > 0
        labels: {severity: warning}
        annotations:
          summary: 'Run {{ $labels.run }} has had {{ $labels.kind }} since step {{ $value | printf "%.0f" }}.'

      # A run's model servers are idle, because finished batches wait for the trainer. This is not a failure.
      # Add training GPUs, or move some from the model servers to the trainer.
      - alert: WarpsmithTrainerBehind
        expr: >-
          warpsmith_run_bottleneck{cause="trainer"}
          and on (run) warpsmith_run_busy_ratio{role="model_servers"} < 0.7
        for: 30m
        labels: {severity: info}
        annotations:
          summary: 'The model servers of run {{ $labels.run }} wait for its trainer: {{ $labels.advice }}.'

      # The learner is discarding episodes whose weights are too old.
      #
      # - If `warpsmith_run_weights_step` shows that workers lag, see [WarpsmithWeightsOld](#warpsmithweightsold).
      # - A single burst after `learner_took_over` is expected.
      # - If the coordinator logs `group_not_awaited`, episodes lost their worker and found no other in time.
      # - `warpsmith status RUN` counts the discarded episodes by task and reply length.
      - alert: WarpsmithTrajectoriesStale
        expr: >-
          sum(rate(warpsmith_trajectories_total{fate="stale"}[30m]))
          / sum(rate(warpsmith_trajectories_total{fate!="accepted"}[30m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of all episodes are dropped as stale.'

      # Episodes accepted an hour ago are not in any checkpoint. Check the learner, its disk and Redis;
      # `warpsmith status` gives the reason. A paused run, or one with few workers, can also take this long to fill
      # `checkpoint_steps` batches. Retransmission is automatic.
      - alert: WarpsmithTrajectoriesWait
        expr: warpsmith_trajectories_unconsumed_oldest_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'An episode has waited for the learner for {{ $value | humanizeDuration }}.'

      # A worker's weights lag several steps behind the learner, so its episodes will be stale.
      #
      # - After `weights_pull_failed`, check that workers can reach the learner's `weights_address`.
      # - After `weights_not_loaded` or `weights_refused`, read the cause in the worker's log.
      # - If `warpsmith_worker_weights_pull_seconds` is high, check the network and the learner's `weights_mb_s` limit.
      # - If only one worker lags, drain and restart it.
      - alert: WarpsmithWeightsOld
        expr: >-
          max by (run) (warpsmith_run_weights_step{role="learner"})
          - min by (run) (warpsmith_run_weights_step{role="workers"}) > 4
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A worker uses weights of run {{ $labels.run }} that are {{ $value }} steps old.'

      # The learner has failed to open or save a run for 15 minutes. It retries every 5 s, and no data is lost.
      # `warpsmith status` gives the reason, with the end of the training engine's log.
      #
      # - If the reason names a host, its ranks died or cannot be reached. On Kubernetes, check that every trainer pod
      #   is running.
      # - If the model cannot be loaded, check `base`, the hub's token and the free space of the model cache.
      # - If a checkpoint cannot be saved, [grow the learner's volume](docs/deploy.md#growing-a-volume).
      - alert: WarpsmithTrainingStuck
        expr: sum(rate(warpsmith_learner_run_seconds_total{state="stuck"}[5m])) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: The learner cannot start its training engine or save a checkpoint.

      # Workers have handed jobs back for 20 minutes. Usually a run is [held](docs/training-at-scale.md#weight-updates),
      # because no server can load its weights. No budget is spent. `warpsmith status` shows the server's message, and
      # the puller logs `weights_refused`. Check that the pullers run and reach the learner, that they have disk space,
      # and that the server accepts the run's `tuning` and `lora_rank`.
      - alert: WarpsmithRunHeld
        # Workers hand a held run's episodes back every few seconds. A drain does so only briefly.
        expr: sum(rate(warpsmith_job_transitions_total{reason="handed_back"}[2m])) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: Workers keep handing episodes back, usually because no model server has the run's weights.

      # A [replica](docs/models.md#replicas) has hung, failed or been far slower than the others for five minutes. They
      # take its episodes. `warpsmith status RUN` gives the reason. Check that server and its GPUs. The workers use it again
      # once it answers in time.
      - alert: WarpsmithReplicaSick
        expr: warpsmith_run_sick_replica > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Run {{ $labels.run }} does without replica {{ $labels.replica }} of its model.

      # A model server of the [Helm chart](docs/deploy.md#training-on-kubernetes) has not answered for 15 minutes. The other
      # replicas take its episodes, and the run is held if none is left. Read `kubectl logs POD -c warpsmith-server`,
      # with `--previous` after a restart. A first download of a large model can take this long. After the server
      # starts, its puller loads the newest weights again.
      - alert: WarpsmithModelServerDown
        expr: up{container="warpsmith-server"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The model server {{ $labels.pod }} does not answer.'

      # The [sampler gap](docs/training.md#sampler-gap) has exceeded 0.1 nats per token for half an hour, so the updates
      # are far off-policy. Lower `staleness` or `learning_rate`. If the gap stays, check that the servers and the
      # trainer use the same revision of `base` and the same `dtype`, and that the servers do not quantize it.
      - alert: WarpsmithSamplerGap
        expr: warpsmith_learner_sampler_gap > 0.1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'In run {{ $labels.run }}, the log-probabilities of the server and the trainer differ by {{ $value | humanize }} nats per token.'

      # Redis is unreachable, full or refusing writes; `redis_failed` in the coordinator's log gives the cause.
      # Evaluation jobs continue, but training runs start no new groups. Restart Redis. It may come back empty, because
      # the coordinator republishes from the store. For `MISCONF`, see
      # [WarpsmithRedisNotSaving](#warpsmithredisnotsaving).
      - alert: WarpsmithRedisDown
        expr: warpsmith_redis_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Redis is down, full or rejects writes. Training runs start no new episodes.

      # Redis is above 80 % of `maxmemory`. Training runs wait when it is full.
      #
      # - If `warpsmith_trajectories_unconsumed` grows, the learner is behind. Pause the run until it catches up.
      # - If the coordinator logs `redis_stays_full` while the learner waits, one batch does not fit. Raise `maxmemory`
      #   with `CONFIG SET` and in the configuration file. Never enable eviction.
      # - Check for keys outside `warpsmith:*` with `redis-cli --bigkeys`.
      - alert: WarpsmithRedisMemory
        expr: warpsmith_redis_memory_bytes / (warpsmith_redis_memory_limit_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Redis has used {{ $value | humanizePercentage }} of its memory.'

      # Redis failed to write to its disk and may start refusing writes. Free disk space, or disable persistence with
      # `CONFIG SET save ''` and `CONFIG SET appendonly no`. Warpsmith does not need Redis persistence.
      - alert: WarpsmithRedisNotSaving
        expr: warpsmith_redis_saves == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Redis cannot write to its disk.
          description: No data is lost if Redis exits, because the coordinator republishes it, but Redis may reject writes.

      # The coordinator cannot write `store.sqlite`, so it assigns and acknowledges nothing. No data is lost.
      # `store_failed` in its log shows whether the disk is full or read-only, or the file was moved. Free space
      # (`warpsmith_store_free_bytes`) or put the file back, and the coordinator resumes without a restart.
      - alert: WarpsmithStoreDown
        expr: warpsmith_store_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The coordinator cannot write its store, and accepts no new work.

      # Slow commits are delaying assignments and acknowledgements. Look for other writers on the disk with
      # `iostat -x 5`. Network disks with syncs of tens of milliseconds are sufficient. Otherwise, move the store to a
      # dedicated local SSD with `warpsmith backup` and `warpsmith restore`.
      - alert: WarpsmithStoreSlow
        expr: histogram_quantile(0.9, sum by (le) (rate(warpsmith_store_commit_seconds_bucket[10m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p90 commit latency of the store is {{ $value | humanizeDuration }}.'

      # The coordinator's disk has less than 2 GB free or will fill within a day. If `warpsmith_store_bytes` is growing,
      # delete finished runs, configure [retention](docs/operations.md#retention), or
      # [grow the volume](docs/deploy.md#growing-a-volume). Leaderboard entries survive deletion.
      - alert: WarpsmithStoreDiskFills
        expr: >-
          warpsmith_store_free_bytes < 2e9
          or (warpsmith_store_free_bytes and predict_linear(warpsmith_store_free_bytes[6h], 86400) < 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of the coordinator has {{ $value | humanize1024 }}B left, and will be full within a day.'

      # An invariant is broken: a job is in no state, or a trajectory was consumed twice. If the coordinator logs
      # `consumed_twice`, two learners may be using copies of one directory; stop one of them. Otherwise this is a bug.
      # Report it with the log and a copy from `warpsmith backup FILE`. Runs can continue.
      - alert: WarpsmithMiscounted
        expr: warpsmith_conservation_error != 0
        labels: {severity: critical}
        annotations:
          summary: Job counts do not add up, or trajectories were consumed twice. That is a bug, or two learners have copies of one folder.
