// The classes of credits: each job that a worker holds takes one, of one class.
#pragma once

namespace warpsmith {

enum class Credit {
  // As many as the worker asks for, for any job.
  kCommon,
  // One for each of its lanes, for lists of high priority. Episodes of a language model hold common
  // credits for an hour while their lanes are mostly idle, and somebody waits for such a list.
  kUrgent,
  // These are for episodes of a trained language model, which mostly wait for a reply. The room of
  // the model's servers limits them, and not the worker's devices (admission.h).
  kSampling,
};

// in the order of their use
constexpr Credit kCredits[] = {Credit::kSampling, Credit::kCommon, Credit::kUrgent};

}  // namespace warpsmith
