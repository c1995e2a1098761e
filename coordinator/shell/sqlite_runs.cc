#include "coordinator/shell/sqlite_runs.h"

#include "common/model/outcomes/outcome.h"
#include "common/model/runs/claim.h"
#include "common/model/runs/validation.h"
#include "common/wire/from_json.h"
#include "coordinator/core/ledger.h"
#include "coordinator/core/validation_samples.h"
#include "coordinator/shell/sqlite_payloads.h"
#include "coordinator/shell/sqlite_task_packs.h"
#include "coordinator/shell/sqlite_validations.h"

namespace warpsmith {
namespace {

Status ReadLedger(Database& db, RunSnapshot& run) {
  return db.Each(
      "SELECT grp, oldest_incarnation, oldest_step, rewarded, consumed, fate, "
      "trained_at_incarnation, trained_at_step, publish_seq FROM trajectories "
      "WHERE run = ? AND publish_seq IS NOT NULL ORDER BY publish_seq",
      [&](const Row& row) -> Status {
        if (row.Id(8) != run.ledger.size())
          return Fail(ErrorCode::kCorrupt, "the stream of run " +
                                               std::to_string(run.added.run.value()) +
                                               " has a gap: restore the store from a backup");
        LedgerEntry entry;
        entry.group = GroupId(row.Id(0));
        entry.oldest = {row.Id(1), row.Id(2)};
        entry.rewarded = row.Int(3) != 0;
        entry.consumed = row.Int(4) != 0;
        if (!row.Null(5)) entry.fate = static_cast<Fate>(row.Int(5));
        if (entry.consumed) entry.by = {row.Id(6), row.Id(7)};
        run.ledger.push_back(entry);
        return {};
      },
      run.added.run.value());
}

// `jobs`: gets its episodes that have ended.
Status ReadCounters(Database& db, RunSnapshot& run, JobCounts& jobs) {
  const uint64_t id = run.added.run.value();
  RunCounters& counters = run.counters;
  RETURN_IF_ERROR(db.Each(
      "SELECT count(*), count(*) FILTER (WHERE outcome = ?), count(*) FILTER (WHERE outcome = ?) "
      "FROM evaluations WHERE run = ?",
      [&](const Row& row) {
        counters.finished_evaluations = row.Int(0);
        counters.correct_evaluations = row.Int(1);
        counters.infrastructure_evaluations = row.Int(2);
      },
      OutcomeName(Correct{}), OutcomeName(Infrastructure{}), id));
  RETURN_IF_ERROR(db.Each(
      "SELECT speedup, task FROM evaluations WHERE run = ? AND outcome = 'correct' AND speedup > 0 "
      "ORDER BY speedup DESC, ord LIMIT 1",
      [&](const Row& row) {
        counters.best_speedup = row.Real(0);
        counters.best_task = TaskId(row.Text(1));
      },
      id));
  ASSIGN_OR_RETURN(const auto trajectories,
                   db.Find("SELECT count(*) FROM trajectories WHERE run = ? AND grp < ?", id,
                           kFirstValidationGroup));
  counters.trajectories = trajectories.value_or(0);
  return db.Each(
      "SELECT sum(masked_evaluations) FILTER (WHERE grp < ?), count(*) FILTER (WHERE state = 2), "
      "count(*) FILTER (WHERE state = 3) FROM jobs WHERE run = ?",
      [&](const Row& row) {
        counters.masked_evaluations = row.Int(0);
        jobs.finished += row.Int(1);
        jobs.cancelled += row.Int(2);
      },
      kFirstValidationGroup, id);
}

Status ReadLine(Database& db, RunSnapshot& run) {
  const uint64_t id = run.added.run.value();
  RETURN_IF_ERROR(db.Each(
      "SELECT incarnation, from_incarnation, from_step FROM forks WHERE run = ? "
      "ORDER BY incarnation",
      [&](const Row& row) {
        run.forks.push_back({run.added.run, {row.Id(1), row.Id(2)}, row.Id(0)});
      },
      id));
  return db.Each(
      "SELECT incarnation, step FROM checkpoints WHERE run = ? ORDER BY incarnation, step",
      [&](const Row& row) {
        run.checkpoints.push_back({row.Id(0), row.Id(1)});
      },
      id);
}

Status ReadTrends(Database& db, RunSnapshot& run) {
  const RunSpec& spec = run.added.spec;
  if (spec.task_order != TaskOrder::kLearningProgress) return {};
  return db.Each(
      "SELECT task, reward FROM evaluations INDEXED BY evaluations_in_order "
      "WHERE run = ? AND outcome != ? ORDER BY ord",
      [&](const Row& row) { run.trends[TaskId(row.Text(0))].Add(row.Real(1), spec.algorithm); },
      run.added.run.value(), OutcomeName(Infrastructure{}));
}

Status ReadLiveRun(Database& db, RunSnapshot& run, JobCounts& jobs) {
  ASSIGN_OR_RETURN(run.added.spec, ReadSpec(db, run.added.run));
  ASSIGN_OR_RETURN(run.added.packs, ReadTaskPacks(db, run.added.spec));
  RETURN_IF_ERROR(ReadTrends(db, run));
  RETURN_IF_ERROR(ReadLedger(db, run));
  RETURN_IF_ERROR(ReadCounters(db, run, jobs));
  return ReadLine(db, run);
}

Status WriteSummary(Database& db, RunId id) {
  // Nothing goes on from its spec: one that a disk has damaged must not stop every later start.
  Result<RunSpec> read = ReadSpec(db, id);
  RETURN_IF_ERROR(UnlessBroken(read.map([](const RunSpec&) {})));
  RunSpec spec = std::move(read).value_or(RunSpec{.name = "damaged"});
  spec.suites.clear();
  spec.task_packs.clear();
  spec.demonstrations.clear();
  const std::string payload = Encode(spec);
  RunSnapshot run{.added = {.run = id}};
  JobCounts jobs;
  RETURN_IF_ERROR(ReadCounters(db, run, jobs));
  RETURN_IF_ERROR(ReadLine(db, run));
  const RunCounters& counters = run.counters;
  const PolicyVersion newest = LineOf(run).newest();
  RETURN_IF_ERROR(db.Run("DELETE FROM summaries WHERE run = ?", id.value()));
  return db.Run(
      "INSERT INTO summaries SELECT ?1, ?, ?, ?, ?, ?, ?, ?, ?, ?, "
      "count(*) FILTER (WHERE consumed = 1), count(*) FILTER (WHERE fate = ?), "
      "count(*) FILTER (WHERE fate = ?), ?, ?, ?, ? FROM trajectories "
      "WHERE run = ?1 AND publish_seq IS NOT NULL",
      id.value(), PayloadChecksum(payload), Blob{payload}, counters.finished_evaluations,
      counters.correct_evaluations, counters.infrastructure_evaluations,
      counters.masked_evaluations, counters.trajectories, counters.best_speedup,
      counters.best_task.value(), static_cast<int>(Fate::kTrained), static_cast<int>(Fate::kStale),
      newest.incarnation, newest.step, jobs.finished, jobs.cancelled);
}

// kCorrupt also where there is none.
Status ReadSummary(Database& db, RunSnapshot& run, JobCounts& jobs) {
  Status found = Fail(ErrorCode::kCorrupt, "a run that has ended has no summary");
  RETURN_IF_ERROR(db.Each(
      "SELECT payload, checksum, run, evaluations, correct, infrastructure, masked, trajectories, "
      "best_speedup, best_task, consumed, trained, stale, incarnation, step, finished, cancelled "
      "FROM summaries WHERE run = ?",
      [&](const Row& row) -> Status {
        ASSIGN_OR_RETURN(run.added.spec, ReadPayload<RunSpec>(row, "the summary"));
        run.counters = {row.Int(3), row.Int(4),  row.Int(5),         row.Int(6),
                        row.Int(7), row.Real(8), TaskId(row.Text(9))};
        run.training = {row.Int(10), row.Int(11), row.Int(12), {row.Id(13), row.Id(14)}};
        jobs.finished += row.Int(15);
        jobs.cancelled += row.Int(16);
        return found = Status();
      },
      run.added.run.value()));
  return found;
}

Status ReadEndedRun(Database& db, RunSnapshot& run, JobCounts& jobs) {
  const Status read = ReadSummary(db, run, jobs);
  if (read || read.error().code != ErrorCode::kCorrupt) return read;
  RETURN_IF_ERROR(WriteSummary(db, run.added.run));
  return ReadSummary(db, run, jobs);
}

}  // namespace

Status SumUpRun(Database& db, RunId run) {
  RunSnapshot known{.added = {.run = run}};
  JobCounts jobs;
  return ReadEndedRun(db, known, jobs);
}

Result<RunSpec> ReadSpec(Database& db, RunId run) {
  RunSpec spec;
  RETURN_IF_ERROR(db.Each(
      "SELECT payload, checksum, run FROM specs WHERE run = ?",
      [&](const Row& row) -> Status {
        ASSIGN_OR_RETURN(spec, ReadPayload<RunSpec>(row, "the spec"));
        return {};
      },
      run.value()));
  return spec;
}

Result<std::string> ReadRunTenant(Database& db, RunId run) {
  ASSIGN_OR_RETURN(auto tenant, db.Find<std::string>(
                                    "SELECT tenant FROM deleted_runs WHERE run = ?", run.value()));
  RETURN_IF_ERROR(UnlessBroken(ReadSpec(db, run).map([&](const RunSpec& spec) {
    if (spec != RunSpec()) tenant = TenantOf(spec.claim);
  })));
  return tenant.value_or("");
}

Status ReadRuns(Database& db, Snapshot& snapshot) {
  RETURN_IF_ERROR(db.Each(
      "SELECT run, key, started_at_ms, state, device, admitted_evaluations, next_group, "
      "ended_at_ms, problem, priority, paused, tokens, cost, calls, cut_off_replies, supervised, "
      "owner FROM runs ORDER BY run",
      [&](const Row& row) {
        RunSnapshot run;
        const RunId id(row.Id(0));
        run.added = {id, row.Text(1), {}, row.Int(2), {}, row.Text(16)};
        run.changed = {id,
                       static_cast<RunState>(row.Int(3)),
                       row.Text(4),
                       row.Int(5),
                       row.Id(6),
                       row.Int(7),
                       row.Text(8),
                       static_cast<Priority>(row.Int(9)),
                       row.Int(10) != 0,
                       {row.Int(11), row.Real(12), row.Int(13)},
                       row.Int(14)};
        run.changed.paused_by_operator = row.Int(10) == kPausedByOperator;
        // These counts are only shown, so a run opens without them if they are damaged.
        Json progress = ParseJson(row.Text(15));
        if (progress.contains("discards")) {
          (void)FromJson(progress["discards"], run.changed.discards);
          progress.erase("discards");
        }
        if (progress.contains("steps_without_gradient"))
          (void)FromJson(progress["steps_without_gradient"], run.changed.steps_without_gradient);
        if (RunThroughput throughput;
            progress.contains("throughput") && FromJson(progress["throughput"], throughput))
          run.changed.throughput = std::move(throughput);
        if (ConfirmedBest best; progress.contains("confirmed_task") &&
                                FromJson(progress["confirmed_task"], best.task) &&
                                FromJson(progress["confirmed_speedup"], best.speedup))
          run.changed.confirmed_best = std::move(best);
        if (progress.contains("shortened_prompts"))
          (void)FromJson(progress["shortened_prompts"], run.changed.shortened_prompts);
        if (progress.contains("skipped_samples"))
          (void)FromJson(progress["skipped_samples"], run.changed.skipped_samples);
        if (progress.contains("set_aside"))
          (void)FromJson(progress["set_aside"], run.changed.set_aside);
        if (progress.contains("cheats")) (void)FromJson(progress["cheats"], run.changed.cheats);
        if (RunMonitorState monitor;
            progress.contains("monitor") && FromJson(progress["monitor"], monitor))
          run.changed.monitor = std::move(monitor);
        if (PolicyVersion version; progress.contains("admitted_version") &&
                                   FromJson(progress["admitted_version"], version))
          run.changed.admitted_version = version;
        (void)FromJson(progress, run.changed.supervised);
        snapshot.runs.push_back(std::move(run));
      }));
  for (RunSnapshot& run : snapshot.runs) {
    RETURN_IF_ERROR(run.changed.live() ? ReadLiveRun(db, run, snapshot.counts)
                                       : ReadEndedRun(db, run, snapshot.counts));
    if (!run.added.spec.validation) continue;
    ASSIGN_OR_RETURN(run.validations, ReadValidations(db, run.added.run));
    if (!run.changed.live()) continue;
    for (const ValidationRound& round : run.validations) {
      if (round.state != ValidationState::kRunning) continue;
      ASSIGN_OR_RETURN(auto samples, ReadValidationSamples(db, {run.added.run, round.number}));
      for (StoredSample& one : samples) run.validation_samples.push_back(std::move(one.sample));
    }
  }
  return {};
}

}  // namespace warpsmith
