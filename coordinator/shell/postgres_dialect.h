// Turns the store's SQL into PostgreSQL's dialect. Pure.
#pragma once

#include <string>

namespace warpsmith {

// Numbers the parameters, and removes SQLite's planner hints, INDEXED BY and CROSS JOIN ... ON.
[[nodiscard]] std::string PostgresStatement(const std::string& sql);

// Converts the types and triggers of sqlite_schema.h. TEXT becomes BYTEA, which sorts by bytes as
// SQLite does, and takes the NULs and invalid UTF-8 that a peer may send.
[[nodiscard]] std::string PostgresSchema(const std::string& sql);

}  // namespace warpsmith
