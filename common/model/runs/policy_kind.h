// What a kind of policy is: one entry a kind. Who must know something about a policy asks for the
// property that it depends on, never for the kind's name. A new kind is an entry here, its maker in
// policy/main.cc, and, where it learns, its trainer in learner/main.cc. Pure data; any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/episodes/tool.h"
#include "schema/run.h"

namespace warpsmith {

// Settings that a run file may give a policy, `policy: {kind: KIND, NAME: VALUE}`: whole numbers
// and reals, both ends allowed, and names (letters, digits and ._:/-, 128 at most).
struct PolicyNumber {
  std::string_view name;
  int64_t otherwise, least, most;
};
struct PolicyReal {
  std::string_view name;
  double otherwise, least, most;
};
struct PolicyWord {
  std::string_view name, otherwise;
  std::span<const std::string_view> allowed = {};  // If it is empty, any name is allowed.
};

struct PolicyKind {
  std::string_view name;
  bool learns = false;  // a learner trains it, and workers pull its weights
  std::span<const PolicyNumber> numbers;
  int32_t ids = 0;  // every id that it samples is below; with room for those of the next release
  bool by_families = false;  // writes what families of the grammar can, not for every task
  std::span<const PolicyReal> reals = {};
  std::span<const PolicyWord> words = {};
  bool calls_tools =
      false;  // has the setting `tools`: a list of names (common/model/episodes/tool.h)
  // Its weights are a language model's. Only the learner knows the first version, so no episode
  // starts before that is published, and the run has a language model's defaults.
  bool trains_language_model = false;
  bool by_fusion = false;        // It writes only the tasks that the fusion generator supports.
  bool screens_holdout = false;  // Its screenings also verify and time the holdout cases.
};

// The kind of a language model that the learner trains.
constexpr std::string_view kTrainedLlm = "trained_llm";

std::span<const PolicyKind> AllPolicyKinds();
// Null: there is none of this name.
const PolicyKind* FindPolicyKind(std::string_view name);
std::vector<std::string_view> PolicyNames();

// Kind and settings are known, and the settings in their bounds. kInvalidInput names the field and
// what to write instead.
Status CheckPolicy(const PolicySpec& policy);
// The setting, or what it is otherwise. The policy was checked.
int64_t NumberOf(const PolicySpec& policy, std::string_view name);
double RealOf(const PolicySpec& policy, std::string_view name);
std::string WordOf(const PolicySpec& policy, std::string_view name);
// Those that it may call. Of any policy.
std::vector<const Tool*> ToolsOf(const PolicySpec& policy);
// Returns how many kernels of earlier groups an episode starts from. It is 0 without an archive,
// and for the kinds that cannot have one.
size_t ArchiveSizeOf(const PolicySpec& policy);
// Returns whether episodes continue from the archive's promising kernels. The policy may be
// unchecked.
[[nodiscard]] bool ContinuesFromArchive(const PolicySpec& policy);
// Returns how many consecutive groups form a round, in which they continue from different kernels
// at the same time. It is at least 1.
[[nodiscard]] uint64_t ArchiveParentsOf(const PolicySpec& policy);

// Whether a text can be such a name.
bool IsPolicyWord(std::string_view text);

}  // namespace warpsmith
