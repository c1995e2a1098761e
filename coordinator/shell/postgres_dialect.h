// Turns the store's SQL into PostgreSQL's dialect. Pure.
#pragma once

#include <string>

namespace warpsmith {

// Numbers the parameters, and removes SQLite's planner hints, INDEXED BY and CROSS JOIN ... ON.
[[nodiscard]] std::string PostgresStatement(const std::string& sql);

}  // namespace warpsmith
