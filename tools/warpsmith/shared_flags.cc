#include "tools/warpsmith/shared_flags.h"

#include "common/base/parse.h"

namespace warpsmith {

CLI::Validator WholeNumber(const std::string& what) {
  return {[what](std::string& text) -> std::string {
            const auto number = ParseWhole<uint64_t>(text);
            if (!number) return "'" + text + "' is not a valid number for " + what;
            text = std::to_string(*number);
            return "";
          },
          ""};
}

CLI::Validator RunNumber() { return WholeNumber("a run"); }

CLI::Validator Seconds() {
  return {[](std::string& text) -> std::string {
            std::string number = text;
            uint64_t unit = 1;
            if (number.ends_with('m')) unit = 60;
            if (number.ends_with('h')) unit = 3600;
            if (unit > 1 || number.ends_with('s')) number.pop_back();
            const auto count = ParseWhole<uint32_t>(number);
            if (!count || *count == 0)
              return "'" + text + "' is not a duration: write 90s, 10m or 2h";
            text = std::to_string(*count * unit);
            return "";
          },
          ""};
}

std::vector<CLI::Option*> AddClaim(CLI::App* app, ClaimOptions* claim) {
  return {app->add_option("--priority", claim->priority, "priority class on the cluster")
              ->check(CLI::IsMember({"low", "normal", "high"}))
              ->capture_default_str(),
          app->add_option("--tenant", claim->tenant, "tenant that the work is charged to"),
          app->add_option("--weight", claim->weight, "fair-share weight within the tenant")
              ->capture_default_str(),
          app->add_option("--needs-model", claim->needs.model,
                          "require these words in the device name, such as H200"),
          app->add_option("--needs-architecture", claim->needs.architecture,
                          "require this architecture, such as sm_90"),
          app->add_option("--needs-memory-gb", claim->needs.memory_gb,
                          "require at least this much device memory"),
          app->add_option("--needs-devices", claim->needs.devices,
                          "require a worker with at least this many devices"),
          app->add_flag("--needs-locked-clocks", claim->needs.locked_clocks,
                        "require GPU clocks that clockd locks")};
}

void AddProtocol(CLI::App* app, ProtocolOptions* rules) {
  app->add_option("--protocol", rules->protocol,
                  "judge problems by this project's rules (docs/scoring.md#protocols)")
      ->check(CLI::IsMember({"warpsmith", "kernelbench", "cuda-agent"}));
  app->add_option("--dtype", rules->dtype,
                  "cast a problem's module and inputs, as KernelBench's `precision` does")
      ->check(
          CLI::IsMember(std::vector<std::string>(kProblemDtypes.begin(), kProblemDtypes.end())));
}

ProblemSettings SettingsOf(const ProtocolOptions& rules, bool exact_sizes) {
  const Protocol protocol = ParseWord<Protocol>(rules.protocol).value_or(Protocol::kWarpsmith);
  // KernelBench's published figures include its trivial problems.
  return {exact_sizes, protocol, rules.dtype, protocol == Protocol::kKernelbench};
}

Status CheckFixedRules(const ProtocolOptions& rules, const Task& task) {
  if (rules.dtype.empty() && (rules.protocol.empty() || rules.protocol == ToString(task.protocol)))
    return {};
  return Fail(ErrorCode::kInvalidInput,
              "the task " + task.id.value() +
                  " has its own protocol and dtypes; pass --protocol and --dtype with a "
                  "KernelBench problem, or to `warpsmith import kernelbench`");
}

void AddOps(CLI::App* app, std::string* use) {
  app->add_option("--ops", *use,
                  "what may compute steps beside a solution's kernels: PyTorch and its libraries, "
                  "only cuBLAS and cuDNN, or nothing (default: the task's)")
      ->check(CLI::IsMember({"allowed", "libraries", "none"}));
}

void AddHostCode(CLI::App* app, std::string* mode) {
  app->add_option("--host-code", *mode,
                  "how a Python solution runs; direct and auto are for trusted code (default: the "
                  "task's, which is recorded unless it says otherwise)")
      ->check(CLI::IsMember({"recorded", "direct", "auto"}));
}

}  // namespace warpsmith
