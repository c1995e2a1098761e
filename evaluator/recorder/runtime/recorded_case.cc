#include "evaluator/recorder/runtime/recorded_case.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <utility>
#include <vector>

#include "common/model/tasks/plan.h"
#include "evaluator/recorder/core/allocation_addresses.h"
#include "evaluator/recorder/runtime/json_lines.h"
#include "evaluator/recorder/runtime/process_hooks.h"
#include "evaluator/recorder/runtime/streams.h"

namespace warpsmith::recorder {
namespace {

// Host code may form a pointer this far before the first buffer or after the last one.
constexpr uint64_t kAddressMargin = 1 << 20;
constexpr uint64_t kMaxAllocationBytes = uint64_t{1} << 40;
// After the second call of a ModelNew, no call begins once the recording has this much.
constexpr size_t kEnoughSteps = 512;
constexpr size_t kEnoughStepBytes = 1 << 20;

struct CaseState {
  RecordRequest request;
  int reply_fd = -1;
  uint64_t lowest_address = 0, highest_address = 0;
  AllocationAddresses allocations{request};
  Recording recording;
  std::vector<CallJson> calls = {CallJson()};
  uint64_t upload_bytes = 0;  // This counts only the current call.
  size_t steps = 0, step_bytes = 0;
  cudaError_t last_error = cudaSuccess;
  std::string last_error_detail;
};

// The state is never destroyed, because exit handlers use it.
CaseState* current_case = nullptr;

CaseState& State() {
  if (current_case == nullptr) {
    std::fputs("host code called the CUDA runtime before a case began\n", stderr);
    std::abort();
  }
  return *current_case;
}

[[noreturn]] void Reply(std::string_view results) {
  CaseState& state = State();
  if (!state.recording.problem.empty() || !state.recording.error.empty() ||
      !state.recording.compile_error.empty()) {
    if (state.calls.size() > 1)
      for (std::string* message : {&state.recording.problem, &state.recording.error})
        if (!message->empty())
          *message += " (in call " + std::to_string(state.calls.size()) + " of forward)";
    state.calls = {CallJson()};
    state.recording.allocations.clear();
    state.recording.tensor_maps.clear();
    state.recording.triton_kernels.clear();
    state.recording.tunings.clear();
    state.recording.stream_operations.clear();
  }
  state.calls.back().results = results;
  const std::string line = RecordingLine(state.recording, state.calls);
  for (std::string_view left = line; !left.empty();) {
    const ssize_t written = write(state.reply_fd, left.data(), left.size());
    if (written < 0 && errno != EINTR) _exit(1);
    if (written > 0) left.remove_prefix(static_cast<size_t>(written));
  }
  _exit(0);
}

}  // namespace

const RecordRequest& Request() { return State().request; }

void Reject(const std::string& problem, uint32_t line) {
  State().recording.problem = WithLine(problem.substr(0, kMaxOutputBytes), line);
  Reply("[]");
}

void RejectUnsupported(const std::string& problem, uint32_t line) {
  State().recording.problem_kind = RejectionKind::kUnsupported;
  Reject(problem, line);
}

void FailCase(const std::string& error, uint32_t line) {
  CaseState& state = State();
  state.recording.error = WithLine(error.substr(0, kMaxOutputBytes), line);
  if (!state.last_error_detail.empty())
    state.recording.error += " (the last CUDA error was at " + state.last_error_detail + ")";
  Reply("[]");
}

void RejectDeviceRead(const std::string& action, RejectionKind kind) {
  State().recording.problem_kind = kind;
  Reject("host code " + action +
         "; it runs without the buffers' values, so use them only in kernels");
}

bool IsDeviceAddress(uint64_t address) {
  return address >= State().lowest_address && address < State().highest_address;
}

bool IsAllocation(uint64_t address) {
  const auto index = State().allocations.SlotOf(address);
  return index && State().allocations.start(*index) == address;
}

std::string DescribeDeviceAddress(uint64_t address) {
  const RecordRequest& request = Request();
  for (const AddressedBuffer& buffer : request.buffers)
    if (buffer.address != 0 && address - buffer.address <= buffer.bytes)
      return "the buffer '" + buffer.spec.name + "'";
  const auto& allocations = State().recording.allocations;
  const auto index = State().allocations.SlotOf(address);
  if (!index || allocations[*index].line == 0) return "device memory";
  return "the device allocation of line " + std::to_string(allocations[*index].line);
}

std::string WithLine(const std::string& message, uint32_t line) {
  if (line == 0) line = warpsmith_source_line();
  return line == 0 ? message : "line " + std::to_string(line) + ": " + message;
}

cudaError_t AppendStep(RecordedStep step) {
  if (step.line == 0) step.line = warpsmith_source_line();
  const uint32_t stream = std::exchange(step.stream, 0);
  return SubmitStep(StepJson(step), stream, step.line);
}

void AppendPlacedStep(std::string step, const StepPlace& place, uint32_t line) {
  CaseState& state = State();
  std::vector<std::string>& steps = state.calls.back().steps;
  if (steps.size() == kMaxRecordedSteps)
    RejectUnsupported("host code makes more than " + std::to_string(kMaxRecordedSteps) +
                          " launches, copies and operator calls; move the loop into a kernel",
                      line);
  ++state.steps;
  state.step_bytes += step.size();
  steps.push_back(WithPlace(std::move(step), place));
}

void AppendOperation(StreamOperation operation) {
  if (current_case == nullptr) return;
  auto& operations = current_case->recording.stream_operations;
  if (operations.size() == kMaxStreamOperations)
    RejectUnsupported("host code records, waits and synchronizes more than " +
                      std::to_string(kMaxStreamOperations) + " times");
  operations.push_back(std::move(operation));
}

RecordedStep UploadStep(RecordedStep step, std::string_view bytes) {
  State().upload_bytes += bytes.size();
  if (State().upload_bytes > kMaxRecordedUploadBytes)
    RejectUnsupported("host code copies more than " + std::to_string(kMaxRecordedUploadBytes) +
                      " bytes to the device; compute large tables in a kernel");
  step.kind = StepKind::kUpload;
  step.source_pitch = step.bytes;
  step.data = Hexadecimal(bytes);
  return step;
}

uint64_t AddTensorMap(RecordedTensorMap map) {
  auto& maps = State().recording.tensor_maps;
  if (maps.size() == kMaxRecordedSteps)
    RejectUnsupported("host code encodes more than " + std::to_string(kMaxRecordedSteps) +
                      " tensor maps");
  maps.push_back(std::move(map));
  return maps.size() - 1;
}

const RecordedTensorMap* FindTensorMap(uint64_t index) {
  const auto& maps = State().recording.tensor_maps;
  return index < maps.size() ? &maps[index] : nullptr;
}

void NoteError(const std::string& detail, uint32_t line) {
  State().last_error_detail = WithLine(detail, line);
  const std::string note = "CUDA error at " + State().last_error_detail + "\n";
  warpsmith_print(note.data(), note.size());
}

cudaError_t SetError(cudaError_t error, const std::string& detail, uint32_t line) {
  NoteError(detail, line);
  return State().last_error = error;
}

cudaError_t LastError(bool clear) {
  return clear ? std::exchange(State().last_error, cudaSuccess) : State().last_error;
}

std::string Hexadecimal(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  text.reserve(2 * bytes.size());
  for (const unsigned char byte : bytes) {
    text += kDigits[byte >> 4];
    text += kDigits[byte & 15];
  }
  return text;
}

extern "C" {

void warpsmith_begin_case(const char* request, int reply_fd) {
  current_case = new CaseState;
  CaseState& state = *current_case;
  state.reply_fd = reply_fd;
  auto parsed = ParseRequest(request);
  if (!parsed || parsed->scratch_stride == 0) FailCase("the recorder's request is malformed");
  state.request = std::move(*parsed);
  state.allocations = AllocationAddresses(state.request);

  state.lowest_address = state.request.scratch_address;
  state.highest_address = kEndOfDeviceAddresses;
  for (const AddressedBuffer& buffer : state.request.buffers) {
    if (buffer.address == 0) continue;
    state.lowest_address = std::min(state.lowest_address, buffer.address);
    state.highest_address = std::max(state.highest_address, buffer.address + buffer.bytes);
  }
  state.lowest_address -= kAddressMargin;
  state.highest_address += kAddressMargin;
  InstallProcessHooks();
}

uint64_t warpsmith_allocate(uint64_t bytes, const char* dtype, uint32_t line) {
  auto& allocations = State().recording.allocations;
  if (allocations.size() == kMaxRecordedAllocations)
    RejectUnsupported("host code makes more than " + std::to_string(kMaxRecordedAllocations) +
                      " allocations");
  if (bytes > kMaxAllocationBytes)
    Reject("an allocation of " + std::to_string(bytes) + " bytes is too large");
  const auto type = ParseWord<Dtype>(dtype);
  if (!type) RejectUnsupported(std::string("the element type ") + dtype + " is not supported");
  allocations.push_back({bytes, *type, line == 0 ? warpsmith_source_line() : line});
  const uint64_t address = State().allocations.Add(bytes);
  if (State().allocations.end() > kEndOfDeviceAddresses)
    RejectUnsupported("host code allocates more memory in all than the recorder has addresses for");
  return address;
}

void warpsmith_append_deferred_step(const char* step, uint32_t stream, uint32_t operations_before) {
  AppendPlacedStep(step, {.stream = stream, .operations_before = operations_before}, 0);
}

uint32_t warpsmith_operation_count() {
  if (current_case == nullptr) return 0;
  return static_cast<uint32_t>(current_case->recording.stream_operations.size());
}

const char* warpsmith_take_error() {
  static auto& detail = *new std::string;
  State().last_error = cudaSuccess;
  detail = std::exchange(State().last_error_detail, {});
  return detail.c_str();
}

void warpsmith_append_triton_kernel(const char* kernel) {
  if (!ParseInto(kernel, State().recording.triton_kernels.emplace_back()))
    Reject("a Triton kernel's launch options are invalid");
}

void warpsmith_set_tunings(const char* tunings) {
  if (!ParseInto(tunings, State().recording.tunings)) Reject("an autotuner is invalid");
}

void warpsmith_read_input(uint32_t input) {
  std::vector<uint32_t>& read = State().recording.read_inputs;
  if (std::ranges::count(read, input) == 0) read.push_back(input);
}

int warpsmith_has_room() {
  const CaseState& state = State();
  return state.steps < kEnoughSteps && state.step_bytes < kEnoughStepBytes &&
         2 * state.recording.allocations.size() < kMaxRecordedAllocations &&
         8 * state.recording.stream_operations.size() < kMaxStreamOperations &&
         2 * state.recording.tensor_maps.size() < kMaxRecordedSteps;
}

void warpsmith_next_call(const char* results, const char* arguments) {
  State().calls.back().results = results;
  State().calls.emplace_back().arguments = arguments;
  State().upload_bytes = 0;
}

void warpsmith_print(const char* text, size_t bytes) {
  if (State().calls.size() > 1) return;  // Later calls would only repeat the output.
  std::string& output = State().recording.output;
  output.append(text, bytes);
  // The end of the output is kept, because it holds the message that precedes an exit.
  if (output.size() > kMaxOutputBytes) output.erase(0, output.size() - kMaxOutputBytes);
}

uint64_t warpsmith_step_count() { return State().steps; }
void warpsmith_finish_case(const char* results) { Reply(results); }
void warpsmith_reject(const char* problem, const char* kind) {
  State().recording.problem_kind = ParseWord<RejectionKind>(kind).value_or(RejectionKind::kMistake);
  Reject(problem);
}

void warpsmith_fail(const char* error) { FailCase(error); }

void warpsmith_fail_compilation(const char* error) {
  State().recording.compile_error = error;
  Reply("[]");
}

}  // extern "C"

}  // namespace warpsmith::recorder
