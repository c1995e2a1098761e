// The tables of the store, with their version.
#pragma once

#include <initializer_list>
#include <iterator>

namespace warpsmith {

// Raised with every change of a table. A file of an earlier format is brought to this one when it
// is opened (kMigrations), one of a later format is refused; neither is ever misread.
constexpr int kSchemaVersion = 17;

// Ids and places are 64-bit integers; states and fates are the numbers of their enums; payload
// and evaluation are wire-encoded records. `ord` is the order of acceptance.
constexpr const char* kSchema = R"sql(
CREATE TABLE meta (key TEXT PRIMARY KEY, value) WITHOUT ROWID;

CREATE TABLE runs (
  run INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, name TEXT NOT NULL,
  started_at_ms INTEGER NOT NULL, state INTEGER NOT NULL, device TEXT NOT NULL,
  admitted_evaluations INTEGER NOT NULL, next_group INTEGER NOT NULL, ended_at_ms INTEGER NOT NULL,
  problem TEXT NOT NULL, priority INTEGER NOT NULL DEFAULT 0, paused INTEGER NOT NULL DEFAULT 0,
  tokens INTEGER NOT NULL DEFAULT 0, cost REAL NOT NULL DEFAULT 0,
  calls INTEGER NOT NULL DEFAULT 0, cut_off_replies INTEGER NOT NULL DEFAULT 0,
  supervised TEXT NOT NULL DEFAULT '');

-- An episode's job has run, grp, episode, task, turns and what is known of its steps so far; a list
-- of candidates has key, device, and its body among the records; a run's finalist is a list without
-- a key, and has a task since format 11. (Release 0.1 had a job a group.)
CREATE TABLE jobs (
  job INTEGER PRIMARY KEY, run INTEGER, grp INTEGER, episode INTEGER, task TEXT, turns INTEGER,
  steps INTEGER NOT NULL DEFAULT 0, generations INTEGER NOT NULL DEFAULT 0,
  evaluations INTEGER NOT NULL DEFAULT 0, rewarded INTEGER NOT NULL DEFAULT 0,
  oldest_incarnation INTEGER NOT NULL DEFAULT 0, oldest_step INTEGER NOT NULL DEFAULT 0,
  newest_incarnation INTEGER NOT NULL DEFAULT 0, newest_step INTEGER NOT NULL DEFAULT 0,
  key TEXT UNIQUE, device TEXT, model TEXT NOT NULL DEFAULT '', finalist_of INTEGER,
  deadline_ms INTEGER NOT NULL DEFAULT 0, list_task INTEGER,
  state INTEGER NOT NULL, attempt INTEGER NOT NULL, failures INTEGER NOT NULL,
  masked_evaluations INTEGER NOT NULL, problem TEXT NOT NULL, worker TEXT NOT NULL DEFAULT '');
CREATE INDEX jobs_unfinished ON jobs (job) WHERE state < 2;
CREATE INDEX jobs_of_finalists ON jobs (finalist_of) WHERE finalist_of IS NOT NULL;

-- Episodes that have ended: their steps are records of their job, but for those of release 0.1,
-- whose payload holds all. `trained_at_*`: the checkpoint that consumed it.
CREATE TABLE trajectories (
  ord INTEGER PRIMARY KEY, run INTEGER NOT NULL, grp INTEGER NOT NULL, episode INTEGER NOT NULL,
  job INTEGER NOT NULL, publish_seq INTEGER, oldest_incarnation INTEGER NOT NULL,
  oldest_step INTEGER NOT NULL, rewarded INTEGER NOT NULL,
  consumed INTEGER NOT NULL DEFAULT 0, fate INTEGER, trained_at_incarnation INTEGER,
  trained_at_step INTEGER, payload BLOB NOT NULL, checksum TEXT,
  UNIQUE (run, grp, episode));
CREATE UNIQUE INDEX trajectories_stream ON trajectories (run, publish_seq)
  WHERE publish_seq IS NOT NULL;

-- One row a judged candidate of a run, whose record is that of its job and place. Only runs of
-- release 0.1 have candidate and evaluation here, and no place. Results of lists are records alone.
CREATE TABLE evaluations (
  ord INTEGER PRIMARY KEY, run INTEGER, job INTEGER NOT NULL, place INTEGER, task TEXT NOT NULL,
  outcome TEXT NOT NULL, speedup REAL NOT NULL, reward REAL NOT NULL, step INTEGER NOT NULL,
  turn INTEGER NOT NULL, candidate TEXT NOT NULL, evaluation BLOB NOT NULL,
  reward_version INTEGER NOT NULL DEFAULT 1, speedup_compile REAL NOT NULL DEFAULT 0);
CREATE INDEX evaluations_of_run ON evaluations (run, task, outcome, speedup) WHERE run IS NOT NULL;
CREATE UNIQUE INDEX evaluations_of_job ON evaluations (job, place) WHERE place IS NOT NULL;

CREATE TABLE learners (
  incarnation INTEGER PRIMARY KEY, peer TEXT NOT NULL UNIQUE, took_over INTEGER NOT NULL);
CREATE TABLE forks (
  run INTEGER NOT NULL, incarnation INTEGER NOT NULL, from_incarnation INTEGER NOT NULL,
  from_step INTEGER NOT NULL, PRIMARY KEY (run, incarnation)) WITHOUT ROWID;
CREATE TABLE checkpoints (
  run INTEGER NOT NULL, incarnation INTEGER NOT NULL, step INTEGER NOT NULL, payload BLOB NOT NULL,
  checksum TEXT, PRIMARY KEY (run, incarnation, step)) WITHOUT ROWID;
)sql";

// Encoded records by their job and place (sqlite_blobs.h), and the long texts and lists in them,
// each kept once. Part of the schema; a string of its own, because a migration makes them too.
constexpr const char* kRecordTables = R"sql(
CREATE TABLE records (
  record INTEGER PRIMARY KEY, job INTEGER NOT NULL, place INTEGER NOT NULL, size INTEGER NOT NULL,
  payload BLOB NOT NULL, UNIQUE (job, place));
CREATE TABLE blobs (
  blob INTEGER PRIMARY KEY, digest TEXT NOT NULL UNIQUE, size INTEGER NOT NULL,
  bytes BLOB NOT NULL);
CREATE TABLE leaves (
  record INTEGER NOT NULL, at INTEGER NOT NULL, blob INTEGER NOT NULL,
  PRIMARY KEY (record, at)) WITHOUT ROWID;
CREATE INDEX leaves_of_blob ON leaves (blob);
CREATE TRIGGER leaf_gone AFTER DELETE ON leaves
  WHEN NOT EXISTS (SELECT 1 FROM leaves WHERE blob = old.blob) BEGIN
  DELETE FROM blobs WHERE blob = old.blob;
END;
CREATE UNIQUE INDEX jobs_of_episode ON jobs (run, grp, episode) WHERE run IS NOT NULL;
)sql";

// Bodies and results of lists become records; each episode that a live group lacks becomes a job.
constexpr const char* kToRecords = R"sql(
INSERT INTO records (job, place, size, payload)
  SELECT job, -1, length(body), body FROM jobs WHERE body IS NOT NULL;
INSERT INTO records (job, place, size, payload)
  SELECT job, place, length(evaluation), evaluation FROM evaluations WHERE place IS NOT NULL;
UPDATE evaluations SET evaluation = x'' WHERE place IS NOT NULL;
WITH RECURSIVE numbers (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM numbers WHERE i < 1023)
  INSERT INTO jobs (run, grp, episode, task, turns, state, attempt, failures, masked_evaluations,
                    problem)
  SELECT old.run, old.grp, i, old.task, old.turns, 0, 0, 0, 0, ''
  FROM jobs AS old JOIN numbers ON i < old.episodes
  WHERE old.state < 2 AND old.run IS NOT NULL AND NOT EXISTS (
    SELECT 1 FROM trajectories AS done
    WHERE done.run = old.run AND done.grp = old.grp AND done.episode = i)
  ORDER BY old.job, i;
UPDATE jobs SET state = 2 WHERE state < 2 AND run IS NOT NULL AND episode IS NULL;
ALTER TABLE jobs DROP COLUMN body;
ALTER TABLE jobs DROP COLUMN episodes;
)sql";

constexpr const char* kEpisodeColumns = R"sql(
ALTER TABLE evaluations DROP COLUMN publish_seq;
ALTER TABLE jobs ADD COLUMN episode INTEGER;
ALTER TABLE jobs ADD COLUMN steps INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN generations INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN evaluations INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN rewarded INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN oldest_incarnation INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN oldest_step INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN newest_incarnation INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN newest_step INTEGER NOT NULL DEFAULT 0;
)sql";

constexpr const char* kFinalistColumns = R"sql(
ALTER TABLE jobs ADD COLUMN model TEXT NOT NULL DEFAULT '';
ALTER TABLE jobs ADD COLUMN finalist_of INTEGER;
CREATE INDEX jobs_of_finalists ON jobs (finalist_of) WHERE finalist_of IS NOT NULL;
)sql";

// Quotas of tenants, as schema/operations.capnp has them. Part of the schema, and of a migration.
constexpr const char* kTenantTable = R"sql(
CREATE TABLE tenants (
  tenant TEXT PRIMARY KEY, weight INTEGER NOT NULL, minimum INTEGER NOT NULL, cap INTEGER NOT NULL,
  evaluations INTEGER NOT NULL) WITHOUT ROWID;
)sql";

// Tasks of lists (sqlite_lists.h). Likewise.
constexpr const char* kTaskTable = R"sql(
CREATE TABLE tasks (
  task INTEGER PRIMARY KEY, digest TEXT NOT NULL UNIQUE, payload BLOB NOT NULL);
CREATE INDEX jobs_of_task ON jobs (list_task) WHERE list_task IS NOT NULL;
)sql";

// How attempts failed, and what gets no new work. Likewise.
constexpr const char* kOperatorTables = R"sql(
CREATE TABLE failed_attempts (
  ord INTEGER PRIMARY KEY, job INTEGER NOT NULL, attempt INTEGER NOT NULL, worker TEXT NOT NULL,
  device TEXT NOT NULL, kind INTEGER NOT NULL, why TEXT NOT NULL, ended_at_ms INTEGER NOT NULL,
  candidate INTEGER NOT NULL);
CREATE INDEX failed_attempts_of_job ON failed_attempts (job);
CREATE TABLE cordons (
  what TEXT PRIMARY KEY, by_hand INTEGER NOT NULL, why TEXT NOT NULL, since_ms INTEGER NOT NULL)
  WITHOUT ROWID;
)sql";

// Kernels on the leaderboard (sqlite_leaderboard.h), whatever became of their runs and lists.
// `board` and `candidate` are digests. Likewise.
constexpr const char* kLeaderboardTable = R"sql(
CREATE TABLE kernels (
  kernel INTEGER PRIMARY KEY, task TEXT NOT NULL, board TEXT NOT NULL, candidate TEXT NOT NULL,
  speedup REAL NOT NULL, low REAL NOT NULL, high REAL NOT NULL);
CREATE INDEX kernels_of_board ON kernels (board);
)sql";

// A run's history in pages, in the order of acceptance: without it each page sorts all of the run.
// Likewise.
constexpr const char* kHistoryIndex = R"sql(
CREATE INDEX evaluations_in_order ON evaluations (run) WHERE run IS NOT NULL;
)sql";

// Specs are large, and stand apart from the row that changes with each group. Likewise.
constexpr const char* kSpecTable = R"sql(
CREATE TABLE specs (run INTEGER PRIMARY KEY, checksum TEXT, payload BLOB NOT NULL);
CREATE TRIGGER spec_gone AFTER DELETE ON runs BEGIN
  DELETE FROM specs WHERE run = old.run;
END;
)sql";

// All that a start reads of a run that has ended, beside its row (sqlite_runs.h). `payload` is its
// spec without the suites; `finished` and `cancelled` count its episodes. Likewise.
constexpr const char* kSummaryTable = R"sql(
CREATE TABLE summaries (
  run INTEGER PRIMARY KEY, checksum TEXT NOT NULL, payload BLOB NOT NULL,
  evaluations INTEGER NOT NULL, correct INTEGER NOT NULL, infrastructure INTEGER NOT NULL,
  masked INTEGER NOT NULL, trajectories INTEGER NOT NULL, best_speedup REAL NOT NULL,
  best_task TEXT NOT NULL, consumed INTEGER NOT NULL, trained INTEGER NOT NULL,
  stale INTEGER NOT NULL, incarnation INTEGER NOT NULL, step INTEGER NOT NULL,
  finished INTEGER NOT NULL, cancelled INTEGER NOT NULL);
CREATE TRIGGER summary_gone AFTER DELETE ON runs BEGIN
  DELETE FROM summaries WHERE run = old.run;
END;
)sql";

// The task packs of large runs (sqlite_task_packs.h). A pack is deleted with the last run that has
// it. Confirmation jobs are indexed by task, so that a run's best kernels can be read in pages.
// Likewise.
constexpr const char* kTaskPackTables = R"sql(
CREATE TABLE task_packs (
  pack INTEGER PRIMARY KEY, digest TEXT NOT NULL UNIQUE, size INTEGER NOT NULL,
  compressed BLOB NOT NULL);
CREATE TABLE packed_tasks (
  task TEXT NOT NULL, pack INTEGER NOT NULL, PRIMARY KEY (task, pack)) WITHOUT ROWID;
CREATE INDEX tasks_of_pack ON packed_tasks (pack);
CREATE TABLE run_packs (
  run INTEGER NOT NULL, pack INTEGER NOT NULL, PRIMARY KEY (run, pack)) WITHOUT ROWID;
CREATE INDEX runs_of_pack ON run_packs (pack);
CREATE TRIGGER run_packs_gone AFTER DELETE ON runs BEGIN
  DELETE FROM run_packs WHERE run = old.run;
END;
CREATE TRIGGER task_pack_gone AFTER DELETE ON run_packs
  WHEN NOT EXISTS (SELECT 1 FROM run_packs WHERE pack = old.pack) BEGIN
  DELETE FROM packed_tasks WHERE pack = old.pack;
  DELETE FROM task_packs WHERE pack = old.pack;
END;
DROP INDEX jobs_of_finalists;
CREATE INDEX jobs_of_finalists ON jobs (finalist_of, task) WHERE finalist_of IS NOT NULL;
)sql";

// The device models that evaluation jobs are pinned to (core/device_model_pins.h). Likewise.
constexpr const char* kModelPinTable = R"sql(
CREATE TABLE model_pins (scope TEXT PRIMARY KEY, model TEXT NOT NULL) WITHOUT ROWID;
)sql";

// The validation rounds of runs (sqlite_validations.h). Their episodes are ordinary jobs, but have
// no rows in `evaluations`. Likewise.
constexpr const char* kValidationTable = R"sql(
CREATE TABLE validations (
  run INTEGER NOT NULL, number INTEGER NOT NULL, incarnation INTEGER NOT NULL,
  step INTEGER NOT NULL, state INTEGER NOT NULL, tasks INTEGER NOT NULL, episodes INTEGER NOT NULL,
  finished_episodes INTEGER NOT NULL, evaluations INTEGER NOT NULL,
  masked_evaluations INTEGER NOT NULL, timed_evaluations INTEGER NOT NULL,
  mean_reward REAL NOT NULL, correct_rate REAL NOT NULL, fast_p REAL NOT NULL,
  fast_threshold REAL NOT NULL, speedup REAL NOT NULL, tokens INTEGER NOT NULL, cost REAL NOT NULL,
  calls INTEGER NOT NULL, best_round INTEGER NOT NULL, PRIMARY KEY (run, number)) WITHOUT ROWID;
CREATE TRIGGER validations_gone AFTER DELETE ON runs BEGIN
  DELETE FROM validations WHERE run = old.run;
END;
)sql";

// The estimates and samples of validation rounds. A round without estimates has NULL in the two
// columns below. `job` and `place` locate a sample's record. Likewise.
constexpr const char* kValidationSampleTables = R"sql(
ALTER TABLE validations ADD COLUMN compile_timed_evaluations INTEGER;
ALTER TABLE validations ADD COLUMN gain_tasks INTEGER;
CREATE TABLE validation_figures (
  run INTEGER NOT NULL, number INTEGER NOT NULL, name TEXT NOT NULL, at REAL, value REAL, low REAL,
  high REAL, PRIMARY KEY (run, number, name)) WITHOUT ROWID;
CREATE TRIGGER validation_figures_gone AFTER DELETE ON runs BEGIN
  DELETE FROM validation_figures WHERE run = old.run;
END;
CREATE TABLE validation_samples (
  run INTEGER NOT NULL, grp INTEGER NOT NULL, episode INTEGER NOT NULL, turn INTEGER NOT NULL,
  task TEXT NOT NULL, outcome TEXT NOT NULL, reward REAL NOT NULL, speedup REAL NOT NULL,
  speedup_compile REAL NOT NULL, candidate_us REAL NOT NULL, eager_us REAL NOT NULL,
  compile_us REAL NOT NULL, job INTEGER NOT NULL, place INTEGER NOT NULL,
  PRIMARY KEY (run, grp, episode, turn)) WITHOUT ROWID;
)sql";

// Owners, the tenants' GPU time, and the episodes that wait for object storage
// (sqlite_outgoing.h). An evaluation job from before this format has no tenant in its row.
// Likewise.
constexpr const char* kOwnerTables = R"sql(
ALTER TABLE runs ADD COLUMN owner TEXT NOT NULL DEFAULT '';
ALTER TABLE jobs ADD COLUMN tenant TEXT NOT NULL DEFAULT '';
CREATE TABLE gpu_time (tenant TEXT PRIMARY KEY, seconds REAL NOT NULL) WITHOUT ROWID;
CREATE TABLE outgoing (job INTEGER PRIMARY KEY);
)sql";

// `max_priority` is NULL without a limit. A deleted run stays in `deleted_runs` while its episodes
// do, because an archive names their tenant. Likewise.
constexpr const char* kTenantColumns = R"sql(
ALTER TABLE tenants ADD COLUMN max_priority INTEGER;
ALTER TABLE kernels ADD COLUMN tenant TEXT NOT NULL DEFAULT '';
CREATE TABLE deleted_runs (run INTEGER PRIMARY KEY, tenant TEXT NOT NULL);
)sql";

// Both are NULL in the rows of earlier formats.
constexpr const char* kTurnFlagColumns = R"sql(
ALTER TABLE evaluations ADD COLUMN cheated INTEGER;
ALTER TABLE evaluations ADD COLUMN cut_off INTEGER;
)sql";

// These statements make a new store.
constexpr std::initializer_list<const char*> kAllTables = {kSchema,
                                                           kRecordTables,
                                                           kTenantTable,
                                                           kTaskTable,
                                                           kOperatorTables,
                                                           kLeaderboardTable,
                                                           kHistoryIndex,
                                                           kSpecTable,
                                                           kSummaryTable,
                                                           kTaskPackTables,
                                                           kModelPinTable,
                                                           kValidationTable,
                                                           kValidationSampleTables,
                                                           kOwnerTables,
                                                           kTenantColumns,
                                                           kTurnFlagColumns};

constexpr const char* kClaimColumns = R"sql(
ALTER TABLE runs ADD COLUMN priority INTEGER NOT NULL DEFAULT 0;
ALTER TABLE runs ADD COLUMN paused INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN deadline_ms INTEGER NOT NULL DEFAULT 0;
ALTER TABLE jobs ADD COLUMN worker TEXT NOT NULL DEFAULT '';
ALTER TABLE jobs ADD COLUMN list_task INTEGER;
)sql";

constexpr const char* kSpendingColumns = R"sql(
ALTER TABLE runs ADD COLUMN tokens INTEGER NOT NULL DEFAULT 0;
ALTER TABLE runs ADD COLUMN cost REAL NOT NULL DEFAULT 0;
ALTER TABLE runs ADD COLUMN calls INTEGER NOT NULL DEFAULT 0;
)sql";

// Lists are in nothing that is asked of runs only.
constexpr const char* kWithoutLists = R"sql(
DELETE FROM evaluations WHERE run IS NULL;
DROP INDEX jobs_of_episode;
CREATE UNIQUE INDEX jobs_of_episode ON jobs (run, grp, episode) WHERE run IS NOT NULL;
)sql";

constexpr const char* kToChecksums = R"sql(
INSERT INTO specs (run, payload) SELECT run, spec FROM runs;
ALTER TABLE runs DROP COLUMN spec;
ALTER TABLE trajectories ADD COLUMN checksum TEXT;
ALTER TABLE checkpoints ADD COLUMN checksum TEXT;
)sql";

// Formats before 10 had them; sqlite_deletion.cc does their work.
constexpr const char* kWithoutTriggers = R"sql(
DROP TRIGGER IF EXISTS record_gone;
DROP TRIGGER IF EXISTS task_gone;
)sql";

// What brings a file from the format of its place, counted from 1, to the next one.
constexpr std::initializer_list<const char*> kMigrations[] = {
    // Every reward had the first formula.
    {"ALTER TABLE evaluations ADD COLUMN reward_version INTEGER NOT NULL DEFAULT 1"},
    {kEpisodeColumns, kRecordTables, kToRecords},
    {kFinalistColumns},
    {kClaimColumns, kTenantTable, kTaskTable, kOperatorTables},
    {kLeaderboardTable},
    {kSpendingColumns},
    {kHistoryIndex},
    {kWithoutLists},
    {kSpecTable, kToChecksums, kSummaryTable, kWithoutTriggers},
    {"ALTER TABLE runs ADD COLUMN cut_off_replies INTEGER NOT NULL DEFAULT 0", kTaskPackTables,
     kModelPinTable},
    {kValidationTable},
    {"ALTER TABLE evaluations ADD COLUMN speedup_compile REAL NOT NULL DEFAULT 0",
     "ALTER TABLE runs ADD COLUMN supervised TEXT NOT NULL DEFAULT ''", kValidationSampleTables},
    {kOwnerTables},
    {kTenantColumns},
    {kTurnFlagColumns},
    // Several validation rounds can be running, whose episodes format 16 would score as one round.
    {},
};
static_assert(std::size(kMigrations) == kSchemaVersion - 1);

}  // namespace warpsmith
