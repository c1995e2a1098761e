#include "policy/grammar/writable.h"

#include "common/base/check.h"
#include "common/model/runs/policy_kind.h"
#include "policy/grammar/families.h"

namespace warpsmith {

std::vector<Unwritable> FindUnwritable(std::string_view policy,
                                       std::span<const Task* const> tasks) {
  const PolicyKind* kind = FindPolicyKind(policy);
  CHECK(kind != nullptr, "the policy was checked");
  std::vector<Unwritable> found;
  if (!kind->by_families) return found;
  for (const Task* task : tasks)
    if (const auto family = FindFamily(Families(), *task); !family)
      found.push_back({task->id, family.error().message});
  return found;
}

}  // namespace warpsmith
