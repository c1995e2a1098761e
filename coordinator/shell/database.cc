#include "coordinator/shell/database.h"

#include "coordinator/shell/postgres.h"
#include "coordinator/shell/sqlite.h"

namespace warpsmith {

Result<std::unique_ptr<Database>> Database::Open(const std::string& location, bool read_only) {
  if (IsPostgresUrl(location)) return PostgresDatabase::Open(location);
  return SqliteDatabase::Open(location, read_only);
}

}  // namespace warpsmith
