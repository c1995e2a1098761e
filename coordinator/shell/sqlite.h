// A small adapter to SQLite: a connection with its prepared statements, errors as Status. A
// statement's text is prepared once; parameters are bound in order.
#pragma once

#include <sqlite3.h>

#include <map>
#include <memory>
#include <string>

#include "coordinator/shell/database.h"

namespace warpsmith {

class SqliteDatabase : public Database {
 public:
  // With kThisProcess, one lock excludes all other processes, and the log's index is on the heap.
  enum class Sharing { kThisHost, kThisProcess };

  // Makes the file where it is missing, unless read-only. The first overload shares a file on a
  // network file system only within this process.
  static Result<std::unique_ptr<SqliteDatabase>> Open(const std::string& path, bool read_only);
  [[nodiscard]] static Result<std::unique_ptr<SqliteDatabase>> Open(const std::string& path,
                                                                    bool read_only,
                                                                    Sharing sharing);
  ~SqliteDatabase() override;

  Status Execute(const std::string& sql) override;
  Status RunWith(const char* sql, Parameters parameters) override;
  Result<int64_t> InsertWith(const char* sql, Parameters parameters) override;
  Status EachWith(const char* sql, Parameters parameters, const OnRow& each) override;
  Status Scan(const std::string& sql, const OnRow& each) override {
    return Each(sql.c_str(), each);
  }
  Status ReadAtOnce(const std::function<Status()>& read) override;
  Result<int64_t> UsedBytes() override;

  // From now on no commit copies the write-ahead log into the file: who waits for a commit does not
  // wait for that too. The owner calls CheckpointIfDue between transactions. A log that grew while
  // readers held up checkpoints shrinks after the next complete one.
  Status DeferCheckpoints();
  // One that fails, or that a reader holds up, loses nothing and is due again after the next
  // commit.
  void CheckpointIfDue();

 private:
  explicit SqliteDatabase(std::string path) : path_(std::move(path)) {}
  Result<sqlite3_stmt*> Prepare(const char* sql);
  tl::unexpected<Error> Failure(int code) const;

  std::string path_;
  sqlite3* handle_ = nullptr;
  int log_pages_ = 0;  // after the last commit
  std::map<std::string, sqlite3_stmt*, std::less<>> statements_;
};

}  // namespace warpsmith
