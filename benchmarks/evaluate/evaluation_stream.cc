// Judges a stream of distinct candidates as a worker does, several at once, and prints one line of
// JSON for each: what was planted, how it ended, when. benchmarks/evaluate/run makes figures of it.
//
//   evaluation_stream SUITE [--device D] [--count N] [--seconds S] [--seed S] [--texts FILE]
//
// The grammar writes them with choices drawn at random. Of ten, seven stay as they are, two become
// wrong in one element, and one does not compile.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <condition_variable>
#include <fstream>
#include <mutex>
#include <set>

#include "common/base/check.h"
#include "common/base/random.h"
#include "common/suite/plan_file.h"
#include "common/suite/suite_file.h"
#include "common/wire/json.h"
#include "evaluator/shell/process_evaluator.h"
#include "policy/grammar/families.h"

namespace warpsmith {
namespace {

struct Settings {
  std::string suite, device = "auto", texts;
  int count = 500;
  double seconds = 3600;  // after which none is submitted
  uint64_t seed = 1;
};

struct Planted {
  SharedTask task;
  std::string kind, text;  // kind: right, wrong, broken
};

std::string Draw(const Family& family, const Task& task, DeviceKind device, Random& random) {
  std::vector<int32_t> choices;
  for (size_t slot = 0; slot < family.slots().size(); ++slot) {
    const auto allowed = family.Allowed(task, slot, choices);
    size_t choice = random.Below(allowed.size());
    while (allowed[choice] == 0) choice = random.Below(allowed.size());
    choices.push_back(static_cast<int32_t>(choice));
  }
  return family.Write(task, device, choices);
}

// A last launch that ruins one element in the middle of the output.
std::string Spoilt(std::string text, const Task& task) {
  const OutputSpec& y = task.outputs[0];
  text.insert(text.find("*/"), fmt::format("  - {{kernel: spoil, grid: 1, block: 1, "
                                           "args: [{}, rows * cols]}}\n",
                                           y.name));
  return text + fmt::format(
                    "\n__global__ void spoil({}* y, int64_t n) {{\n"
                    "  if (n > 0) y[n / 2] = 3.0f * static_cast<float>(y[n / 2]) + 1.0f;\n"
                    "}}\n",
                    y.dtype == Dtype::kBFloat16 ? "__nv_bfloat16" : "float");
}

Result<std::vector<Planted>> Plant(const Settings& settings, DeviceKind device) {
  ASSIGN_OR_RETURN(const Suite suite, LoadSuite(settings.suite));
  Random random(settings.seed);
  std::set<std::string> seen;
  std::vector<Planted> planted;
  std::vector<std::pair<SharedTask, const Family*>> tasks;
  for (const Task& task : suite.tasks) {
    ASSIGN_OR_RETURN(const Family* family, FindFamily(Families(), task));
    tasks.emplace_back(std::make_shared<const Task>(task), family);
  }
  while (std::ssize(planted) < settings.count) {
    const size_t number = planted.size();
    const auto& [task, family] = tasks[number % tasks.size()];
    std::string text = Draw(*family, *task, device, random);
    for (int i = 0; !seen.insert(text).second; ++i) {
      if (i > 1000)
        return Fail(ErrorCode::kInvalidInput,
                    "the grammar has too few texts for " + task->id.value() + ": lower --count");
      text = Draw(*family, *task, device, random);
    }
    const size_t place = number / tasks.size() % 10;
    std::string kind = "right";
    if (place == 3 || place == 7) kind = "wrong", text = Spoilt(std::move(text), *task);
    if (place == 5) kind = "broken", text += "\n__device__ int missing() { return undeclared; }\n";
    planted.push_back({task, kind, std::move(text)});
  }
  return planted;
}

// What another evaluator needs to judge the candidate on its first timed case.
Json Described(const Planted& planted, DeviceKind device) {
  const auto plan = ParsePlan(planted.text);
  CHECK(plan.has_value(), "the grammar's plans can be read");
  return {{"task", ToJson(*planted.task)},
          {"dims", ToJson(CasesOf(*planted.task, device).at(0).dims)},
          {"plan", ToJson(*plan)},
          {"text", planted.text}};
}

Result<int> Run(const Settings& settings) {
  ProcessEvaluatorOptions options;
  options.device = settings.device;
  ASSIGN_OR_RETURN(const auto evaluator, ProcessEvaluator::Start(std::move(options)));
  const DeviceFacts facts = evaluator->Devices().at(0);
  ASSIGN_OR_RETURN(const std::vector<Planted> planted, Plant(settings, facts.kind));

  constexpr int kAtOnce = 12;
  std::mutex mutex;
  std::condition_variable ended;
  int open = 0;
  std::unique_lock lock(mutex);
  std::chrono::steady_clock::time_point began;
  const auto submit = [&](size_t i, bool counts) {
    ended.wait(lock, [&] { return open < kAtOnce; });
    ++open;
    lock.unlock();
    evaluator->Submit(
        {.task = planted[i].task, .candidate = planted[i].text}, [&, i, counts](Evaluation e) {
          const std::chrono::duration<double> at = std::chrono::steady_clock::now() - began;
          const std::scoped_lock held(mutex);
          if (counts) {
            Json line{{"number", i},
                      {"task", planted[i].task->id.value()},
                      {"planted", planted[i].kind},
                      {"ended", OutcomeLabel(e.outcome)},
                      {"at_s", at.count()}};
            for (const StageTime& stage : e.stages) line["ms"][ToString(stage.stage)] = stage.ms;
            if (const auto* correct = std::get_if<Correct>(&e.outcome))
              line["speedup"] = correct->speedup;
            fmt::print("{}\n", line.dump());
          }
          --open;
          ended.notify_all();
        });
    lock.lock();
  };
  // The first of each task finds out its bounds: what a run pays once is not in the stream.
  std::set<const Task*> known;
  for (size_t i = 0; i < planted.size(); ++i)
    if (known.insert(planted[i].task.get()).second) submit(i, false);
  ended.wait(lock, [&] { return open == 0; });
  fmt::print(
      "{}\n",
      Json{{"device", facts.name}, {"kind", ToString(facts.kind)}, {"tasks", known.size()}}.dump());
  began = std::chrono::steady_clock::now();
  const auto end = began + std::chrono::duration<double>(settings.seconds);
  size_t next = known.size();
  while (next < planted.size() && std::chrono::steady_clock::now() < end) submit(next++, true);
  ended.wait(lock, [&] { return open == 0; });

  if (!settings.texts.empty()) {
    std::ofstream file(settings.texts);
    for (size_t i = known.size(); i < next; ++i)
      if (planted[i].kind == "right") file << Described(planted[i], facts.kind).dump() << "\n";
  }
  return 0;
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  warpsmith::Settings settings;
  CLI::App app("judges a stream of distinct candidates");
  app.add_option("suite", settings.suite)->required();
  app.add_option("--device", settings.device);
  app.add_option("--count", settings.count)->check(CLI::Range(1, 100'000));
  app.add_option("--seconds", settings.seconds);
  app.add_option("--seed", settings.seed);
  app.add_option("--texts", settings.texts, "a file for those that are right, as JSON lines");
  CLI11_PARSE(app, argc, argv);
  const auto done = warpsmith::Run(settings);
  if (done) return *done;
  fmt::print(stderr, "{}\n", done.error().message);
  return 2;
}
