// Interprets bytecode for one program at a time. A machine can stop in the middle of a program and
// resume later, which lets one thread interleave several programs.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "devices/ttir/bytecode.h"
#include "devices/ttir/executor.h"

namespace warpsmith::ttir {

// A kernel sees buffer i at the address (i + 1) << 40, and never a real address. An address within
// 512 GiB of a buffer therefore identifies that buffer, and an overrun cannot reach another one.
constexpr int kBufferAddressShift = 40;
constexpr uint64_t BufferAddress(int64_t buffer) {
  return static_cast<uint64_t>(buffer + 1) << kBufferAddressShift;
}

// The machines of one launch share this.
struct LaunchState {
  const Bytecode& code;
  const Launch& launch;
  std::vector<uint64_t> inputs;
  std::atomic<bool> may_preempt = false;  // The first machine that is preempted clears it.
  std::atomic<bool> failed = false;
  std::mutex mutex;            // It guards atomics and the output.
  std::optional<Fault> fault;  // Only the machine that sets `failed` writes it.
};

class Machine {
 public:
  enum class Stop {
    kIdle,       // The machine needs Start.
    kYielded,    // The program may be waiting for another one.
    kPreempted,  // The program is about to store to a buffer that it has loaded from.
    kFailed,     // The launch has a fault.
  };

  explicit Machine(LaunchState& state);

  void Start(const std::array<uint32_t, 3>& program);
  [[nodiscard]] Stop Resume();

 private:
  template <typename T = void>
  T* At(const Operand& operand) const {
    return static_cast<T*>(static_cast<void*>(arena_ + operand.offset));
  }

  // These return false after they have reported a fault.
  bool Fail(const Instruction& instruction, Fault fault);
  bool Poll(const Instruction& instruction);
  bool Access(const Instruction& instruction);
  bool Assert(const Instruction& instruction);

  // Returns the buffer that allows the access, or -1 after it has reported a fault.
  int32_t Resolve(const Instruction& instruction, uint64_t address);
  void AccessRange(const Instruction& instruction, int32_t buffer, size_t first, size_t count);
  bool ShouldPreempt(const Instruction& store);
  void Gather(const Instruction& instruction);
  void Histogram(const Instruction& instruction);
  void Print(const Instruction& instruction);

  LaunchState& state_;
  std::vector<char> memory_;
  char* arena_;
  size_t next_ = 0;
  uint64_t work_ = 0;  // This estimates the elements computed since the last poll.
  std::array<uint32_t, 3> program_ = {};
  std::vector<bool> loaded_;  // It has the buffers that this program has loaded from.
};

}  // namespace warpsmith::ttir
