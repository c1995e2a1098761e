// The state that the learner's loop keeps for one run.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "learner/core/steps_fetch.h"
#include "learner/core/task_pack_fetch.h"
#include "learner/core/validation_gate.h"
#include "learner/shell/run_intake.h"
#include "learner/shell/run_trainer.h"
#include "schema/coordinator.h"

namespace warpsmith {

// Runs the work, now or on another thread; one at a time, in order.
using Executor = std::function<void(std::function<void()> work)>;

struct LearnerRun {
  // kUnopened and kUnsaved: failed in a way that may pass, tried again at next_attempt.
  // kKeeping applies a round's verdict. After kUnkept, the next verdict tries that again.
  // kPaused: the reward function failed, or the trainer failed repeatedly. RetryStep ends it.
  enum class State {
    kOpening,
    kUnopened,
    kReady,
    kFetching,
    kPaused,
    kTraining,
    kSaving,
    kUnsaved,
    kKeeping,
    kUnkept,
    kFailed
  };
  struct PendingReport {
    CheckpointDurable checkpoint;
    TimePoint next{};
  };

  TrainRun order;
  uint64_t number = 0;  // of this opening; what is left of an earlier one is ignored
  State state = State::kOpening;
  std::shared_ptr<RunTrainer> trainer;
  std::optional<RunIntake> intake;
  std::optional<uint64_t> end_seq;
  std::optional<WeightsAnnouncement> announcement;  // There is none while steps are repeated.
  TimePoint next_announcement{};
  TimePoint next_taken{};
  uint64_t sent_signals = 0;  // as GroupSignals::count
  TimePoint next_trained{};
  std::string why_untrained;
  SamplerFacts facts;
  std::string waits;                  // why the last attempt failed, until one succeeds
  uint32_t failure = 0;               // as in RunWaits
  int trainer_failures = 0;           // It counts the attempts in a row at one piece of work.
  std::optional<State> before_pause;  // It is set if the trainer caused the pause.
  TimePoint next_waits{};
  std::string refusal;  // of a run that has failed
  TimePoint next_refusal{};
  std::map<PolicyVersion, PendingReport> reports;  // not acknowledged
  std::optional<TimePoint> next_poll;              // It is set while a checkpoint is being written.
  bool reported_wait = false;  // The coordinator was last told that the run waits.
  bool stream_ok = true;
  TimePoint next_read{};                    // while it is not
  std::shared_ptr<StepJob> job;             // until its step is in the journal
  std::optional<StepsFetch> fetch;          // of what its batch lacks
  std::optional<TaskPackFetch> task_fetch;  // It precedes the opening.
  TimePoint next_attempt{};
  ValidationGate gate;
  std::vector<ValidatedWeights> weights_aside;  // They are those of the gate's `aside`.
  std::optional<WeightsValidated> verdict;      // It waits until the trainer is free.
  uint32_t best_round = 0;
  TimePoint next_validation_request{};

  [[nodiscard]] bool AwaitsValidation() const {
    return announcement && intake->saved() &&
           gate.Holds(intake->line().current(), intake->complete());
  }
  [[nodiscard]] std::optional<ValidateWeights> ValidationRequest() const {
    if (!announcement || (gate.aside().empty() && !intake->saved())) return std::nullopt;
    auto request = gate.Request(intake->line().current(), intake->complete());
    if (!request) return std::nullopt;
    request->run = order.run;
    request->best_round = best_round;
    return request;
  }
};

using LearnerRuns = std::map<RunId, std::unique_ptr<LearnerRun>>;

}  // namespace warpsmith
