#include "devices/ttir/machine.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

namespace warpsmith::ttir {
namespace {

constexpr uint64_t kWorkBetweenPolls = 1 << 20;
constexpr uint64_t kWorkPerInstruction = 32;
constexpr size_t kArenaAlignment = 64;

// Returns the buffer that is nearest to the address, which may not exist.
int64_t NearestBuffer(uint64_t address) {
  return static_cast<int64_t>((address + BufferAddress(0) / 2) >> kBufferAddressShift) - 1;
}

size_t FirstActive(const int32_t* mask, size_t count) {
  return std::find_if(mask, mask + count, [](int32_t active) { return active != 0; }) - mask;
}

std::string FormatValue(PrintFormat::Style style, const void* value) {
  switch (style) {
    case PrintFormat::Style::kTextOnly: break;
    case PrintFormat::Style::kSigned: return std::to_string(*static_cast<const int64_t*>(value));
    case PrintFormat::Style::kUnsigned: return std::to_string(*static_cast<const uint64_t*>(value));
    case PrintFormat::Style::kHexadecimal:
      return fmt::format("{:#x}", *static_cast<const uint64_t*>(value));
    case PrintFormat::Style::kReal: return std::to_string(*static_cast<const double*>(value));
  }
  return "";
}

}  // namespace

Machine::Machine(LaunchState& state)
    : state_(state),
      memory_(state.code.arena_bytes + kArenaAlignment),
      arena_(memory_.data() + (0 - reinterpret_cast<uintptr_t>(memory_.data())) % kArenaAlignment),
      loaded_(state.launch.buffers.size()) {}

void Machine::Start(const std::array<uint32_t, 3>& program) {
  program_ = program;
  std::fill(loaded_.begin(), loaded_.end(), false);
}

bool Machine::Fail(const Instruction& instruction, Fault fault) {
  fault.program = program_;
  fault.line = instruction.line;
  if (!state_.failed.exchange(true)) state_.fault = std::move(fault);
  return false;
}

bool Machine::Poll(const Instruction& instruction) {
  work_ = 0;
  if (state_.launch.expired && state_.launch.expired())
    return Fail(instruction, {.kind = Fault::Kind::kTimeout});
  return !state_.failed;
}

int32_t Machine::Resolve(const Instruction& instruction, uint64_t address) {
  const std::span<const Buffer> buffers = state_.launch.buffers;
  const int64_t nearest = NearestBuffer(address);
  const bool exists = nearest >= 0 && nearest < std::ssize(buffers);
  const uint64_t offset = exists ? address - BufferAddress(nearest) : address;
  const uint32_t bytes = MemoryBytes(instruction.element);
  const bool allowed = exists && buffers[nearest].bytes >= bytes &&
                       offset <= buffers[nearest].bytes - bytes &&
                       (instruction.opcode == Opcode::kLoad || buffers[nearest].writable);
  if (allowed && (offset & (bytes - 1)) == 0) return static_cast<int32_t>(nearest);

  Fault fault{.kind = allowed ? Fault::Kind::kMisaligned : Fault::Kind::kAccess,
              .access = instruction.opcode == Opcode::kLoad    ? Fault::Access::kRead
                        : instruction.opcode == Opcode::kStore ? Fault::Access::kWrite
                                                               : Fault::Access::kAtomic,
              .buffer = exists ? static_cast<int32_t>(nearest) : -1,
              .offset = static_cast<int64_t>(offset),
              .bytes = bytes};
  // A table of pointers in a buffer holds real addresses, which may well be right.
  if (!exists && nearest >= 0 && state_.code.makes_pointers)
    fault = {.kind = Fault::Kind::kUnsupported, .text = "a pointer that was loaded from memory"};
  Fail(instruction, std::move(fault));
  return -1;
}

void Machine::AccessRange(const Instruction& instruction, int32_t buffer, size_t first,
                          size_t count) {
  char* memory = static_cast<char*>(state_.launch.buffers[buffer].data);
  const uint64_t base = BufferAddress(buffer);
  const uint64_t* addresses = At<uint64_t>(instruction.in[0]) + first;
  const int32_t* mask = At<int32_t>(instruction.in[1]) + first;
  const uint32_t bytes = MemoryBytes(instruction.element);
  const auto element = [&](const Operand& operand, size_t i) {
    return At<char>(operand) + (first + i) * StorageBytes(instruction.element);
  };
  if (instruction.opcode == Opcode::kLoad) {
    loaded_[buffer] = true;
    LoadElements(element(instruction.out, 0), memory, base, addresses, mask, count, bytes);
  } else if (instruction.opcode == Opcode::kStore) {
    StoreElements(element(instruction.in[2], 0), memory, base, addresses, mask, count, bytes,
                  state_.launch.reversed);
  } else {
    const std::lock_guard lock(state_.mutex);
    for (size_t i = 0; i < count; ++i) {
      uint64_t updated = 0;
      char* old = element(instruction.out, i);
      LoadElements(old, memory, base, addresses + i, mask + i, 1, bytes);
      instruction.loop(&updated, old, element(instruction.in[2], i), element(instruction.in[3], i),
                       1, 0);
      StoreElements(&updated, memory, base, addresses + i, mask + i, 1, bytes, false);
    }
  }
}

// Nearly every access stays in one buffer, which a single vectorized pass proves.
bool Machine::Access(const Instruction& instruction) {
  const uint64_t* addresses = At<uint64_t>(instruction.in[0]);
  const int32_t* mask = At<int32_t>(instruction.in[1]);
  const size_t count = instruction.count, first = FirstActive(mask, count);
  const uint32_t bytes = MemoryBytes(instruction.element);
  if (first < count) {
    const int32_t buffer = Resolve(instruction, addresses[first]);
    if (buffer < 0) return false;
    if (AllInside(addresses, mask, count, BufferAddress(buffer),
                  state_.launch.buffers[buffer].bytes - bytes, bytes)) {
      AccessRange(instruction, buffer, 0, count);
      return true;
    }
  }
  if (instruction.opcode != Opcode::kStore)
    std::memset(At(instruction.out), 0, count * StorageBytes(instruction.element));
  for (size_t i = first; i < count; ++i) {
    if (mask[i] == 0) continue;
    const int32_t buffer = Resolve(instruction, addresses[i]);
    if (buffer < 0) return false;
    AccessRange(instruction, buffer, i, 1);
  }
  return true;
}

bool Machine::ShouldPreempt(const Instruction& store) {
  if (!state_.may_preempt) return false;
  const size_t first = FirstActive(At<int32_t>(store.in[1]), store.count);
  if (first == store.count) return false;
  const int64_t buffer = NearestBuffer(At<uint64_t>(store.in[0])[first]);
  return buffer >= 0 && buffer < std::ssize(loaded_) && loaded_[buffer] &&
         state_.may_preempt.exchange(false);
}

bool Machine::Assert(const Instruction& instruction) {
  const int32_t* conditions = At<int32_t>(instruction.in[0]);
  const int32_t* end = conditions + instruction.count;
  if (std::find(conditions, end, 0) == end) return true;
  return Fail(instruction, {.kind = Fault::Kind::kAssertion,
                            .text = state_.code.assertions[instruction.immediate]});
}

// An index that is out of range has an unspecified result in Triton. Here it wraps.
void Machine::Gather(const Instruction& instruction) {
  const size_t sources = instruction.layout[1].size, indices = instruction.layout[2].size;
  const size_t inner = instruction.layout[3].size, bytes = StorageBytes(instruction.element);
  for (size_t i = 0; i < instruction.count; ++i) {
    const size_t index = At<uint32_t>(instruction.in[1])[i] % sources;
    const size_t from = (i / (indices * inner) * sources + index) * inner + i % inner;
    std::memcpy(At<char>(instruction.out) + i * bytes, At<char>(instruction.in[0]) + from * bytes,
                bytes);
  }
}

void Machine::Histogram(const Instruction& instruction) {
  int32_t* bins = At<int32_t>(instruction.out);
  std::fill_n(bins, instruction.immediate, 0);
  work_ += instruction.immediate;
  for (size_t i = 0; i < instruction.count; ++i) {
    const uint32_t value = At<uint32_t>(instruction.in[0])[i];
    if (At<int32_t>(instruction.in[1])[i] != 0 && value < instruction.immediate) ++bins[value];
  }
}

void Machine::Print(const Instruction& instruction) {
  std::string* output = state_.launch.output;
  if (output == nullptr) return;
  const PrintFormat& format = state_.code.prints[instruction.immediate];
  const std::lock_guard lock(state_.mutex);
  for (size_t i = 0; i < instruction.count && output->size() < kMaxOutputBytes; ++i) {
    std::string index;
    size_t stride = instruction.count;
    for (const Dimension& dimension : instruction.layout) {
      stride /= dimension.size;
      index += (index.empty() ? "" : ", ") + std::to_string(i / stride % dimension.size);
    }
    const bool has_value = format.style != PrintFormat::Style::kTextOnly;
    *output += fmt::format("pid ({}, {}, {}){}{}{}\n", program_[0], program_[1], program_[2],
                           has_value ? " idx (" + index + ")" : " ", format.prefix,
                           FormatValue(format.style, At<uint64_t>(instruction.in[0]) + i));
    if (output->size() >= kMaxOutputBytes) *output += "[output cut]\n";
  }
}

Machine::Stop Machine::Resume() {
  const Instruction* instructions = state_.code.instructions.data();
  for (;;) {
    const Instruction& now = instructions[next_++];
    work_ += kWorkPerInstruction + now.count;
    if (work_ > kWorkBetweenPolls && !Poll(now)) return Stop::kFailed;
    switch (now.opcode) {
      case Opcode::kConstant:
        std::memcpy(At(now.out), &now.immediate, StorageBytes(now.element));
        break;
      case Opcode::kInput: {
        const auto axis = static_cast<size_t>(now.immediate - kProgramInput);
        *At<uint64_t>(now.out) = axis < 3 ? program_[axis] : state_.inputs[now.immediate];
        break;
      }
      case Opcode::kRange:
        for (uint32_t i = 0; i < now.count; ++i)
          At<uint32_t>(now.out)[i] = static_cast<uint32_t>(now.immediate) + i;
        break;
      case Opcode::kElementwise:
        now.loop(At(now.out), At(now.in[0]), At(now.in[1]), At(now.in[2]), now.count,
                 static_cast<int>(now.immediate));
        break;
      case Opcode::kCopy:
        CopyStrided(At(now.out), At(now.in[0]), now.layout.data(), now.layout.size(),
                    StorageBytes(now.element));
        break;
      case Opcode::kDot:
        Dot(StorageOf(now.element), At(now.out), At(now.in[0]), At(now.in[1]), At(now.in[2]),
            {static_cast<size_t>(now.layout[0].size), static_cast<size_t>(now.layout[1].size),
             static_cast<size_t>(now.layout[2].size), static_cast<size_t>(now.layout[3].size)});
        break;
      case Opcode::kGather: Gather(now); break;
      case Opcode::kHistogram: Histogram(now); break;
      case Opcode::kStore:
        if (ShouldPreempt(now)) {
          --next_;
          return Stop::kPreempted;
        }
        [[fallthrough]];
      case Opcode::kLoad:
      case Opcode::kAtomic:
        if (!Access(now)) return Stop::kFailed;
        break;
      case Opcode::kAssert:
        if (!Assert(now)) return Stop::kFailed;
        break;
      case Opcode::kPrint: Print(now); break;
      case Opcode::kLabel: break;
      case Opcode::kJump: next_ = now.immediate; break;
      case Opcode::kJumpUnless:
        if (*At<int32_t>(now.in[0]) == 0) next_ = now.immediate;
        break;
      case Opcode::kYield: return Stop::kYielded;
      case Opcode::kNextProgram: return Stop::kIdle;
    }
  }
}

}  // namespace warpsmith::ttir
