// The settings of `warpsmith score`. command.cc describes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/warpsmith/commands.h"

namespace warpsmith {

struct ScoreOptions {
  std::string problems;
  std::vector<uint64_t> levels;     // Empty means all levels, or 1 to 3 of a KernelBench clone.
  std::vector<std::string> chosen;  // These are numbers, ranges or names. Empty means all.
  bool exact_sizes = false;
  ProtocolOptions rules;
  std::optional<double> tolerance;
  std::string host_code;  // If set, this replaces each task's `host_code`.
  std::string depth = "measure";

  std::vector<std::string> answers;
  size_t samples = 0;  // 0 means all answers, or one episode.

  std::string model;
  std::string models;
  std::string url;
  std::string key_env;
  int turns = 1;
  std::optional<int64_t> max_tokens;
  std::optional<int64_t> context_tokens;
  std::optional<double> temperature;
  std::optional<uint64_t> seed;
  std::string form;
  std::vector<std::string> tools;
  bool archive = false;
  bool seed_kernel = false;
  bool same_model = false;

  // These choose the weights of a trained run instead of a served model.
  std::optional<uint64_t> run;
  std::optional<uint64_t> step;
  bool best = false;

  std::string agent;
  // These limit one episode of an agent.
  std::optional<int64_t> evaluations;
  std::optional<int64_t> model_calls;
  std::optional<double> minutes;

  std::vector<std::string> against;  // Empty means `compile`, except by KernelBench's protocol.
  std::string device = "auto";
  std::string coordinator;
  std::string out;  // Empty means scores/NAME.
  bool json = false;
};

}  // namespace warpsmith
