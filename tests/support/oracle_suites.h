// Helpers for tests that read a task from YAML, lint it, and run its own reference as the kernel.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "common/suite/suite_file.h"
#include "evaluator/oracle/lint.h"
#include "tests/support/oracle_rig.h"

namespace warpsmith {

inline Result<Task> ParseTask(const std::string& fields) {
  ASSIGN_OR_RETURN(const Suite suite,
                   ParseSuite("suite: s\ntasks:\n  - id: t\n" + fields, "s.yaml", {}));
  return suite.tasks.at(0);
}

// Returns lint's errors and warnings, one per line.
inline std::string LintText(const Task& task) {
  FakeOracleDevice device;
  const auto reference = Reference::Compile(task, DeviceKind::kHost, 0);
  if (!reference) return "error: " + reference.error().message;
  std::string text;
  for (const TaskProblem& problem : FindTaskProblems(task, *reference, device))
    text += (problem.warning ? "warning: " : "error: ") + problem.text + "\n";
  return text;
}

inline std::string LintText(const std::string& fields) {
  const auto task = ParseTask(fields);
  return task ? LintText(*task) : "static: " + task.error().message;
}

inline CompiledCandidate SingleBlock() {
  CompiledCandidate candidate = OneLaunch();
  candidate.plan.launches[0].grid = {"1"};
  return candidate;
}

// Returns a kernel that runs the task's own reference, which must not take dimensions.
inline FakeBehaviour ReferenceKernel(const Task& task,
                                     const std::function<void(const FakeRun&)>& then = {}) {
  const auto reference = Reference::Compile(task, DeviceKind::kHost, 0);
  return Honest([reference, then](const FakeRun& run) {
    std::vector<TensorView> inputs, outputs;
    for (size_t i = 0; i < run.buffers.size(); ++i) {
      const BufferSpec& buffer = run.plan.buffers[i];
      (buffer.role == BufferRole::kInput ? inputs : outputs)
          .push_back(ViewOfBuffer(run.buffers[i], buffer));
    }
    const auto result = reference->Run({}, inputs, run.plan.buffers);
    ASSERT_TRUE(result) << result.error().message;
    CopyInto(ViewOf(outputs, DeviceKind::kHost, 0), 0, *result, 0);
    if (then) then(run);
  });
}

}  // namespace warpsmith
