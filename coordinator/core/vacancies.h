// The workers that have room for a job, the least loaded first. The order is kept from step to
// step, and only who has changed takes a new place. Workers with the same policies and the same
// devices open are of one sort: where nothing is for one of them, the others are not looked at. So
// a job costs the same among a thousand workers as among ten. Only who has what a job needs and may
// not take it all the same, as for want of weights, is looked at in each step.
#pragma once

#include <array>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/core/credit.h"
#include "coordinator/core/workers.h"

namespace warpsmith {

// Pure; not shared among threads. A worker stays where it is in memory until it is removed.
class Vacancies {
 public:
  // It is new, has another offer, or other devices of it are closed.
  void Sort(Worker& worker);
  // It holds more or less than before, or is heard again.
  void Changed(const Worker& worker);
  void Remove(const Worker& worker);

  // Nothing: it is to get no job, and is left out until it has Changed.
  using Load = std::function<std::optional<double>(const Worker&)>;
  enum class Look {
    kTook,       // it takes its new place, and may come again
    kPassed,     // another of its sort may take something
    kWrongSort,  // none of them can
    kAllGiven,   // nobody can
  };
  // Looks at workers in order until none is left. False: none took anything.
  bool Round(Credit credit, const Load& load, const std::function<Look(Worker&)>& look);

 private:
  template <typename T>
  using ByCredit = std::array<T, std::size(kCredits)>;

  struct Seat {
    double load = 0;
    Worker* worker = nullptr;
    bool operator<(const Seat& other) const {
      return load != other.load ? load < other.load : worker->id < other.worker->id;
    }
  };
  // All that decides whether a worker meets the Needs of a queue.
  struct Equipment {
    std::vector<std::string> policies;
    std::vector<DeviceFacts> devices;  // without what tells two of a make apart
    std::set<int32_t> closed;
    std::vector<MissingPart> lacks;
    bool operator==(const Equipment&) const = default;
  };
  struct Row {
    Equipment equipment;
    size_t workers = 0;
    ByCredit<std::set<Seat>> seats = {};
  };
  struct Entry {
    Worker* worker = nullptr;
    Row* row = nullptr;
    ByCredit<std::optional<std::set<Seat>::iterator>> seat = {};
    ByCredit<bool> changed = {};
  };

  void Changed(Entry& entry, size_t credit);
  static void Unseat(Entry& entry, size_t credit);
  static void Reseat(Entry& entry, size_t credit, const Load& load);
  static void LeaveRow(Entry& entry);
  void DropEmptyRows();  // never within a round

  std::list<Row> rows_;                     // one a sort
  std::map<const Worker*, Entry> entries_;  // never walked: addresses have no order to rely on
  ByCredit<std::vector<Entry*>> changed_;
};

}  // namespace warpsmith
