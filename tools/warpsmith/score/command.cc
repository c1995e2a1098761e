#include "tools/warpsmith/score/command.h"

#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/baselines.h"
#include "tools/warpsmith/score/score.h"
#include "tools/warpsmith/shared_flags.h"
#include "tools/warpsmith/subcommand.h"

namespace warpsmith {
namespace {

void AddSamplingFlags(CLI::App* app, ScoreOptions& o, CLI::Option* answers) {
  CLI::Option* url =
      app->add_option("--url", o.url, "address of an OpenAI-compatible server to sample from");
  CLI::Option* models = app->add_option(
      "--models", o.models, "model list (default: WARPSMITH_MODELS, or the running cluster's)");
  url->excludes(models)->excludes("--coordinator");
  models->excludes("--coordinator");
  for (CLI::Option* option :
       {url, models,
        app->add_option("--model", o.model, "model in the model list, or on the server at --url"),
        app->add_option("--key-env", o.key_env,
                        "variable that holds the API key for --url (default: OPENAI_API_KEY for a "
                        "loopback address, and for OPENAI_BASE_URL or else OpenAI)")
            ->needs(url),
        app->add_option("--turns", o.turns,
                        "candidates per episode, with feedback; the best counts")
            ->check(CLI::Range(1, 500))
            ->capture_default_str(),
        app->add_option("--max-tokens", o.max_tokens,
                        "token limit of a reply (default: 8192 or half of a short context, and "
                        "none for an agent)"),
        app->add_option("--context-tokens", o.context_tokens,
                        "token limit of prompt and reply (default: the server's, or 32768)"),
        app->add_option("--temperature", o.temperature,
                        "sampling temperature (default: the server's)"),
        app->add_option("--seed", o.seed, "sampling seed"),
        app->add_option("--form", o.form,
                        "candidate form to ask for, as a run's policy.form (default: model_new for "
                        "KernelBench problems, else plan)"),
        app->add_option("--tools", o.tools, "tools that the model may call, as in compile,verify")
            ->delimiter(',')
            ->allow_extra_args(false),
        app->add_flag("--same-model", o.same_model,
                      "reuse the replies in --out although the server does not prove that its "
                      "weights are unchanged"),
        app->add_flag("--archive", o.archive, "show each episode the best kernels of earlier ones"),
        app->add_flag("--seed-kernel", o.seed_kernel,
                      "show the generator's kernel as a starting point")})
    option->excludes(answers);
}

void AddAgentFlags(CLI::App* app, ScoreOptions& o) {
  CLI::Option* agent =
      app->add_option("--agent", o.agent,
                      "coding agent in the model list, or with --url a shipped one: "
                      "mini-swe-agent, codex or claude-code")
          ->excludes("--answers", "--turns");
  app->add_option("--evaluations", o.evaluations,
                  "an agent's evaluations per episode (default: 30)")
      ->check(CLI::Range(1, 150))
      ->needs(agent);
  app->add_option("--model-calls", o.model_calls,
                  "an agent's model calls per episode (default: 100)")
      ->check(CLI::Range(1, 340))
      ->needs(agent);
  app->add_option("--minutes", o.minutes, "an agent's time per episode (default: 30)")
      ->check(CLI::Range(0.01, 1440.0))
      ->needs(agent);
}

void AddRunFlags(CLI::App* app, ScoreOptions& o) {
  CLI::Option* run =
      app->add_option("--run", o.run,
                      "sample this ended run's newest weights on its cluster, with its policy "
                      "settings")
          ->transform(RunNumber())
          ->excludes("--answers", "--url", "--model", "--models", "--agent");
  CLI::Option* step =
      app->add_option("--step", o.step, "take a step that `warpsmith checkpoints` lists instead")
          ->transform(WholeNumber("a step"))
          ->needs(run);
  app->add_flag("--best", o.best, "take the best validated checkpoint instead")
      ->needs(run)
      ->excludes(step);
}

}  // namespace

void AddScore(CLI::App* app, Invocation* action) {
  auto score = Add<ScoreOptions>(
      app, action, "score", "score a model, an agent or answers: pass@k, fast_p and speed-ups",
      "warpsmith score KernelBench --level 1 --url http://localhost:8000 --samples 4\n  warpsmith "
      "score KernelBench --answers KernelBench/runs/mine\n\nThe command executes the problems' "
      "Python code. Repeat it to resume. See docs/scoring.md.",
      "0 every usable answer has a verdict; 2 bad input, or nothing to score;\n3 "
      "missing dependency; 4 a server failed, or a verdict is missing; 5 out of disk or memory;\n6 "
      "a file in --out is damaged; 70 internal error; 130 interrupted.",
      RunScore);
  ScoreOptions& o = *score.options;
  const auto add_list = [&](const char* flag, auto& values, const char* meaning) {
    return score.app->add_option(flag, values, meaning)->delimiter(',')->allow_extra_args(false);
  };
  score.app
      ->add_option("PROBLEMS", o.problems,
                   "a KernelBench clone, a folder of problems, a data set of rows or definitions, "
                   "or a suite")
      ->required();
  add_list("--level", o.levels, "levels to score, as in 1,2 (default: 1,2,3 of a clone)");
  add_list("--problems", o.chosen, "numbers, ranges or names of problems, as in 1-10,19");
  score.app->add_flag("--exact-sizes", o.exact_sizes,
                      "use the problems' own sizes on the host too");
  score.app->add_option(
      "--tolerance", o.tolerance,
      "one number as rtol and atol; 1e-2 is the rule of KernelBench v0 (default: the task's)");
  AddProtocol(score.app, &o.rules);
  AddHostCode(score.app, &o.host_code);
  score.app
      ->add_option("--depth", o.depth,
                   "how thoroughly to evaluate: verify only, or time with rising precision")
      ->check(CLI::IsMember({"verify", "screen", "measure", "confirm"}))
      ->capture_default_str();
  CLI::Option* answers =
      score.app
          ->add_option(
              "--answers", o.answers,
              "a run folder of KernelBench, a folder with a file or folder per problem, or "
              "JSON lines; may be repeated")
          ->allow_extra_args(false);
  score.app
      ->add_option("--samples", o.samples,
                   "answers per problem (default: 1 from a model, or all of --answers)")
      ->check(CLI::Range(1, 1024));
  std::vector<std::string> baselines{"eager"};
  baselines.insert(baselines.end(), kCompiledBaselines.begin(), kCompiledBaselines.end());
  add_list("--against", o.against,
           "baselines to time in addition to eager PyTorch; eager alone compiles none (default: "
           "compile, or eager with --protocol kernelbench)")
      ->check(CLI::IsMember(baselines));
  score.app->add_option("--device", o.device, "kind of device")
      ->check(CLI::IsMember(Texts(DeviceWords())))
      ->capture_default_str();
  score.app->add_option("--coordinator", o.coordinator,
                        "address of a cluster (default: a running one, or else a private one)");
  score.app->add_option("-o,--out", o.out,
                        "folder for the report, the results and the state (default: scores/NAME)");
  score.app->add_flag("--json", o.json, "print JSON, and the tables to standard error");
  AddSamplingFlags(score.app, o, answers);
  AddAgentFlags(score.app, o);
  AddRunFlags(score.app, o);
}

}  // namespace warpsmith
