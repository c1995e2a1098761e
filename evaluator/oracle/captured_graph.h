// A CUDA graph of what libtorch enqueues. It needs libtorch's CUDA half, which the oracle opens
// only where there is a GPU: so this is a library of its own, warpsmith-graphs.so, opened after
// that.
#pragma once

#include <functional>
#include <string>

namespace warpsmith {

class CapturedGraph {
 public:
  virtual ~CapturedGraph() = default;
  // Enqueued once, on the current stream. False: `why` says what libtorch said.
  virtual bool Replay(std::string& why) = 0;
};

// Calls `run` twice on a stream of its own: to make the libraries ready, and captured. What it
// keeps of the second call is what every replay writes again. Null: `why` says what libtorch said.
// The name in the library is kCaptureGraph.
using CaptureGraph = CapturedGraph*(int device_index, const std::function<void()>& run,
                                    std::string& why);
inline constexpr const char* kCaptureGraph = "warpsmith_capture_graph";
inline constexpr const char* kGraphsLibrary = "warpsmith-graphs.so";  // beside the programs

}  // namespace warpsmith
