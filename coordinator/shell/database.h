// A connection to the store's database, which is SQLite (sqlite.h) or PostgreSQL (postgres.h).
//
// Both run the same statements, written in the SQL that they share. A statement may also use
// SQLite's `?` and `?N` parameters and its planner hints (postgres_dialect.h). Each statement is
// prepared once. One thread owns a connection.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// Binds bytes as a blob, whereas a plain string is bound as text.
struct Blob {
  std::string_view bytes;
};

// A parameter of a statement. It does not own its bytes.
struct SqlValue {
  enum class Type : uint8_t { kInteger, kReal, kText, kBlob };

  // NOLINTBEGIN(google-explicit-constructor,hicpp-explicit-conversions)
  SqlValue(std::integral auto number) : integer(static_cast<int64_t>(number)) {}
  SqlValue(double number) : type(Type::kReal), real(number) {}
  SqlValue(const std::string& text) : type(Type::kText), bytes(text) {}
  SqlValue(const char* text) : type(Type::kText), bytes(text) {}
  SqlValue(const Blob& blob) : type(Type::kBlob), bytes(blob.bytes) {}
  template <typename T>
  SqlValue(const std::optional<T>& value)
      : SqlValue(value ? SqlValue(*value) : Null(SqlValue(T()).type)) {}
  // NOLINTEND(google-explicit-constructor,hicpp-explicit-conversions)

  static SqlValue Null(Type type) {
    SqlValue value(0);
    value.type = type;
    value.is_null = true;
    return value;
  }

  Type type = Type::kInteger;
  bool is_null = false;
  int64_t integer = 0;
  double real = 0;
  std::string_view bytes;
};

// A result row, which is valid only inside its callback. NULL reads as 0 or as an empty string.
class Row {
 public:
  virtual ~Row() = default;
  [[nodiscard]] virtual int64_t Int(int column) const = 0;
  [[nodiscard]] virtual double Real(int column) const = 0;
  [[nodiscard]] virtual bool Null(int column) const = 0;
  [[nodiscard]] virtual std::string Text(int column) const = 0;  // It also reads a blob.
  // Ids are unsigned here, and signed in the database.
  [[nodiscard]] uint64_t Id(int column) const { return static_cast<uint64_t>(Int(column)); }
};

constexpr uint64_t kNoLimitOfRows = INT64_MAX;  // This is the largest LIMIT or OFFSET.

[[nodiscard]] inline bool IsPostgresUrl(std::string_view location) {
  return location.starts_with("postgresql://") || location.starts_with("postgres://");
}

class Database {
 public:
  using Parameters = std::span<const SqlValue>;
  using OnRow = std::function<Status(const Row&)>;

  // `location` is a PostgreSQL URL, or the path of a SQLite file, which is made unless `read_only`.
  [[nodiscard]] static Result<std::unique_ptr<Database>> Open(const std::string& location,
                                                              bool read_only);
  Database() = default;
  virtual ~Database() = default;
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  // Runs statements without parameters or rows, separated by semicolons.
  [[nodiscard]] virtual Status Execute(const std::string& sql) = 0;

  // Inside a transaction, an error may be reported only by a later call, at the latest by COMMIT.
  template <typename... Args>
  [[nodiscard]] Status Run(const char* sql, const Args&... args) {
    return RunWith(sql, std::array<SqlValue, sizeof...(args)>{SqlValue(args)...});
  }
  // Returns the generated key of the inserted row.
  template <typename... Args>
  [[nodiscard]] Result<int64_t> Insert(const char* sql, const Args&... args) {
    return InsertWith(sql, std::array<SqlValue, sizeof...(args)>{SqlValue(args)...});
  }
  // Calls `each` for every row, until it returns an error. `each` may run other statements.
  template <typename Visit, typename... Args>
  [[nodiscard]] Status Each(const char* sql, const Visit& each, const Args&... args) {
    const auto visit = [&](const Row& row) -> Status {
      if constexpr (std::is_void_v<decltype(each(row))>) {
        each(row);
        return {};
      } else {
        return each(row);
      }
    };
    return EachWith(sql, std::array<SqlValue, sizeof...(args)>{SqlValue(args)...}, visit);
  }
  // Returns the first column of every row, as an integer or as text.
  template <typename T, typename... Args>
  [[nodiscard]] Result<std::vector<T>> Column(const char* sql, const Args&... args) {
    std::vector<T> values;
    const auto add = [&](const Row& row) {
      if constexpr (std::is_integral_v<T>)
        values.push_back(static_cast<T>(row.Int(0)));
      else
        values.push_back(row.Text(0));
    };
    RETURN_IF_ERROR(Each(sql, add, args...));
    return values;
  }
  // Returns the first column of the last row, or nothing if there is no row.
  template <typename T = int64_t, typename... Args>
  [[nodiscard]] Result<std::optional<T>> Find(const char* sql, const Args&... args) {
    ASSIGN_OR_RETURN(std::vector<T> values, Column<T>(sql, args...));
    return values.empty() ? std::optional<T>() : std::move(values.back());
  }

  [[nodiscard]] virtual Status RunWith(const char* sql, Parameters parameters) = 0;
  [[nodiscard]] virtual Result<int64_t> InsertWith(const char* sql, Parameters parameters) = 0;
  [[nodiscard]] virtual Status EachWith(const char* sql, Parameters parameters,
                                        const OnRow& each) = 0;
  // This is Each for results that do not fit into memory. It must be called inside ReadAtOnce.
  [[nodiscard]] virtual Status Scan(const std::string& sql, const OnRow& each) = 0;

  // Calls `read`, whose statements all see the same committed state.
  [[nodiscard]] virtual Status ReadAtOnce(const std::function<Status()>& read) = 0;

  // Returns the size that retention bounds: SQLite's used pages, or the bytes of PostgreSQL's
  // records and blobs, whose files do not shrink. A writer reports new bytes to CountStored.
  [[nodiscard]] virtual Result<int64_t> UsedBytes() = 0;
  virtual void CountStored(size_t /*bytes*/) {}
};

// This is ReadAtOnce for a function that returns a value.
template <typename Read>
[[nodiscard]] auto ReadConsistently(Database& database, const Read& read) -> decltype(read()) {
  std::optional<decltype(read())> result;
  RETURN_IF_ERROR(database.ReadAtOnce([&]() -> Status {
    result = read();
    return {};
  }));
  return *std::move(result);
}

}  // namespace warpsmith
