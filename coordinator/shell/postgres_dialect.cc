#include "coordinator/shell/postgres_dialect.h"

#include <algorithm>
#include <cctype>
#include <regex>

namespace warpsmith {
std::string PostgresStatement(const std::string& sql) {
  std::string numbered;
  int highest = 0;
  for (size_t at = 0; at < sql.size(); ++at) {
    if (sql[at] != '?') {
      numbered += sql[at];
      continue;
    }
    numbered += '$';
    // In SQLite, a bare `?` follows the highest number so far.
    if (std::isdigit(static_cast<unsigned char>(sql[at + 1])) != 0)
      highest = std::max(highest, std::stoi(sql.substr(at + 1, 3)));
    else
      numbered += std::to_string(++highest);
  }
  return std::regex_replace(numbered,
                            std::regex(R"( INDEXED BY \w+|CROSS (?=JOIN \w+ (ON|USING)\b))"), "");
}

}  // namespace warpsmith
