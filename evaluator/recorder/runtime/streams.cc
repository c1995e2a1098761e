// The rules of capture follow "Creating a Graph Using Stream Capture" in the CUDA Programming
// Guide. core/stream_order.h applies the rules of ordering to what this file records.
//
// A graph holds only the steps of its capturing streams, and cannot be launched inside another
// capture. A call that CUDA forbids during a capture returns CUDA's error. Of the calls that a
// global capture forbids on other streams, only cudaMalloc and cudaFree fail.
#include "evaluator/recorder/runtime/streams.h"

#include <algorithm>
#include <bit>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/model/tasks/plan.h"
#include "evaluator/recorder/runtime/json_lines.h"
#include "evaluator/recorder/runtime/recorded_case.h"
#include "evaluator/recorder/standin/cuda_runtime_api.h"

namespace warpsmith::recorder {
namespace {

using OperationKind = StreamOperationKind;

constexpr uint64_t kPerThreadHandle = 2;  // The handle of stream n is this plus n.

// A step or an operation of a graph. Stream 0 stands for the stream on which the graph is launched.
struct GraphItem {
  std::string step;  // If this is set, only the line and the stream of `operation` are used.
  StreamOperation operation;
};

// This counts the nodes of each branch of a graph that precede some point of the capture.
using BranchCounts = std::map<uint32_t, uint32_t>;

struct GraphBranch {
  uint32_t stream = 0;  // The branch's items have this stream.
  BranchCounts preceding;
};

struct CapturedGraph {
  uint32_t origin = 0;  // The capture began on this stream.
  bool relaxed = false;
  std::string invalidated_by;
  std::map<uint32_t, GraphBranch> branches;  // There is one for each stream in the capture.
  std::vector<GraphItem> items;
  size_t nodes = 0;
  uint32_t last_launch = 0;  // This event orders the launches of the graph.
};

struct EventState {
  bool recorded = false;
  // The rest is set if the latest record was captured.
  uint32_t graph = 0;
  uint32_t captured_event = 0;
  BranchCounts preceding;
};

// Streams, events and graphs count from 1.
struct StreamState {
  std::vector<bool> is_blocking = {false};
  std::vector<EventState> events = {{}};
  std::vector<CapturedGraph> graphs = {{}};
  std::map<uint32_t, uint32_t> capturing;  // This maps each capturing stream to its graph.
  uint32_t per_thread = 0;
  cudaStream_t current = nullptr;  // This is PyTorch's current stream.
};

StreamState& Streams() {
  static auto& state = *new StreamState;
  return state;
}

uint32_t NewStream(bool blocking) {
  const auto stream = static_cast<uint32_t>(Streams().is_blocking.size());
  Streams().is_blocking.push_back(blocking);
  if (blocking) AppendOperation({.kind = OperationKind::kCreateBlocking, .stream = stream});
  return stream;
}

uint32_t NewEvent() {
  Streams().events.emplace_back();
  return static_cast<uint32_t>(Streams().events.size() - 1);
}

// Returns 0 if the handle is not an event.
uint32_t EventNumber(cudaEvent_t event) {
  return AddressOf(event) < Streams().events.size() ? static_cast<uint32_t>(AddressOf(event)) : 0;
}

cudaError_t InvalidEvent() {
  return SetError(cudaErrorInvalidResourceHandle, "the event does not come from cudaEventCreate");
}

// Returns 0 if the stream is not capturing.
uint32_t GraphOfStream(uint32_t stream) {
  const auto found = Streams().capturing.find(stream);
  return found == Streams().capturing.end() ? 0 : found->second;
}

// Returns 0 unless the event's latest record belongs to a capture in progress.
uint32_t GraphOfEvent(const EventState& event) {
  return GraphOfStream(Streams().graphs[event.graph].origin) == event.graph ? event.graph : 0;
}

cudaError_t Invalidate(uint32_t graph, cudaError_t error, const std::string& why) {
  std::string& cause = Streams().graphs[graph].invalidated_by;
  if (cause.empty()) cause = WithLine(why);
  return SetError(error, why);
}

// Invalidates the graph of each capturing stream for which `selects(stream, graph)` holds.
template <typename Selects>
cudaError_t InvalidateCaptures(cudaError_t error, const std::string& why, const Selects& selects) {
  cudaError_t result = cudaSuccess;
  for (const auto& [stream, graph] : Streams().capturing)
    if (selects(stream, Streams().graphs[graph])) result = Invalidate(graph, error, why);
  return result;
}

cudaError_t CheckCapture(uint32_t graph) {
  const std::string& cause = Streams().graphs[graph].invalidated_by;
  if (cause.empty()) return cudaSuccess;
  return SetError(cudaErrorStreamCaptureInvalidated, "the capture has failed (" + cause + ")");
}

// Returns the error of any use of the stream.
cudaError_t CheckStream(uint32_t stream) {
  if (stream != 0) return CheckCapture(GraphOfStream(stream));
  if (Streams().capturing.empty()) return cudaSuccess;
  return InvalidateCaptures(
      cudaErrorStreamCaptureImplicit,
      "the default stream is used while a blocking stream is capturing; pass the capturing stream",
      [](uint32_t other, const CapturedGraph&) -> bool { return Streams().is_blocking[other]; });
}

void CaptureItem(CapturedGraph& graph, GraphItem item, bool is_node) {
  if (graph.nodes == kMaxRecordedSteps || graph.items.size() == kMaxStreamOperations)
    RejectUnsupported("a CUDA graph has more than " + std::to_string(kMaxRecordedSteps) +
                          " launches, copies and operator calls; move the loop into a kernel",
                      item.operation.line);
  GraphBranch& branch = graph.branches.at(item.operation.stream);
  if (is_node) {
    ++graph.nodes;
    ++branch.preceding[item.operation.stream];
  }
  item.operation.stream = branch.stream;
  graph.items.push_back(std::move(item));
}

void IssueItem(GraphItem item) {
  if (item.step.empty()) return AppendOperation(std::move(item.operation));
  const StepPlace place{.stream = item.operation.stream,
                        .operations_before = warpsmith_operation_count(),
                        .beside_capture = !Streams().capturing.empty()};
  AppendPlacedStep(std::move(item.step), place, item.operation.line);
}

cudaError_t SubmitItem(GraphItem item, bool is_node) {
  if (const cudaError_t error = CheckStream(item.operation.stream)) return error;
  if (const uint32_t graph = GraphOfStream(item.operation.stream))
    CaptureItem(Streams().graphs[graph], std::move(item), is_node);
  else
    IssueItem(std::move(item));
  return cudaSuccess;
}

cudaError_t SubmitEventOperation(OperationKind kind, uint32_t stream, uint32_t event) {
  return SubmitItem({.operation = {.kind = kind, .stream = stream, .event = event}}, false);
}

// The stream joins the event's capture if it is not a part of it yet.
cudaError_t WaitForCapturedEvent(uint32_t stream, const EventState& event) {
  if (const cudaError_t error = CheckCapture(event.graph)) return error;
  if (stream == 0)
    return Invalidate(event.graph, cudaErrorStreamCaptureImplicit,
                      "the default stream waits for a capturing stream, but it cannot be captured");
  if (const uint32_t own = GraphOfStream(stream); own != 0 && own != event.graph) {
    const std::string why = "a capturing stream waits for an event of another capture";
    Invalidate(own, cudaErrorStreamCaptureMerge, why);
    return Invalidate(event.graph, cudaErrorStreamCaptureMerge, why);
  }
  GraphBranch& branch = Streams().graphs[event.graph].branches[stream];
  if (Streams().capturing.emplace(stream, event.graph).second) branch.stream = NewStream(false);
  for (const auto& [other, count] : event.preceding)
    branch.preceding[other] = std::max(branch.preceding[other], count);
  return SubmitEventOperation(OperationKind::kWait, stream, event.captured_event);
}

// Returns a stream whose last node does not precede the end of the capture.
std::optional<uint32_t> UnjoinedStream(CapturedGraph& graph) {
  BranchCounts& joined = graph.branches.at(graph.origin).preceding;
  for (auto& [stream, branch] : graph.branches)
    if (joined[stream] < branch.preceding[stream]) return stream;
  return std::nullopt;
}

}  // namespace

uint32_t StreamNumber(cudaStream_t stream) {
  StreamState& state = Streams();
  const uint64_t handle = AddressOf(stream);
  if (handle < kPerThreadHandle) return 0;
  if (handle == kPerThreadHandle) {
    if (state.per_thread == 0) state.per_thread = NewStream(true);
    return state.per_thread;
  }
  if (handle - kPerThreadHandle >= state.is_blocking.size())
    FailCase("the stream does not come from cudaStreamCreate or from PyTorch");
  return static_cast<uint32_t>(handle - kPerThreadHandle);
}

cudaError_t SubmitStep(std::string step, uint32_t stream, uint32_t line) {
  return SubmitItem({std::move(step), {.line = line, .stream = stream}}, true);
}

cudaError_t SubmitOperation(StreamOperation operation) {
  return SubmitItem({.operation = std::move(operation)}, true);
}

cudaError_t CheckUnsafeCall(const std::string& function) {
  return InvalidateCaptures(cudaErrorStreamCaptureUnsupported,
                            function + " is not allowed during a capture; call it outside",
                            [](uint32_t, const CapturedGraph& graph) { return !graph.relaxed; });
}

extern "C" {

void* warpsmith_current_stream() { return Streams().current; }

void warpsmith_set_current_stream(void* stream) {
  Streams().current = static_cast<cudaStream_t>(stream);
}

uint32_t warpsmith_current_stream_number() { return StreamNumber(Streams().current); }

int warpsmith_append_step(const char* step) {
  return SubmitStep(step, warpsmith_current_stream_number(), 0);
}

void warpsmith_append_operation(const char* text) {
  StreamOperation operation;
  if (!ParseInto(text, operation)) Reject("a stream operation is invalid");
  if (const uint32_t line = warpsmith_source_line()) operation.line = line;
  operation.stream = warpsmith_current_stream_number();
  AppendOperation(std::move(operation));
}

cudaError_t cudaStreamCreateWithFlags(cudaStream_t* stream, unsigned int flags) {
  const uint32_t number = NewStream((flags & cudaStreamNonBlocking) == 0);
  *stream = std::bit_cast<cudaStream_t>(kPerThreadHandle + number);
  return cudaSuccess;
}

cudaError_t cudaEventCreateWithFlags(cudaEvent_t* event, unsigned int /*flags*/) {
  *event = std::bit_cast<cudaEvent_t>(uintptr_t{NewEvent()});
  return cudaSuccess;
}

cudaError_t cudaEventRecord(cudaEvent_t event, cudaStream_t stream) {
  const uint32_t number = EventNumber(event), on = StreamNumber(stream);
  if (number == 0) return InvalidEvent();
  if (const cudaError_t error = CheckStream(on)) return error;
  EventState state{.recorded = true, .graph = GraphOfStream(on)};
  if (state.graph != 0) {
    state.captured_event = NewEvent();
    state.preceding = Streams().graphs[state.graph].branches.at(on).preceding;
  }
  Streams().events[number] = state;
  return SubmitEventOperation(OperationKind::kRecord, on,
                              state.graph != 0 ? state.captured_event : number);
}

cudaError_t cudaStreamWaitEvent(cudaStream_t stream, cudaEvent_t event, unsigned int flags) {
  const uint32_t number = EventNumber(event), on = StreamNumber(stream);
  if (number == 0) return InvalidEvent();
  if (const cudaError_t error = CheckStream(on)) return error;
  const EventState& state = Streams().events[number];
  if (GraphOfEvent(state) != 0) return WaitForCapturedEvent(on, state);
  if (state.graph != 0) return cudaSuccess;  // The record is a part of a finished graph.
  if (const uint32_t graph = GraphOfStream(on);
      graph != 0 && (flags & cudaEventWaitExternal) == 0) {
    if (!state.recorded) return cudaSuccess;
    return Invalidate(graph, cudaErrorStreamCaptureIsolation,
                      "a capturing stream waits for a stream or an event outside of the capture; "
                      "fork each side stream from the capturing stream first");
  }
  return SubmitEventOperation(OperationKind::kWait, on, number);
}

cudaError_t cudaStreamSynchronize(cudaStream_t stream) {
  const uint32_t number = StreamNumber(stream);
  if (const cudaError_t error = CheckStream(number)) return error;
  if (const uint32_t graph = GraphOfStream(number))
    return Invalidate(graph, cudaErrorStreamCaptureUnsupported,
                      "host code synchronizes with a capturing stream");
  AppendOperation({.kind = OperationKind::kSynchronizeStream, .stream = number});
  return cudaSuccess;
}

cudaError_t cudaEventSynchronize(cudaEvent_t event) {
  const uint32_t number = EventNumber(event);
  if (number == 0) return InvalidEvent();
  const EventState& state = Streams().events[number];
  if (const uint32_t graph = GraphOfEvent(state))
    return Invalidate(graph, cudaErrorCapturedEvent, "host code waits for a captured event");
  if (state.graph == 0)
    AppendOperation({.kind = OperationKind::kSynchronizeEvent, .event = number});
  return cudaSuccess;
}

cudaError_t cudaDeviceSynchronize() {
  if (const cudaError_t error = InvalidateCaptures(
          cudaErrorStreamCaptureUnsupported, "host code synchronizes the device during a capture",
          [](uint32_t, const CapturedGraph&) { return true; }))
    return error;
  AppendOperation({.kind = OperationKind::kSynchronizeDevice});
  return cudaSuccess;
}

// The time is constant, so that an autotuner makes the same choice in every recording.
cudaError_t cudaEventElapsedTime(float* milliseconds, cudaEvent_t /*start*/, cudaEvent_t /*end*/) {
  *milliseconds = 1;
  return cudaSuccess;
}

cudaError_t cudaStreamBeginCapture(cudaStream_t stream, cudaStreamCaptureMode mode) {
  const uint32_t origin = StreamNumber(stream);
  if (origin == 0)
    return SetError(cudaErrorStreamCaptureUnsupported,
                    "the default stream cannot be captured; create a stream for the capture");
  if (GraphOfStream(origin) != 0)
    return SetError(cudaErrorIllegalState, "the stream is capturing already");
  Streams().capturing[origin] = static_cast<uint32_t>(Streams().graphs.size());
  Streams().graphs.push_back({.origin = origin,
                              .relaxed = mode == cudaStreamCaptureModeRelaxed,
                              .branches = {{origin, GraphBranch()}},
                              .last_launch = NewEvent()});
  return cudaSuccess;
}

cudaError_t cudaStreamEndCapture(cudaStream_t stream, cudaGraph_t* graph) {
  *graph = nullptr;
  const uint32_t on = StreamNumber(stream), number = GraphOfStream(on);
  if (number == 0) return SetError(cudaErrorIllegalState, "the stream is not capturing");
  CapturedGraph& captured = Streams().graphs[number];
  if (on != captured.origin)
    return Invalidate(number, cudaErrorStreamCaptureUnmatched,
                      "the capture must end on the stream on which it began");
  std::erase_if(Streams().capturing, [&](const auto& entry) { return entry.second == number; });
  if (const cudaError_t error = CheckCapture(number)) return error;
  if (const auto unjoined = UnjoinedStream(captured))
    return Invalidate(number, cudaErrorStreamCaptureUnjoined,
                      "the capture ends before stream " + std::to_string(on) +
                          " has waited for the work of stream " + std::to_string(*unjoined));
  *graph = std::bit_cast<cudaGraph_t>(uintptr_t{number});
  return cudaSuccess;
}

cudaError_t cudaStreamIsCapturing(cudaStream_t stream, cudaStreamCaptureStatus* status) {
  const uint32_t graph = GraphOfStream(StreamNumber(stream));
  if (graph == 0)
    *status = cudaStreamCaptureStatusNone;
  else if (Streams().graphs[graph].invalidated_by.empty())
    *status = cudaStreamCaptureStatusActive;
  else
    *status = cudaStreamCaptureStatusInvalidated;
  return cudaSuccess;
}

// An executable graph has the handle of its graph.
cudaError_t cudaGraphLaunch(cudaGraphExec_t executable, cudaStream_t stream) {
  const uint64_t number = AddressOf(executable);
  const uint32_t on = StreamNumber(stream);
  if (number == 0 || number >= Streams().graphs.size())
    FailCase("a CUDA graph is launched without a successful capture");
  if (const cudaError_t error = CheckStream(on)) return error;
  if (GraphOfStream(on) != 0) RejectUnsupported("a CUDA graph cannot be launched inside a capture");
  const CapturedGraph& graph = Streams().graphs[number];
  AppendOperation({.kind = OperationKind::kWait, .stream = on, .event = graph.last_launch});
  for (GraphItem item : graph.items) {
    if (item.operation.stream == 0) item.operation.stream = on;
    IssueItem(std::move(item));
  }
  AppendOperation({.kind = OperationKind::kRecord, .stream = on, .event = graph.last_launch});
  return cudaSuccess;
}

}  // extern "C"

}  // namespace warpsmith::recorder
