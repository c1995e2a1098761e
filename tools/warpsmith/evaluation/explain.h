// An evaluation in plain words, from its record alone: what was done, with what result, how certain
// that is, and why the verdict is what it is. One screen. Pure.
#pragma once

#include <string>
#include <vector>

#include "schema/client.h"

namespace warpsmith {

std::string Explain(const JudgedCandidate& judged);

// What judged it, one thing each: "device: AMD EPYC (host)", "driver: 550.54".
struct JudgedBy {
  std::string name, value;
  bool operator==(const JudgedBy&) const = default;
};
std::vector<JudgedBy> WhatJudged(const DeviceFacts& device);

// "edge cols=17 rows=3".
std::string CaseText(const Case& one);
// The same with scalars, and how its content was arranged.
std::string TrialText(const Trial& trial);

}  // namespace warpsmith
