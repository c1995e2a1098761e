// The best kernels of a run as a report embeds them. A whole row takes about 10 KB, so only the
// fastest rows stay whole. The others have the member `trimmed`, and keep only the figures that the
// dashboard's task table, headline and roofline table show. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "schema/client.h"

namespace warpsmith {

class ReportRows {
 public:
  static constexpr size_t kMaxWholeRows = 100;

  ReportRows() = default;
  explicit ReportRows(BestTable table) { Add(std::move(table)); }

  // Adds a page of the table.
  void Add(BestTable page);
  // Gives a trimmed row its starter kernel, with which an episode's page compares its candidates.
  void KeepStarter(const BestRow& row);

  [[nodiscard]] bool has_trimmed_rows() const { return !trimmed_.empty(); }
  [[nodiscard]] bool IsTrimmed(const TaskId& task) const { return trimmed_.contains(task); }
  // Returns the evaluation numbers of the whole rows, the fastest first. Confirmed speed-ups rank
  // above screened ones.
  [[nodiscard]] std::vector<uint64_t> FastestNumbers() const;
  // Returns the JSON text of every row by its task.
  [[nodiscard]] std::map<TaskId, std::string> TakeLines() &&;

 private:
  std::multimap<std::pair<bool, double>, BestRow, std::greater<>> whole_;
  std::map<TaskId, std::string> trimmed_;
};

}  // namespace warpsmith
