// Whose job is next, of all who share the cluster:
//  1. tenants below their minimum, then all others; never one that is at its cap;
//  2. the highest class of priority;
//  3. the tenant that holds the fewest leases for its weight, then the one served longest ago;
//  4. of its queues in that class, the same.
// Every 16th job is given without a look at minimum and class: whoever holds least goes first then,
// so that a flood of better placed work slows the rest down and never stops it.
//
// Only queues that have something to give are looked at, and those with the same needs at once:
// what no worker can take costs one look, however much of it waits, and of however many tenants.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "common/model/runs/claim.h"
#include "coordinator/core/workers.h"
#include "schema/client.h"

namespace warpsmith {

// What a worker must have to take any job of a queue.
struct Needs {
  std::string policy;             // that it runs; empty: none
  std::vector<DeviceKind> kinds;  // of device, the best first
  std::string model;              // of the device; empty: any
  DeviceFilter filter;
  DeviceWish Wish(DeviceKind kind) const {
    return {.kind = kind, .model = model, .filter = filter};
  }
  auto operator<=>(const Needs&) const = default;
};

// Returns whether work of the first class is served before work of the second.
[[nodiscard]] bool Outranks(Priority first, Priority second);
// Returns the class in which a tenant with this quota is served.
[[nodiscard]] Priority CappedPriority(Priority priority, const Quota& quota);

// Pure; not shared among threads.
class Shares {
 public:
  static constexpr uint64_t kEvenTurn = 16;

  struct Queue {
    Claim claim;
    Needs needs;
    int64_t leased = 0;
    bool open = false;  // has something to give, as far as is known
  };
  // How things are with a queue. Its number is its name, and decides between equals.
  void Set(uint64_t number, Queue queue);
  // It will not be Set again. Of a tenant without queues only a quota is remembered.
  void Forget(uint64_t number);

  void SetQuota(const std::string& tenant, const Quota& quota);
  Quota QuotaOf(const std::string& tenant) const;
  [[nodiscard]] Priority PriorityOf(const Claim& claim) const {
    return CappedPriority(claim.priority, QuotaOf(TenantOf(claim)));
  }
  // Returns the claim's place in the order of guarantees and classes. The first is 0.
  [[nodiscard]] size_t TurnRankOf(const Claim& claim) const;
  int64_t LeasedOf(const std::string& tenant) const;
  bool AtCap(const std::string& tenant) const { return LeasedOf(tenant) >= QuotaOf(tenant).cap; }
  // Whether its cap lets it use urgent credits.
  bool BelowLastPlace(const std::string& tenant) const {
    return LeasedOf(tenant) + 1 < QuotaOf(tenant).cap;
  }
  std::vector<TenantStatus> Tenants() const;

  enum class Answer {
    kTaken,
    kNotHere,  // this worker may not take what it has
    kNothing,  // it has nothing: it is closed until it is Set again
  };
  // Whether any queue may have something to give for such a credit: else nobody need ask.
  bool HasWork(Credit credit);
  // Offers queues in order until a job is taken; false: none was. `offer` changes no queue here.
  bool Serve(Credit credit, const std::function<bool(const Needs&)>& takes,
             const std::function<Answer(uint64_t)>& offer);

 private:
  static constexpr size_t kClasses = 3;  // the highest first

  struct Place {
    double share = 0;  // leases for its weight
    uint64_t served = 0;
    uint64_t number = 0;
    auto operator<=>(const Place&) const = default;
  };
  // A tenant's work of one class.
  struct Level {
    int64_t leased = 0;
    uint64_t served = 0;
    std::map<Needs, std::set<Place>> open;  // no set is empty
  };
  struct Turn {
    bool served_later = false;
    size_t rank = 0;
    double share = 0;
    uint64_t served = 0;
    std::pair<std::string_view, size_t> whose;  // tenant and class: decides between equals
    Level* level = nullptr;
    bool operator<(const Turn& other) const {
      return std::tie(served_later, rank, share, served, whose) <
             std::tie(other.served_later, other.rank, other.share, other.served, other.whose);
    }
  };
  enum Order { kUsual, kEven, kUrgent, kOrders };
  // The levels that may give something now, by what it needs; none without a usual turn.
  using Turns = std::map<Needs, std::array<std::set<Turn>, kOrders>>;
  struct Listed {
    Turns::iterator needs;
    Order order;
    std::set<Turn>::iterator turn;
  };
  struct Tenant {
    std::string_view name;
    Quota quota;
    int64_t leased = 0;
    uint64_t served = 0;
    size_t queues = 0;
    std::array<Level, kClasses> levels;
    std::vector<Listed> listed;  // in turns_ ...
    bool changed = false;        // ... as it was before
  };
  struct Entry {
    Queue queue;
    uint64_t served = 0;
    Tenant* tenant = nullptr;
    Level* level = nullptr;
  };

  static Place PlaceOf(uint64_t number, const Entry& entry);
  void Insert(uint64_t number, Entry& entry);
  void Remove(uint64_t number, Entry& entry);
  Tenant& TenantNamed(const std::string& name);
  void Changed(Tenant& tenant);
  // Tenants that have changed take their new turns.
  void Relist();
  void Unlist(Tenant& tenant);
  void List(Tenant& tenant);
  bool ServeFrom(Level& level, const std::function<bool(const Needs&)>& takes,
                 const std::function<Answer(uint64_t)>& offer);

  std::map<uint64_t, Entry> queues_;
  std::map<std::string, Tenant> tenants_;
  std::vector<Tenant*> changed_;
  Turns turns_;
  size_t urgent_turns_ = 0;
  uint64_t serves_ = 0;
  uint64_t common_serves_ = 0;  // of which every 16th is even
};

}  // namespace warpsmith
