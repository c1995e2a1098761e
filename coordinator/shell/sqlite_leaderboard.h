// The leaderboard in the store: a row and a record for each kernel on it, which stay when runs and
// lists go. The caller holds the transaction.
#pragma once

#include "coordinator/shell/database.h"
#include "schema/client.h"

namespace warpsmith {

// `board` has the one kernel that is new. Costs the same however many boards there are.
Status WriteKernel(Database& database, const Board& board);
Result<Leaderboard> ReadLeaderboard(Database& database, const GetLeaderboard& ask,
                                    const std::string& tenant = {});

}  // namespace warpsmith
