// The table that `warpsmith doctor` prints.
#pragma once

#include <string>

#include "common/base/result.h"
#include "common/runtime/files.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {

class Findings {
 public:
  void Good(const std::string& what, const std::string& detail) {
    table_.Add({"ok", what, detail});
  }
  // If the part is not `needed`, its absence only costs a feature.
  void Lacks(const std::string& what, const std::string& advice, bool needed) {
    table_.Add({needed ? "LACKS" : "note", what, advice});
    broken_ = broken_ || needed;
  }

  // Prints the table and a verdict that begins with `subject`, and returns the exit status.
  [[nodiscard]] Result<int> Report(const std::string& subject) const {
    const char* verdict = broken_ ? " not ready: see the lines with LACKS.\n" : " ready.\n";
    RETURN_IF_ERROR(WriteStdout(Printable(table_.ToString()) + "\n" + subject + verdict));
    return broken_ ? ExitStatus(ErrorCode::kMissing) : 0;
  }

 private:
  Table table_{{"", "part", "result"}};
  bool broken_ = false;
};

}  // namespace warpsmith
