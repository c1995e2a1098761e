// warpsmith-policy --fd F [--models FILE] [--devices N]: writes candidates for the supervisor that
// started it.
#include <utility>

#include "common/model/episodes/agent_steps.h"
#include "common/model/runs/policy_kind.h"
#include "common/runtime/child_flags.h"
#include "common/runtime/log.h"
#include "common/runtime/subprocess.h"
#include "generator/aten/shell/default_kernels.h"
#include "policy/agent/agent_policy.h"
#include "policy/grammar/families.h"
#include "policy/grammar/random_policy.h"
#include "policy/llm/llm_policy.h"
#include "policy/search/shell/fusion_spaces.h"
#include "policy/search/shell/search_policy.h"
#include "policy/shell/policy_server.h"
#include "policy/torch/grammar_policy.h"

namespace warpsmith {
namespace {

std::unique_ptr<Policy> Make(const PolicySpec& spec, Policy::Answer answer, ModelRoom& models) {
  if (!CheckPolicy(spec)) return nullptr;
  if (spec.kind == "grammar") return std::make_unique<GrammarPolicy>(spec, std::move(answer));
  if (spec.kind == "random")
    return std::make_unique<RandomPolicy>(spec, std::move(answer), Families());
  if (spec.kind == "search")
    return std::make_unique<SearchPolicy>(spec, std::move(answer), OpenFusionSpaces);
  if (!AgentOf(spec).empty())
    return std::make_unique<AgentPolicy>(spec, std::move(answer), models, OpenDefaultKernels);
  if (spec.kind == "llm" || spec.kind == kTrainedLlm)
    return std::make_unique<LlmPolicy>(spec, std::move(answer), models, OpenDefaultKernels);
  return nullptr;
}

struct Start {
  UniqueFd parent;
  std::string models;
  int devices = 1;
};

Result<Start> ReadStart(int argc, char** argv) {
  ASSIGN_OR_RETURN(const ChildFlags flags,
                   ChildFlags::Read(argc, argv, {"--fd", "--models", "--devices"}));
  Start start;
  if (flags.Has("--models")) {
    ASSIGN_OR_RETURN(start.models, flags.Text("--models"));
  }
  if (flags.Has("--devices")) {
    ASSIGN_OR_RETURN(start.devices, flags.Whole("--devices"));
  }
  ASSIGN_OR_RETURN(start.parent, flags.Descriptor("--fd"));
  return start;
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  warpsmith::InitLog("policy");
  auto start = warpsmith::ReadStart(argc, argv);
  if (!start) {
    warpsmith::LogError("usage", {{"is", "warpsmith-policy --fd F [--models FILE]"},
                                  {"why", start.error().message}});
    return warpsmith::ExitStatus(start.error().code);
  }
  warpsmith::RaiseLimitOfOpenFiles();  // Each open request holds a connection.
  warpsmith::FrameSocket parent(std::move(start->parent));
  warpsmith::ModelRoom models(start->models, start->devices);
  const warpsmith::Status served = warpsmith::ServePolicies(
      parent,
      [&](const warpsmith::PolicySpec& spec, warpsmith::Policy::Answer answer) {
        return warpsmith::Make(spec, std::move(answer), models);
      },
      [&](const warpsmith::PolicySpec& spec) { return models.LoadOf(spec); });
  if (served) return 0;
  warpsmith::LogError("stopped", {{"why", served.error().message}});
  return warpsmith::ExitStatus(served.error().code);
}
