// The store in PostgreSQL, which several coordinators share: one leads, and the others wait.
//
// The leader's session holds an advisory lock, which the server releases when the leader dies. A
// frozen leader keeps its session, so a standby ends that session once the leader's heartbeat has
// stopped. Each new leader raises the epoch, and each transaction first checks the epoch under a
// row lock. A former leader can therefore never write again.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "coordinator/shell/postgres_identity.h"
#include "coordinator/shell/sql_store.h"

namespace warpsmith {

struct Election {
  Duration takeover = std::chrono::seconds(5);  // A standby waits this long for a heartbeat.
  // Is called between attempts, with an error if the database does not answer. Returns false to
  // give up.
  std::function<bool(const Status& database)> keep_waiting = [](const Status&) { return true; };
  ExpectedStore expected = {};
};

// Blocks until this process leads. Returns null if it has given up.
[[nodiscard]] Result<std::unique_ptr<SqlStore>> OpenPostgresStore(const std::string& url,
                                                                  StoreOptions options,
                                                                  const Election& election = {});

}  // namespace warpsmith
