#include "coordinator/shell/postgres.h"

#include <endian.h>
#include <libpq-fe.h>

#include <array>
#include <bit>
#include <cmath>
#include <cstring>
#include <utility>
#include <vector>

#include "coordinator/shell/postgres_dialect.h"

namespace warpsmith {
namespace {

enum PostgresType : uint16_t { kBytea = 17, kInt8 = 20, kFloat8 = 701, kNumeric = 1700 };
constexpr int kBinaryFormat = 1;
constexpr size_t kMaxPendingCommands = 1024;
constexpr size_t kMaxPendingBytes = 16 << 20;

// The server must notice a vanished client, whose session holds the leader's lock. The statements
// are written for indexes, and a plan that was made for an empty table would scan a large one.
// A role's timeouts would end that session while it is idle, or cut a backup short. Each server
// version has only some of them.
constexpr const char* kSessionSettings = R"sql(
SET tcp_keepalives_idle = 5; SET tcp_keepalives_interval = 2; SET tcp_keepalives_count = 3;
SET tcp_user_timeout = 10000; SET client_min_messages = error;
SET enable_seqscan = off; SET jit = off; SET default_transaction_isolation = 'read committed';
SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('idle_session_timeout',
  'idle_in_transaction_session_timeout', 'statement_timeout', 'transaction_timeout');
SELECT set_config('synchronous_commit', 'on', false)
  WHERE current_setting('synchronous_commit') = 'off'
)sql";

int64_t BigEndianInteger(std::string_view bytes) {
  uint64_t bits = !bytes.empty() && (static_cast<uint8_t>(bytes[0]) & 0x80) != 0 ? ~uint64_t{0} : 0;
  for (const char byte : bytes) bits = bits << 8 | static_cast<uint8_t>(byte);
  return static_cast<int64_t>(bits);
}

// A sum of integers is a NUMERIC: four 16-bit fields, and then digits to the base 10,000.
int64_t NumericInteger(std::string_view bytes) {
  const auto field = [&](size_t index) {
    return 2 * index < bytes.size() ? BigEndianInteger(bytes.substr(2 * index, 2)) : 0;
  };
  uint64_t value = 0;
  for (size_t digit = 0; std::cmp_less_equal(digit, field(1)); ++digit)
    value = value * 10'000 + static_cast<uint64_t>(field(4 + digit));
  return static_cast<int64_t>(field(2) == 0 ? value : -value);
}

class PostgresRow : public Row {
 public:
  PostgresRow(const PGresult* rows, int row) : rows_(rows), row_(row) {}

  [[nodiscard]] bool Null(int column) const override {
    return PQgetisnull(rows_, row_, column) != 0;
  }
  [[nodiscard]] int64_t Int(int column) const override {
    return Is(kNumeric, column) ? NumericInteger(Bytes(column)) : BigEndianInteger(Bytes(column));
  }
  [[nodiscard]] double Real(int column) const override {
    return Is(kFloat8, column) ? std::bit_cast<double>(Int(column))
                               : static_cast<double>(Int(column));
  }
  [[nodiscard]] std::string Text(int column) const override {
    return Is(kInt8, column) && !Null(column) ? std::to_string(Int(column))
                                              : std::string(Bytes(column));
  }

 private:
  [[nodiscard]] bool Is(PostgresType type, int column) const {
    return PQftype(rows_, column) == type;
  }
  [[nodiscard]] std::string_view Bytes(int column) const {
    return {PQgetvalue(rows_, row_, column), static_cast<size_t>(PQgetlength(rows_, row_, column))};
  }

  const PGresult* rows_;
  int row_;
};

// Holds a statement's parameters in the arrays that libpq takes.
struct EncodedParameters {
  explicit EncodedParameters(Database::Parameters parameters)
      : numbers(parameters.size()), formats(parameters.size(), kBinaryFormat) {
    for (const SqlValue& value : parameters) {
      const bool is_real = value.type == SqlValue::Type::kReal;
      const bool is_number = is_real || value.type == SqlValue::Type::kInteger;
      uint64_t& number = numbers[values.size()];
      number = htobe64(is_real ? std::bit_cast<uint64_t>(value.real)
                               : static_cast<uint64_t>(value.integer));
      const std::string_view bytes =
          is_number ? std::string_view(reinterpret_cast<const char*>(&number), sizeof number)
                    : value.bytes;
      const bool is_null = value.is_null || std::isnan(value.real);  // SQLite does the same.
      const PostgresType number_type = is_real ? kFloat8 : kInt8;
      types.push_back(is_number ? number_type : kBytea);
      const char* data = bytes.empty() ? "" : bytes.data();
      values.push_back(is_null ? nullptr : data);
      lengths.push_back(static_cast<int>(bytes.size()));
    }
  }

  std::vector<uint64_t> numbers;
  std::vector<int> formats;
  std::vector<Oid> types;
  std::vector<const char*> values;
  std::vector<int> lengths;
};

ErrorCode CodeOfSqlState(std::string_view state) {
  if (state.starts_with("53")) return ErrorCode::kExhausted;
  if (state.starts_with("XX")) return ErrorCode::kCorrupt;
  // These classes are wrong data, a violated constraint and wrong SQL. A missing table or
  // permission is the operator's to repair.
  const bool is_bug = state.starts_with("22") || state.starts_with("23") ||
                      (state.starts_with("42") && state != "42501" && state != "42P01");
  return is_bug ? ErrorCode::kInternal : ErrorCode::kUnavailable;
}

}  // namespace

void PostgresDatabase::Release::operator()(pg_conn* connection) const { PQfinish(connection); }
void PostgresDatabase::Release::operator()(pg_result* result) const { PQclear(result); }

Result<std::unique_ptr<PostgresDatabase>> PostgresDatabase::Open(const std::string& url) {
  PQconninfoOption* options = IsPostgresUrl(url) ? PQconninfoParse(url.c_str(), nullptr) : nullptr;
  if (options == nullptr)
    return Fail(ErrorCode::kInvalidInput,
                "the database's address is invalid: write postgresql://USER@HOST:PORT/DATABASE");
  PQconninfoFree(options);
  std::unique_ptr<PostgresDatabase> database(new PostgresDatabase(url));
  RETURN_IF_ERROR(database->Reconnect());
  return database;
}

Status PostgresDatabase::Reconnect() {
  RETURN_IF_ERROR(Connect());
  Status ready = CheckOwnsSession();
  if (ready) ready = Execute(kSessionSettings);
  if (!ready) Disconnect();
  return ready;
}

Result<std::string> PostgresDatabase::BackendPid() {
  const Rows rows(PQexec(connection_.get(), "SELECT pg_backend_pid()"));
  if (PQresultStatus(rows.get()) != PGRES_TUPLES_OK) return Failure(rows.get());
  return std::string(PQgetvalue(rows.get(), 0, 0));
}

// A pooler announces a process id of its own. In transaction mode it then gives two clients the
// same server process, or one client different ones. The probe leaves no state in the pool.
Status PostgresDatabase::CheckOwnsSession() {
  constexpr int kProbes = 3;
  ASSIGN_OR_RETURN(const std::string own, BackendPid());
  if (own == std::to_string(PQbackendPID(connection_.get()))) return {};
  PostgresDatabase second(url_);
  RETURN_IF_ERROR(second.Connect());
  for (int probe = 0; probe < kProbes; ++probe) {
    ASSIGN_OR_RETURN(const std::string seconds, second.BackendPid());
    ASSIGN_OR_RETURN(const std::string again, BackendPid());
    if (seconds == own || again != own)
      return Fail(ErrorCode::kInvalidInput,
                  "PostgreSQL: the address is a connection pooler in transaction mode, such as "
                  "PgBouncer, which cannot hold the leader's session lock: connect to the database "
                  "directly, or use a pool in session mode");
  }
  return {};
}

Status PostgresDatabase::Connect() {
  // The URL comes last, so that it overrides these defaults.
  const std::array<const char*, 8> keys = {"connect_timeout",
                                           "keepalives_idle",
                                           "keepalives_interval",
                                           "tcp_user_timeout",
                                           "application_name",
                                           "target_session_attrs",
                                           "dbname",
                                           nullptr};
  const std::array<const char*, 8> values = {"5",         "5",          "2",          "10000",
                                             "warpsmith", "read-write", url_.c_str(), nullptr};
  connection_.reset();
  connection_.reset(PQconnectdbParams(keys.data(), values.data(), 1));
  names_.clear();
  pending_ = pending_bytes_ = uncounted_bytes_ = 0;
  if (!IsConnected()) return Failure();
  PQsetNoticeProcessor(
      connection_.get(), [](void*, const char*) {}, nullptr);
  return {};
}

bool PostgresDatabase::IsConnected() const { return PQstatus(connection_.get()) == CONNECTION_OK; }

tl::unexpected<Error> PostgresDatabase::Failure(const pg_result* result) const {
  const char* state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
  const char* primary = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
  const std::string message = primary != nullptr ? primary : PQerrorMessage(connection_.get());
  return Fail(CodeOfSqlState(state != nullptr ? state : ""),
              "PostgreSQL: " + (message.empty() ? "the connection is lost"
                                                : message.substr(0, message.find('\n'))));
}

Status PostgresDatabase::Send(const char* sql, Parameters parameters) {
  PGconn* connection = connection_.get();
  if (!IsConnected() || PQenterPipelineMode(connection) == 0) return Failure();
  const EncodedParameters encoded(parameters);
  const int count = static_cast<int>(parameters.size());
  auto name = names_.find(std::string_view(sql));
  if (name == names_.end()) {
    name = names_.emplace(sql, "s" + std::to_string(++last_name_)).first;
    if (PQsendPrepare(connection, name->second.c_str(), PostgresStatement(sql).c_str(), count,
                      encoded.types.data()) == 0)
      return Failure();
    ++pending_;
  }
  if (PQsendQueryPrepared(connection, name->second.c_str(), count, encoded.values.data(),
                          encoded.lengths.data(), encoded.formats.data(), kBinaryFormat) == 0)
    return Failure();
  ++pending_;
  for (const SqlValue& value : parameters) pending_bytes_ += value.bytes.size();
  return {};
}

Result<PostgresDatabase::Rows> PostgresDatabase::Receive() {
  PGconn* connection = connection_.get();
  const size_t commands = std::exchange(pending_, 0);
  pending_bytes_ = 0;
  Result<Rows> last = Rows();
  if (PQpipelineSync(connection) == 0) last = Failure();
  for (size_t command = 0; command < commands && IsConnected(); ++command) {
    // A null result ends each command.
    for (Rows rows; (rows = Rows(PQgetResult(connection)));) {
      const ExecStatusType status = PQresultStatus(rows.get());
      if (!last) continue;
      if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK)
        last = std::move(rows);
      else
        last = Failure(rows.get());
    }
  }
  const Rows sync(IsConnected() ? PQgetResult(connection) : nullptr);
  if (PQresultStatus(sync.get()) != PGRES_PIPELINE_SYNC || PQexitPipelineMode(connection) == 0) {
    if (last) last = Failure(sync.get());
    connection_.reset();
  }
  if (!last) names_.clear();  // The server has skipped the commands after the error.
  return last;
}

Status PostgresDatabase::Execute(const std::string& sql) {
  if (pending_ > 0) RETURN_IF_ERROR(Receive());
  if (!IsConnected()) return Failure();
  const Rows rows(PQexec(connection_.get(), sql.c_str()));
  const ExecStatusType status = PQresultStatus(rows.get());
  if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) return Failure(rows.get());
  return {};
}

Status PostgresDatabase::RunWith(const char* sql, Parameters parameters) {
  const bool defers = pending_ > 0 || PQtransactionStatus(connection_.get()) == PQTRANS_INTRANS;
  RETURN_IF_ERROR(Send(sql, parameters));
  if (!defers || pending_ >= kMaxPendingCommands || pending_bytes_ >= kMaxPendingBytes)
    RETURN_IF_ERROR(Receive());
  return {};
}

Result<int64_t> PostgresDatabase::InsertWith(const char* sql, Parameters parameters) {
  RETURN_IF_ERROR(Send(sql, parameters));
  ASSIGN_OR_RETURN(const auto key, Find("SELECT lastval()"));
  return key.value_or(0);
}

Status PostgresDatabase::EachWith(const char* sql, Parameters parameters, const OnRow& each) {
  RETURN_IF_ERROR(Send(sql, parameters));
  ASSIGN_OR_RETURN(const Rows rows, Receive());
  for (int row = 0; row < PQntuples(rows.get()); ++row)
    RETURN_IF_ERROR(each(PostgresRow(rows.get(), row)));
  return {};
}

Status PostgresDatabase::Scan(const std::string& sql, const OnRow& each) {
  RETURN_IF_ERROR(Execute("DECLARE scan BINARY NO SCROLL CURSOR FOR " + sql));
  for (int count = 1; count > 0;) {
    const Rows rows(PQexec(connection_.get(), "FETCH 256 FROM scan"));
    if (PQresultStatus(rows.get()) != PGRES_TUPLES_OK) return Failure(rows.get());
    count = PQntuples(rows.get());
    for (int row = 0; row < count; ++row) RETURN_IF_ERROR(each(PostgresRow(rows.get(), row)));
  }
  return Execute("CLOSE scan");
}

Status PostgresDatabase::ReadAtOnce(const std::function<Status()>& read) {
  constexpr const char* kBegin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";
  if (!Execute(kBegin)) {
    RETURN_IF_ERROR(Reconnect());
    RETURN_IF_ERROR(Execute(kBegin));
  }
  Status status = read();
  Rollback();
  return status;
}

// Triggers subtract what is deleted (postgres_store.cc).
Status PostgresDatabase::SendStoredBytes() {
  if (uncounted_bytes_ == 0) return {};
  return Run("UPDATE meta SET value = value + ? WHERE key = 'used_bytes'",
             std::exchange(uncounted_bytes_, 0));
}

Result<int64_t> PostgresDatabase::UsedBytes() {
  RETURN_IF_ERROR(SendStoredBytes());
  ASSIGN_OR_RETURN(const auto bytes, Find("SELECT value FROM meta WHERE key = 'used_bytes'"));
  return bytes.value_or(0);
}

Status PostgresDatabase::Commit() {
  RETURN_IF_ERROR(SendStoredBytes());
  RETURN_IF_ERROR(Send("COMMIT", {}));
  ASSIGN_OR_RETURN(const Rows rows, Receive());
  // The server answers the COMMIT of a failed transaction with a ROLLBACK, and with no error.
  if (std::strcmp(PQcmdStatus(rows.get()), "COMMIT") == 0) return {};
  return Fail(ErrorCode::kUnavailable, "PostgreSQL: the transaction was rolled back");
}

void PostgresDatabase::Rollback() {
  uncounted_bytes_ = 0;
  if (pending_ > 0) (void)Receive();
  if (!Execute("ROLLBACK")) connection_.reset();
}

}  // namespace warpsmith
