// The C interface of the recording runtime. The stand-in for torch/extension.h includes it, and the
// Python tracer calls the same functions in librecorder.so through ctypes.
//
// A process records one case, on one thread. Every case gets a new process, so it
// starts from a fresh state. Functions marked [[noreturn]] write the Recording as one line of
// JSON and end the process with status 0. A fault, an abort, a call of exit() in host code and an
// exceeded limit end the process in the same way.
#pragma once

#include <stddef.h>
#include <stdint.h>

extern "C" {

// Starts the case that `request` (a RecordRequest in JSON) describes. The Recording goes to the
// descriptor `reply_fd`. From here on, the standard streams of C and C++ feed its `output`.
void warpsmith_begin_case(const char* request, int reply_fd);

// Returns the address of a new scratch allocation. `dtype` is a Dtype's word, such as "float32".
// A `line` of 0 selects warpsmith_source_line().
uint64_t warpsmith_allocate(uint64_t bytes, const char* dtype, uint32_t line);

// Appends a RecordedStep, given in JSON, after all earlier launches, transfers and steps.
void warpsmith_append_step(const char* step);

// These append a TritonKernel, and replace the list of Tuning. Both are given in JSON.
void warpsmith_append_triton_kernel(const char* kernel);
void warpsmith_set_tunings(const char* tunings);

// A CUDA graph is a list of steps with a number from 1. `warpsmith_capture` makes later steps go to
// a graph, or with 0 to the current call, and returns where they went before. `warpsmith_replay`
// appends a graph's steps.
uint32_t warpsmith_new_graph();
uint32_t warpsmith_capture(uint32_t graph);
void warpsmith_replay(uint32_t graph);

// Notes that host code has used the `value` of the request's buffer with this index.
void warpsmith_read_input(uint32_t input);

// Returns 1 if the recording is small enough for another call of a ModelNew, and 0 otherwise.
int warpsmith_has_room();

// Ends a call with its `results`, and begins a RecordedCall with `arguments`. Both are JSON lists.
void warpsmith_next_call(const char* results, const char* arguments);

// Appends text to the Recording's `output` during the first call.
void warpsmith_print(const char* text, size_t bytes);

// Returns the number of steps so far.
uint64_t warpsmith_step_count();

// Returns the line of the innermost call in the author's C++ source, or 0 if there is none.
uint32_t warpsmith_source_line();

// Ends the case successfully. `results` is a JSON list of RecordedTensor.
[[noreturn]] void warpsmith_finish_case(const char* results);

// These end the case with the Recording's `problem` or `error`. The message gets the prefix
// "line N: " if warpsmith_source_line() finds a line. `kind` is a RejectionKind's word.
[[noreturn]] void warpsmith_reject(const char* problem, const char* kind);
[[noreturn]] void warpsmith_fail(const char* error);

// Ends the case with the Recording's `compileError`.
[[noreturn]] void warpsmith_fail_compilation(const char* error);

}  // extern "C"
