// What a prompt's templates are given, as one JSON object. Records stand in it under the names of
// their schema (schema/*.capnp), so that templates can show anything that is known:
//
//   task      schema/task.capnp, with `cases` of this kind of device: role, dims, and the shape of
//             every buffer in numbers; `launcher_signature` declares a launcher's host function;
//             with a `problem`, `module` has `training`, `times_weights` and the `dtype` of its
//             cast
//   form      the form of candidate to ask for: plan, launcher, model_new, triton or
//   triton_model_new device    schema/device.capnp helpers   functions that stand before every
//   candidate: {title, functions: [text]} turn      which one this is, from 1 last      the
//   candidate before; null on turn 1:
//             {turn, candidate, lost, told, advice, evaluation, note, cut_off}
//   best      the same of the best correct one; null where there is none
//   starter   the kernel to improve on, until the model has a correct one; empty: none is shown
//   generated the same with `starter: generated`: the generator's kernel, which was not evaluated
//   archive   correct kernels of earlier episodes, the fastest first; like `last`, with turn 0
//   continues whether the episode continues from the archive's first kernel, which is then the most
//             promising one
//   edits     whether to offer search-and-replace blocks as a reply
//   lines     all earlier turns: {turn, told, note}
//   tools     how often it may call one in this episode; 0: it has none
//   turns_left, max_tokens   including this turn, and of a reply; 0: unknown
//   guide     whether there is room for the guide to optimization
//   brief     whether there is room only for the essentials
//
// Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "common/serving/core/attempts.h"
#include "schema/device.h"
#include "schema/plan.h"
#include "schema/task.h"

namespace warpsmith {

// What is left out when a prompt is too long, each with all before it.
enum class Detail {
  kAll,
  kShortLogs,
  kFastestOfArchive,
  kNoGuide,
  kNoHelpers,
  kNoBestText,
  kNoTexts
};

struct TurnLimits {
  int64_t tool_calls = 0;
  uint32_t turns_left = 0;
  int64_t max_tokens = 0;
};

// Kernels from outside the episode that its prompts show.
struct StartingKernels {
  std::span<const ArchivedKernel> archive = {};
  std::string_view generated = {};
  bool continues = false;     // The episode continues from the archive's first kernel.
  bool offers_edits = false;  // The prompt explains how to reply with edits.
};

// `prelude_page`: devices/device/prelude.md, whose comments say what functions there are.
std::string PromptData(const Task& task, const DeviceFacts& device, const Attempts& attempts,
                       std::string_view prelude_page, const TurnLimits& limits, Detail detail,
                       bool shows_starter = false, std::string_view form = "plan",
                       const StartingKernels& start = {});

// At least as many as any tokenizer makes of such a text.
int64_t MostTokens(std::string_view text);

}  // namespace warpsmith
