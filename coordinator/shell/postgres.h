// A connection to PostgreSQL through libpq.
//
// Inside a transaction, statements without rows go into a pipeline, so that they cost no round
// trip. Errors are kUnavailable or kExhausted if a retry may help. They never quote the URL, which
// may hold a password.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "coordinator/shell/database.h"

struct pg_conn;
struct pg_result;

namespace warpsmith {

class PostgresDatabase : public Database {
 public:
  // Checks the URL's syntax and connects.
  [[nodiscard]] static Result<std::unique_ptr<PostgresDatabase>> Open(const std::string& url);

  // Only ReadAtOnce reconnects by itself, because a new session has lost its locks.
  [[nodiscard]] Status Reconnect();
  [[nodiscard]] bool IsConnected() const;
  void Disconnect() { connection_.reset(); }

  Status Execute(const std::string& sql) override;
  Status RunWith(const char* sql, Parameters parameters) override;
  Result<int64_t> InsertWith(const char* sql, Parameters parameters) override;
  Status EachWith(const char* sql, Parameters parameters, const OnRow& each) override;
  Status Scan(const std::string& sql, const OnRow& each) override;
  Status ReadAtOnce(const std::function<Status()>& read) override;
  Result<int64_t> UsedBytes() override;
  void CountStored(size_t bytes) override { uncounted_bytes_ += bytes; }

  // Commits the open transaction. After a failure, the caller must call Rollback.
  [[nodiscard]] Status Commit();
  void Rollback();

 private:
  struct Release {
    void operator()(pg_conn* connection) const;
    void operator()(pg_result* result) const;
  };
  using Rows = std::unique_ptr<pg_result, Release>;

  explicit PostgresDatabase(std::string url) : url_(std::move(url)) {}
  [[nodiscard]] Status Connect();
  [[nodiscard]] Result<std::string> BackendPid();
  // Fails with kInvalidInput behind a pooler that shares sessions among its clients.
  [[nodiscard]] Status CheckOwnsSession();
  [[nodiscard]] Status Send(const char* sql, Parameters parameters);
  // Waits for all statements in the pipeline, and returns the last one's rows or the first error.
  [[nodiscard]] Result<Rows> Receive();
  [[nodiscard]] Status SendStoredBytes();
  [[nodiscard]] tl::unexpected<Error> Failure(const pg_result* result = nullptr) const;

  const std::string url_;
  std::unique_ptr<pg_conn, Release> connection_;
  std::map<std::string, std::string, std::less<>> names_;  // of prepared statements, by their text
  uint64_t last_name_ = 0;
  size_t pending_ = 0;  // This many commands are in the pipeline.
  size_t pending_bytes_ = 0;
  size_t uncounted_bytes_ = 0;
};

}  // namespace warpsmith
