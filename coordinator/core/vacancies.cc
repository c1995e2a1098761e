#include "coordinator/core/vacancies.h"

#include <algorithm>
#include <queue>
#include <utility>

namespace warpsmith {

void Vacancies::Sort(Worker& worker) {
  Equipment equipment{worker.offer.policies, worker.offer.devices, worker.closed,
                      worker.offer.lacks};
  for (DeviceFacts& device : equipment.devices) {
    device.uuid.clear();
    device.index = 0;
  }
  auto row = std::ranges::find(rows_, equipment, &Row::equipment);
  if (row == rows_.end()) row = rows_.insert(row, Row{std::move(equipment)});
  Entry& entry = entries_[&worker];
  if (entry.row != nullptr) LeaveRow(entry);
  entry.worker = &worker;
  entry.row = &*row;
  ++row->workers;
  Changed(worker);
}

void Vacancies::Changed(const Worker& worker) {
  Entry& entry = entries_.at(&worker);
  for (size_t credit = 0; credit < changed_.size(); ++credit) Changed(entry, credit);
}

void Vacancies::Remove(const Worker& worker) {
  Entry& entry = entries_.at(&worker);
  LeaveRow(entry);
  for (std::vector<Entry*>& changed : changed_) std::erase(changed, &entry);
  entries_.erase(&worker);
  DropEmptyRows();
}

bool Vacancies::Round(Credit of, const Load& load, const std::function<Look(Worker&)>& look) {
  const auto credit = static_cast<size_t>(of);
  DropEmptyRows();
  for (Entry* entry : changed_[credit])
    if (entry->changed[credit]) Reseat(*entry, credit, load);
  changed_[credit].clear();
  // The first of each sort.
  const auto later = [](const Seat& a, const Seat& b) { return b < a; };
  std::priority_queue<Seat, std::vector<Seat>, decltype(later)> firsts;
  const auto add_first = [&](const Row& row) {
    if (!row.seats[credit].empty()) firsts.push(*row.seats[credit].begin());
  };
  for (const Row& row : rows_) add_first(row);
  bool took = false;
  while (!firsts.empty()) {
    Entry& entry = entries_.at(firsts.top().worker);
    firsts.pop();
    const Row& row = *entry.row;
    switch (look(*entry.worker)) {
      case Look::kAllGiven: return took;
      case Look::kWrongSort: continue;
      case Look::kPassed:  // until the next round
        Unseat(entry, credit);
        Changed(entry, credit);
        break;
      case Look::kTook:
        took = true;
        if (entry.row == &row) Reseat(entry, credit, load);  // else it has been sorted anew
        break;
    }
    add_first(row);
  }
  return took;
}

void Vacancies::Changed(Entry& entry, size_t credit) {
  if (!std::exchange(entry.changed[credit], true)) changed_[credit].push_back(&entry);
}

void Vacancies::Unseat(Entry& entry, size_t credit) {
  if (const auto seat = std::exchange(entry.seat[credit], std::nullopt))
    entry.row->seats[credit].erase(*seat);
}

void Vacancies::Reseat(Entry& entry, size_t credit, const Load& load) {
  Unseat(entry, credit);
  entry.changed[credit] = false;
  if (const auto now = load(*entry.worker))
    entry.seat[credit] = entry.row->seats[credit].insert({*now, entry.worker}).first;
}

void Vacancies::LeaveRow(Entry& entry) {
  for (size_t credit = 0; credit < entry.seat.size(); ++credit) Unseat(entry, credit);
  --entry.row->workers;
}

void Vacancies::DropEmptyRows() {
  std::erase_if(rows_, [](const Row& row) { return row.workers == 0; });
}

}  // namespace warpsmith
