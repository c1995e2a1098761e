#include "coordinator/core/shares.h"

#include <algorithm>
#include <utility>

namespace warpsmith {
namespace {

size_t RankOf(Priority priority) {
  switch (priority) {
    case Priority::kHigh: return 0;
    case Priority::kLow: return 2;
    default: return 1;
  }
}

double Share(int64_t leased, uint32_t weight) {
  return static_cast<double>(leased) / std::max(weight, 1u);
}

// Several ordered sets, read as one. What was read may be taken out of its set.
template <typename T>
class Merged {
 public:
  void Add(const std::set<T>& set) {
    if (!set.empty()) rests_.emplace_back(set.begin(), set.end());
  }
  // Null: that was all.
  const T* Next() {
    if (rests_.empty()) return nullptr;
    const auto first = std::ranges::min_element(
        rests_, std::less<T>(), [](const auto& rest) -> const T& { return *rest.first; });
    const T* next = &*first->first++;
    if (first->first == first->second) rests_.erase(first);
    return next;
  }

 private:
  using Iterator = typename std::set<T>::const_iterator;
  std::vector<std::pair<Iterator, Iterator>> rests_;
};

}  // namespace

bool Outranks(Priority first, Priority second) { return RankOf(first) < RankOf(second); }

Priority CappedPriority(Priority priority, const Quota& quota) {
  const Priority highest = quota.max_priority.value_or(Priority::kHigh);
  return Outranks(priority, highest) ? highest : priority;
}

Shares::Place Shares::PlaceOf(uint64_t number, const Entry& entry) {
  return {Share(entry.queue.leased, entry.queue.claim.weight), entry.served, number};
}

Shares::Tenant& Shares::TenantNamed(const std::string& name) {
  auto& [kept_name, tenant] = *tenants_.try_emplace(name).first;
  tenant.name = kept_name;
  return tenant;
}

void Shares::Changed(Tenant& tenant) {
  if (!std::exchange(tenant.changed, true)) changed_.push_back(&tenant);
}

void Shares::Insert(uint64_t number, Entry& entry) {
  entry.tenant = &TenantNamed(TenantOf(entry.queue.claim));
  Changed(*entry.tenant);
  const Priority priority = CappedPriority(entry.queue.claim.priority, entry.tenant->quota);
  entry.level = &entry.tenant->levels[RankOf(priority)];
  entry.tenant->leased += entry.queue.leased;
  entry.level->leased += entry.queue.leased;
  ++entry.tenant->queues;
  if (!entry.queue.open) return;
  entry.level->open[entry.queue.needs].insert(PlaceOf(number, entry));
}

void Shares::Remove(uint64_t number, Entry& entry) {
  Changed(*entry.tenant);
  entry.tenant->leased -= entry.queue.leased;
  entry.level->leased -= entry.queue.leased;
  --entry.tenant->queues;
  if (!entry.queue.open) return;
  const auto open = entry.level->open.find(entry.queue.needs);
  open->second.erase(PlaceOf(number, entry));
  if (open->second.empty()) entry.level->open.erase(open);
}

void Shares::Set(uint64_t number, Queue queue) {
  const auto [entry, fresh] = queues_.try_emplace(number);
  if (!fresh) Remove(number, entry->second);
  entry->second.queue = std::move(queue);
  Insert(number, entry->second);
}

void Shares::Forget(uint64_t number) {
  const auto entry = queues_.find(number);
  if (entry == queues_.end()) return;
  Remove(number, entry->second);
  Relist();  // nothing may point to a tenant that goes
  const auto tenant = tenants_.find(TenantOf(entry->second.queue.claim));
  if (tenant->second.queues == 0 && tenant->second.quota == Quota{}) tenants_.erase(tenant);
  queues_.erase(entry);
}

void Shares::SetQuota(const std::string& name, const Quota& quota) {
  Tenant& tenant = TenantNamed(name);
  const bool changes_classes = tenant.quota.max_priority != quota.max_priority;
  tenant.quota = quota;
  Changed(tenant);
  if (!changes_classes) return;
  for (auto& [number, entry] : queues_) {
    if (entry.tenant != &tenant) continue;
    Remove(number, entry);
    Insert(number, entry);
  }
}

Quota Shares::QuotaOf(const std::string& tenant) const {
  const auto found = tenants_.find(tenant);
  return found == tenants_.end() ? Quota{} : found->second.quota;
}

size_t Shares::TurnRankOf(const Claim& claim) const {
  const std::string tenant = TenantOf(claim);
  return RankOf(PriorityOf(claim)) + (LeasedOf(tenant) >= QuotaOf(tenant).minimum ? kClasses : 0);
}

int64_t Shares::LeasedOf(const std::string& tenant) const {
  const auto found = tenants_.find(tenant);
  return found == tenants_.end() ? 0 : found->second.leased;
}

std::vector<TenantStatus> Shares::Tenants() const {
  std::vector<TenantStatus> tenants;
  for (const auto& [name, tenant] : tenants_)
    tenants.push_back({name, tenant.quota, tenant.leased});
  return tenants;
}

void Shares::Relist() {
  for (Tenant* tenant : changed_) {
    tenant->changed = false;
    Unlist(*tenant);
    List(*tenant);
  }
  changed_.clear();
}

void Shares::Unlist(Tenant& tenant) {
  for (const auto& [needs, order, turn] : tenant.listed) {
    needs->second[order].erase(turn);
    urgent_turns_ -= order == kUrgent;
    if (needs->second[kUsual].empty()) turns_.erase(needs);
  }
  tenant.listed.clear();
}

void Shares::List(Tenant& tenant) {
  if (tenant.leased >= tenant.quota.cap) return;
  const uint32_t weight = tenant.quota.weight;
  for (size_t rank = 0; rank < kClasses; ++rank) {
    Level& level = tenant.levels[rank];
    const Turn usual{tenant.leased >= tenant.quota.minimum,
                     rank,
                     Share(tenant.leased, weight),
                     tenant.served,
                     {tenant.name, rank},
                     &level};
    const Turn even{false, 0, Share(level.leased, weight), level.served, usual.whose, &level};
    for (const auto& [needs, places] : level.open) {
      const auto turns = turns_.try_emplace(needs).first;
      const auto list = [&](Order order, const Turn& turn) {
        tenant.listed.push_back({turns, order, turns->second[order].insert(turn).first});
        urgent_turns_ += order == kUrgent;
      };
      // Only lists need no policy. The last place under a cap is given in turn, or urgent lists
      // could keep the tenant's other work out for ever.
      if (rank == RankOf(Priority::kHigh) && needs.policy.empty() &&
          tenant.leased + 1 < tenant.quota.cap)
        list(kUrgent, usual);
      list(kEven, even);
      list(kUsual, usual);  // last, for with it the entry of its needs may go
    }
  }
}

bool Shares::HasWork(Credit credit) {
  Relist();
  return credit == Credit::kUrgent ? urgent_turns_ > 0 : !turns_.empty();
}

bool Shares::Serve(Credit credit, const std::function<bool(const Needs&)>& takes,
                   const std::function<Answer(uint64_t)>& offer) {
  const auto may_take = [&](const Needs& needs) {
    return (credit != Credit::kUrgent || needs.policy.empty()) && takes(needs);
  };
  const bool even = (common_serves_ + 1) % kEvenTurn == 0;
  const Order order = credit == Credit::kUrgent ? kUrgent : even ? kEven : kUsual;
  Relist();
  Merged<Turn> turns;
  for (const auto& [needs, orders] : turns_)
    if (may_take(needs)) turns.Add(orders[order]);
  const Level* last = nullptr;  // it comes once for each of its needs
  while (const Turn* turn = turns.Next()) {
    if (std::exchange(last, turn->level) == turn->level ||
        !ServeFrom(*turn->level, may_take, offer))
      continue;
    common_serves_ += credit != Credit::kUrgent;
    return true;
  }
  return false;
}

bool Shares::ServeFrom(Level& level, const std::function<bool(const Needs&)>& takes,
                       const std::function<Answer(uint64_t)>& offer) {
  // The open queues of all needs that the worker meets, as one.
  Merged<Place> open;
  for (const auto& [needs, places] : level.open)
    if (takes(needs)) open.Add(places);
  while (const Place* place = open.Next()) {
    const uint64_t number = place->number;
    Entry& entry = queues_.at(number);
    switch (offer(number)) {
      case Answer::kNotHere: break;
      case Answer::kNothing:
        Remove(number, entry);
        entry.queue.open = false;
        Insert(number, entry);
        break;
      case Answer::kTaken:
        Remove(number, entry);
        entry.served = entry.level->served = entry.tenant->served = ++serves_;
        Insert(number, entry);
        return true;
    }
  }
  return false;
}

}  // namespace warpsmith
