// Runs the references that could not be traced, in a PyTorch process behind a runner for direct
// execution. That runner is the oracle's own, and never runs a candidate. Like libtorch's settings,
// it exists once per process. Thread-compatible: the oracle's one thread.
#pragma once

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "devices/device/oracle_device.h"
#include "evaluator/oracle/values.h"

namespace warpsmith {

// Starts the runner, which starts no Python until it is needed. The caller must not be confined
// yet, and the device must outlive the last call of the other functions.
[[nodiscard]] Status EnablePythonReferences(OracleDevice& device);

// Calls the problem's `Model`. With `in_fp64`, floating-point inputs and results are in fp64.
// kInvalidInput: the reference failed.
[[nodiscard]] Result<Values> RunPythonReference(const Task& task, const Dims& dims,
                                                const Values& inputs, bool in_fp64);

// Returns the time of the last call, without the copies of its inputs and the IPC round trip.
[[nodiscard]] double LastPythonReferenceUs();

// Frees the device memory of the last case.
void ReleasePythonReference();

}  // namespace warpsmith
