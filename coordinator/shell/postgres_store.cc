// The coordinator turns off its role's idle, statement and transaction timeouts, and keeps the
// leader's connection busy for proxies. It refuses a pooler in transaction mode by comparing server
// processes, so a busy pooler can pass by chance. A standby counts as present while its session
// exists, even if its process is frozen. A former leader exits with status 4, and its supervisor
// restarts it as a standby. A leader also stops if the database has lost one of its commits.
#include "coordinator/shell/postgres_store.h"

#include <atomic>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "common/runtime/log.h"
#include "common/runtime/pause.h"
#include "coordinator/shell/postgres.h"
#include "coordinator/shell/postgres_schema.h"

namespace warpsmith {
namespace {

constexpr Duration kElectionPoll = std::chrono::milliseconds(100);
constexpr int kHeartbeatsPerTakeover = 10;
// A leader outlasts a short restart of the database. After a longer silence it stops, because a
// standby that still reaches the database has taken over by then.
constexpr int kTakeoversUntilResignation = 3;

tl::unexpected<Error> Deposed() {
  return Fail(ErrorCode::kUnavailable,
              "another coordinator has taken over the store: start this one again as its standby");
}

class PostgresBackend : public StoreBackend {
 public:
  PostgresBackend(std::string url, std::unique_ptr<PostgresDatabase> database,
                  const Election& election)
      : url_(std::move(url)),
        database_(std::move(database)),
        takeover_(election.takeover),
        expected_{election.expected.directory} {}

  Result<Database*> RaiseEpoch() override {
    SetKeepAlive(false);
    ASSIGN_OR_RETURN(const auto epoch,
                     database_->Find("UPDATE meta SET value = value + 1 WHERE key = 'epoch' "
                                     "RETURNING value"));
    ASSIGN_OR_RETURN(const auto commits, database_->Find(kCommits));
    if (!epoch || !commits)
      return Fail(ErrorCode::kCorrupt, "PostgreSQL: the store's table `meta` lacks rows");
    heartbeat_ = {};
    epoch_ = *epoch;
    commits_ = *commits;
    confirmed_ = SystemClock().Now();
    heartbeat_ = std::jthread([this](const std::stop_token& stop) { Beat(stop); });
    return database_.get();
  }

  Status Began(const Snapshot& snapshot) override {
    cluster_ = snapshot.cluster;
    SetKeepAlive(true);
    return expected_.Remember({snapshot.cluster, snapshot.epoch, snapshot.highest});
  }

  Status Commit(const std::function<Status(Database&)>& write) override {
    const std::scoped_lock lock(session_mutex_);
    const bool was_connected = database_->IsConnected();
    Status status = Transact(write);
    if (!status) database_->Rollback();
    // The first use after a restart of the database finds its session gone.
    if (!status && was_connected && !database_->IsConnected()) return Commit(write);
    return status;
  }

  [[nodiscard]] bool IsInDoubt() const override { return in_doubt_; }

  [[nodiscard]] Result<std::unique_ptr<Database>> OpenReader() const override {
    return PostgresDatabase::Open(url_);
  }

  [[nodiscard]] Status CheckLeadership() const override {
    if (replaced_)
      return Fail(ErrorCode::kCorrupt,
                  "PostgreSQL no longer holds this cluster's store: put the database back, or run "
                  "`warpsmith restore BACKUP --database URL` with an empty database");
    if (deposed_) return Deposed();
    if (lost_commits_)
      return Fail(ErrorCode::kCorrupt,
                  "PostgreSQL has lost committed transactions, as after a failover to an "
                  "asynchronous replica: start the coordinator again to go on without them");
    if (SystemClock().Now() - confirmed_.load() < kTakeoversUntilResignation * takeover_) return {};
    return Fail(ErrorCode::kUnavailable,
                "PostgreSQL has not answered for too long, so a standby may have taken over: "
                "start this coordinator again");
  }

 private:
  static constexpr const char* kCommits = "SELECT value FROM meta WHERE key = 'commits'";

  // With the lock back, the old session has ended, so the count of commits is final.
  Status Rejoin() {
    RETURN_IF_ERROR(database_->Reconnect());
    ASSIGN_OR_RETURN(const auto found, FindPostgresStore(*database_));
    if (!found || found->identity.cluster != cluster_) {
      replaced_ = true;
      return CheckLeadership();
    }
    ASSIGN_OR_RETURN(const bool locked, TryLeaderLock(*database_));
    if (!locked) return Fail(ErrorCode::kUnavailable, "PostgreSQL: another session has the lock");
    has_lock_ = true;
    return {};
  }

  Status Transact(const std::function<Status(Database&)>& write) {
    if (deposed_ || lost_commits_) return CheckLeadership();
    has_lock_ = has_lock_ && database_->IsConnected();
    if (!has_lock_) RETURN_IF_ERROR(Rejoin());
    RETURN_IF_ERROR(database_->Execute("BEGIN"));
    // A successor's new epoch waits for this row lock, or this statement sees that epoch.
    ASSIGN_OR_RETURN(const auto commits,
                     database_->Find("SELECT (SELECT value FROM meta WHERE key = 'commits') "
                                     "FROM meta WHERE key = 'epoch' AND value = ? FOR SHARE",
                                     epoch_));
    if (!commits) deposed_ = true;
    if (commits && *commits < commits_) lost_commits_ = true;
    if (deposed_ || lost_commits_) {
      database_->Disconnect();  // This releases the lock for the successor.
      return CheckLeadership();
    }
    if (commits == commits_) {
      in_doubt_ = false;
      RETURN_IF_ERROR(write(*database_));
      RETURN_IF_ERROR(database_->Run("UPDATE meta SET value = value + 1 WHERE key = 'commits'"));
    }
    in_doubt_ = true;
    RETURN_IF_ERROR(database_->Commit());
    in_doubt_ = false;
    ++commits_;
    return {};
  }

  // The caller of RaiseEpoch uses the session until Began, without the mutex.
  void SetKeepAlive(bool enabled) {
    const std::scoped_lock lock(session_mutex_);
    keeps_alive_ = enabled;
  }

  // A proxy or a pooler may close an idle connection, which would release the leader's lock.
  void KeepSessionAlive() {
    const std::unique_lock lock(session_mutex_, std::try_to_lock);
    if (lock && keeps_alive_) (void)database_->Execute("SELECT 1");
  }

  // The heartbeat has its own connection, so that a long transaction does not look like a freeze.
  void Beat(const std::stop_token& stop) {
    std::unique_ptr<PostgresDatabase> database;
    for (Duration pause{}; !deposed_ && Pause(stop, pause);
         pause = takeover_ / kHeartbeatsPerTakeover) {
      if (!database || !database->IsConnected())
        database = PostgresDatabase::Open(url_).value_or(nullptr);
      KeepSessionAlive();
      const TimePoint sent = SystemClock().Now();
      if (database) {
        const auto beat = database->Find(
            "UPDATE meta SET value = value + 1 WHERE key = 'heartbeat' "
            "AND (SELECT value FROM meta WHERE key = 'epoch') = ? RETURNING value",
            epoch_);
        if (beat && *beat) confirmed_ = sent;
        if (beat && !*beat) deposed_ = true;
      }
    }
  }

  const std::string url_;
  const std::unique_ptr<PostgresDatabase> database_;
  const Duration takeover_;
  const ExpectedStore expected_;
  std::string cluster_;
  int64_t epoch_ = 0;
  int64_t commits_ = 0;                 // This many transactions are known to be durable.
  std::recursive_mutex session_mutex_;  // It guards `database_` and `keeps_alive_`.
  bool keeps_alive_ = false;
  bool has_lock_ = true;
  bool in_doubt_ = false;
  std::atomic<bool> replaced_ = false;
  std::atomic<bool> deposed_ = false;
  std::atomic<bool> lost_commits_ = false;
  std::atomic<TimePoint> confirmed_ = SystemClock().Now();  // The last heartbeat was sent then.
  std::jthread heartbeat_;
};

class Standby {
 public:
  Standby(std::string url, const Election& election)
      : url_(std::move(url)), takeover_(election.takeover), expected_(election.expected) {}

  // Returns the connection that holds the lock, or null while another coordinator leads.
  Result<std::unique_ptr<PostgresDatabase>> TryToLead() {
    if (!database_ || !database_->IsConnected()) {
      seen_ = {};
      ASSIGN_OR_RETURN(database_, PostgresDatabase::Open(url_));
      RETURN_IF_ERROR(AnnounceStandby(*database_));
    }
    // This check precedes the lock, which a restore into the empty database needs.
    RETURN_IF_ERROR(expected_.Check(*database_));
    ASSIGN_OR_RETURN(const bool locked, TryLeaderLock(*database_));
    if (!locked) return EvictFrozenLeader().map([] { return std::unique_ptr<PostgresDatabase>(); });
    std::unique_ptr<PostgresDatabase> leader = std::move(database_);
    RETURN_IF_ERROR(expected_.Check(*leader));
    RETURN_IF_ERROR(PreparePostgresTables(*leader));
    RETURN_IF_ERROR(expected_.SkipKnownEpochs(*leader));
    return leader;
  }

 private:
  struct Signs {
    std::optional<int64_t> holder, heartbeat;
    bool operator==(const Signs&) const = default;
  };

  Status EvictFrozenLeader() {
    // While the tables are being made or filled, there is no heartbeat to wait for.
    ASSIGN_OR_RETURN(const auto format, PostgresFormat(*database_));
    if (!format) return {};
    Signs signs;
    ASSIGN_OR_RETURN(signs.holder, LeaderLockHolder(*database_));
    ASSIGN_OR_RETURN(signs.heartbeat,
                     database_->Find("SELECT value FROM meta WHERE key = 'heartbeat'"));
    const TimePoint now = SystemClock().Now();
    if (std::exchange(seen_, signs) != signs) since_ = now;
    if (!signs.holder || now - since_ < takeover_) return {};
    LogWarn("leader_silent", {{"backend", *signs.holder}});
    since_ = now;
    return database_->Run("SELECT pg_terminate_backend(?::int)", *signs.holder);
  }

  const std::string url_;
  const Duration takeover_;
  const ExpectedStore expected_;
  std::unique_ptr<PostgresDatabase> database_;
  Signs seen_;
  TimePoint since_{};  // `seen_` has not changed since this time.
};

}  // namespace

Result<std::unique_ptr<SqlStore>> OpenPostgresStore(const std::string& url, StoreOptions options,
                                                    const Election& election) {
  Standby standby(url, election);
  for (;; std::this_thread::sleep_for(kElectionPoll)) {
    auto database = standby.TryToLead();
    if (database && *database)
      return std::make_unique<SqlStore>(
          std::make_unique<PostgresBackend>(url, std::move(*database), election), options);
    if (!database && database.error().code != ErrorCode::kUnavailable &&
        database.error().code != ErrorCode::kExhausted)
      return tl::unexpected(database.error());
    if (!election.keep_waiting(database ? Status() : tl::unexpected(database.error())))
      return nullptr;
  }
}

}  // namespace warpsmith
