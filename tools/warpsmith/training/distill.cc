#include "tools/warpsmith/training/distill.h"

#include <fmt/format.h>

#include "common/model/devices/device_kind.h"
#include "tools/warpsmith/process/programs.h"
#include "tools/warpsmith/subcommand.h"
#include "tools/warpsmith/tasks/shipped_files.h"
#include "tools/warpsmith/training/engine_module.h"

namespace warpsmith {
namespace {

constexpr const char* kDistillExitStatus =
    "0 written; 1 too little usable data; 2 bad input; 4 the coordinator is unreachable.";

struct DistillOptions {
  std::vector<std::string> suites;
  std::string output;
  std::string families;  // The names are separated by commas. An empty list selects all tasks.
  std::string device = "auto";
  std::string coordinator;
  uint64_t seed = 1;
  int width = 128;
  int layers = 4;
  int steps = 2500;
  int sample = 48;
  bool fastest = false;
  bool shell = false;
};

constexpr int kTinyWidth = 96, kTinyLayers = 3, kTinySteps = 1500;

struct TinyModelOptions {
  std::string suite;
  DistillOptions pipeline{.width = kTinyWidth, .layers = kTinyLayers, .steps = 0};
};

Result<int> RunDistill(const DistillOptions& options) {
  ASSIGN_OR_RETURN(const std::string self, OwnProgram("warpsmith"));
  std::vector<std::string> arguments{"--program=" + self,
                                     "--out=" + options.output,
                                     "--families=" + options.families,
                                     "--device=" + options.device,
                                     "--coordinator=" + options.coordinator,
                                     fmt::format("--seed={}", options.seed),
                                     fmt::format("--width={}", options.width),
                                     fmt::format("--layers={}", options.layers),
                                     fmt::format("--steps={}", options.steps),
                                     fmt::format("--sample={}", options.sample)};
  if (options.fastest) arguments.emplace_back("--fastest");
  if (options.shell) arguments.emplace_back("--shell");
  arguments.emplace_back("--");
  for (const std::string& name : options.suites) {
    ASSIGN_OR_RETURN(const std::string suite, FindSuiteFile(name));
    arguments.push_back(suite);
  }
  return RunEngineModule("distill", arguments);
}

Result<int> RunTinyModel(const TinyModelOptions& options) {
  DistillOptions pipeline = options.pipeline;
  pipeline.suites = {options.suite};
  if (pipeline.steps == 0) pipeline.steps = kTinySteps;
  return RunDistill(pipeline);
}

void AddPipelineFlags(CLI::App* command, DistillOptions* options,
                      const std::vector<std::string_view>& devices) {
  command->add_option("--sample", options->sample, "number of tasks whose kernels are judged")
      ->check(CLI::Range(2, 100'000))
      ->capture_default_str();
  command->add_flag("--fastest", options->fastest,
                    "imitate only each task's fastest schedule, which leaves RL little to explore");
  command->add_flag(
      "--shell", options->shell,
      "reply with commands that save and measure the kernel, for training through an agent");
  command->add_option("--seed", options->seed, "seed of the weights and the data order")
      ->capture_default_str();
  command->add_option("--device", options->device, "device that the kernels are written for")
      ->check(CLI::IsMember(Texts(devices)))
      ->capture_default_str();
  AddCoordinator(command, &options->coordinator);
}

}  // namespace

void AddDistill(CLI::App* app, Invocation* action) {
  auto tiny = Add<TinyModelOptions>(app, action, "tiny-model",
                                    "train the built-in tiny language model; needs `warpsmith up`",
                                    "warpsmith tiny-model tasks/train-01.yaml tiny\n\nSee "
                                    "docs/training.md#training-from-random-weights.",
                                    kDistillExitStatus, RunTinyModel);
  DistillOptions& pipeline = tiny.options->pipeline;
  tiny.app->add_option("suite", tiny.options->suite, "suite of training tasks")->required();
  tiny.app->add_option("folder", pipeline.output, "new folder, or that of an interrupted call")
      ->required();
  tiny.app->add_option("--steps", pipeline.steps, fmt::format("training steps (0: {})", kTinySteps))
      ->check(CLI::Range(0, 1'000'000));
  AddPipelineFlags(tiny.app, &pipeline, DeviceWords());

  auto [distill, options] = Add<DistillOptions>(
      app, action, "distill", "train a language model of any size from random weights",
      "warpsmith distill synthetic/train-*.yaml --out student\n\nSee "
      "docs/training.md#training-from-random-weights.",
      kDistillExitStatus, RunDistill);
  distill->add_option("suites", options->suites, "suites from `warpsmith synthesize`")->required();
  distill->add_option("-o,--out", options->output, "new folder, or that of an interrupted call")
      ->required();
  distill->add_option("--families", options->families,
                      "use only tasks whose operators are all of these families, as in "
                      "elementwise,matmul (default: all tasks)");
  distill->add_option("--width", options->width, "hidden size of the model, a multiple of 32")
      ->check(CLI::Range(32, 4096))
      ->capture_default_str();
  distill->add_option("--layers", options->layers, "transformer layers")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  distill->add_option("--steps", options->steps, "training steps")
      ->check(CLI::Range(1, 10'000'000))
      ->capture_default_str();
  AddPipelineFlags(distill, options.get(), RealDeviceWords());
}

}  // namespace warpsmith
