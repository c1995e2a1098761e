// For tests that look at what others ask of SQLite, or come between two of their statements.
#pragma once

#include <sqlite3.h>

#include <functional>
#include <utility>

namespace warpsmith {

// One at a time. While it lives, connections that are opened call `ended` after each statement, on
// their own thread, with the instructions that SQLite took for it.
class SqliteWatch {
 public:
  explicit SqliteWatch(std::function<void(int instructions)> ended) {
    ended_ = std::move(ended);
    sqlite3_auto_extension(reinterpret_cast<void (*)()>(Opened));
  }
  ~SqliteWatch() {
    sqlite3_reset_auto_extension();
    ended_ = nullptr;
  }

 private:
  static int Opened(sqlite3* connection, char**, const void*) {
    return sqlite3_trace_v2(connection, SQLITE_TRACE_PROFILE, Ended, nullptr);
  }
  static int Ended(unsigned, void*, void* statement, void*) {
    if (ended_)
      ended_(sqlite3_stmt_status(static_cast<sqlite3_stmt*>(statement), SQLITE_STMTSTATUS_VM_STEP,
                                 true));
    return 0;
  }

  static inline std::function<void(int)> ended_;
};

}  // namespace warpsmith
