// These rules apply on both devices:
// - Two steps that use the same memory must be ordered if one of them writes it.
// - The caller's stream must wait for the outputs. In Python, a side stream must also wait for the
//   caller's stream before it reads an argument.
// - A step cannot use memory after cudaFree, or a destroyed tensor's memory once PyTorch may have
//   reused it. Such a pointer is found once another tensor has been allocated, and only in a step's
//   arguments.
//
// A launcher's inputs, and a synchronous copy from pageable memory, count as complete on all
// streams. Concurrent kernels may change the same byte if both have an atomic operation.
#include "evaluator/recorder/core/stream_hazards.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

// These bound the time and the memory that an untrusted recording can take.
constexpr size_t kMaxOrderedAccesses = 4 * kMaxRecordedSteps;
constexpr size_t kMaxOrderWords = 16 << 20;
// Reversing a call's concurrent steps takes quadratic time.
constexpr size_t kMaxStepsWithConcurrency = 32768;
constexpr size_t kMaxStreamsAndEvents = 16384;
constexpr size_t kMaxUseComparisons = 200'000'000;
// Each costs one more run of a case. A last order reverses all other pairs at once.
constexpr size_t kMaxReversedPairs = 4;
constexpr size_t kMaxSharedBuffers = 4;

Rejected TooManyStreamSteps() {
  return {"the host code has too many streams, events or concurrent steps to check their order",
          RejectionKind::kUnsupported};
}

bool IsTooLarge(const StreamOrder& order) {
  return order.handles() > kMaxStreamsAndEvents || order.stored_words() > kMaxOrderWords;
}

std::string StreamName(uint32_t stream) {
  return stream == 0 ? "the default stream" : fmt::format("stream {}", stream);
}

std::string AtSourceLine(uint32_t line) {
  return line == 0 ? "" : fmt::format(" at line {}", line);
}

}  // namespace

std::optional<Rejected> StreamHazards::Check() {
  std::vector<const IssuedStep*> issued;
  issued.reserve(steps_.size());
  for (const IssuedStep& step : steps_) issued.push_back(&step);
  std::ranges::sort(issued, {}, [](const IssuedStep* step) {
    return std::pair(step->recorded->operations_before, step);
  });

  const std::vector<StreamOperation>& operations = recording_.stream_operations;
  // A deferred write may precede the operation that reports its tensor's memory.
  for (const StreamOperation& operation : operations)
    if (operation.kind == StreamOperationKind::kReuse)
      if (const auto buffers = TempsAt(operation.addresses); buffers.size() == 2)
        reused_from_[buffers[1]] = buffers[0];

  size_t applied = 0;
  const auto apply_until = [&](size_t count) -> std::optional<Rejected> {
    for (; applied < std::min(count, operations.size()); ++applied)
      if (auto failure = AddOperation(operations[applied])) return failure;
    return std::nullopt;
  };
  for (const IssuedStep* step : issued) {
    const RecordedStep& recorded = *step->recorded;
    if (auto failure = apply_until(recorded.operations_before)) return failure;
    if (auto failure = AddAccess(
            {.step = step, .stream = recorded.stream, .line = recorded.line, .uses = step->uses}))
      return failure;
  }
  if (auto failure = apply_until(operations.size())) return failure;
  if (IsPythonForm(compiled_.form)) return std::nullopt;

  // A launcher's inputs are complete when it is called. Its caller uses the default stream.
  Access caller;
  for (size_t buffer = 0; buffer < buffers_.size(); ++buffer)
    if (buffers_[buffer].role == BufferRole::kOutput)
      caller.uses.push_back(UseOfWholeBuffer(static_cast<int32_t>(buffer), false, buffers_));
  return AddAccess(std::move(caller));
}

std::vector<int32_t> StreamHazards::BuffersAt(const std::vector<uint64_t>& addresses) const {
  std::vector<int32_t> buffers;
  for (const uint64_t address : addresses)
    if (const auto found = addresses_.Find(address)) buffers.push_back(found->buffer);
  return buffers;
}

// The tracer gives an unchanged copy of a weight the weight's own address, which is never freed.
std::vector<int32_t> StreamHazards::TempsAt(const std::vector<uint64_t>& addresses) const {
  std::vector<int32_t> buffers = BuffersAt(addresses);
  std::erase_if(buffers, [&](int32_t buffer) {
    return buffers_[static_cast<size_t>(buffer)].role != BufferRole::kTemp;
  });
  return buffers;
}

std::optional<Rejected> StreamHazards::AddOperation(const StreamOperation& operation) {
  using enum StreamOperationKind;
  order_.Apply(operation);
  if (IsTooLarge(order_)) return TooManyStreamSteps();
  const StreamOperationKind kind = operation.kind;
  const std::vector<int32_t> buffers = BuffersAt(operation.addresses);
  if (kind == kEnter) arguments_.insert(buffers.begin(), buffers.end());
  if (kind == kAllocateAsync)  // Each launch of a graph repeats its allocations.
    for (const int32_t buffer : buffers) freed_by_.erase(buffer);
  if (kind == kEnter || kind == kLeave || kind == kAllocateAsync || kind == kFreeAsync) {
    Access access{.kind = kind, .stream = operation.stream, .line = operation.line};
    for (const int32_t buffer : buffers)
      access.uses.push_back(UseOfWholeBuffer(buffer, kind != kLeave, buffers_));
    if (auto failure = AddAccess(std::move(access))) return failure;
  }
  if (kind == kFree || kind == kFreeAsync || kind == kRelease)
    for (const int32_t buffer : TempsAt(operation.addresses)) freed_by_[buffer] = &operation;
  return std::nullopt;
}

std::optional<Rejected> StreamHazards::AddAccess(Access access) {
  for (const MemoryUse& use : access.uses) {
    const auto freed = freed_by_.find(use.buffer);
    if (freed == freed_by_.end() || access.step == nullptr) continue;
    const std::string line = AtSourceLine(freed->second->line);
    return Rejected{fmt::format(
        "{} uses {}, {}", NameOf(access), NameOf(use.buffer),
        freed->second->kind == StreamOperationKind::kRelease
            ? fmt::format("whose tensor no longer exists, so PyTorch may have given its memory to "
                          "the tensor that is allocated{}; keep the tensor in a variable for as "
                          "long as its pointer is used",
                          line.empty() ? " later" : line)
            : fmt::format("which was freed{}; free it after its last use", line))};
  }
  const size_t number = accesses_.size();
  if (number == kMaxOrderedAccesses || IsTooLarge(order_)) return TooManyStreamSteps();
  order_.AddStep(access.stream);
  accesses_.push_back(std::move(access));
  const std::vector<size_t> concurrent = order_.ConcurrentWith(number);
  for (auto earlier = concurrent.rbegin(); earlier != concurrent.rend(); ++earlier)
    if (auto failure = Compare(*earlier, number)) return failure;
  return std::nullopt;
}

// CUDA does not order the two accesses.
std::optional<Rejected> StreamHazards::Compare(size_t first, size_t second) {
  const Access& earlier = accesses_[first];
  const Access& later = accesses_[second];
  comparisons_ += (earlier.uses.size() + 1) * (later.uses.size() + 1);
  if (comparisons_ > kMaxUseComparisons || steps_.size() > kMaxStepsWithConcurrency)
    return TooManyStreamSteps();
  for (const MemoryUse& use : later.uses) {
    const auto reused = reused_from_.find(use.buffer);
    for (const MemoryUse& other : earlier.uses) {
      const AccessPair pair{.first = first, .second = second, .buffer = other.buffer};
      if (reused != reused_from_.end() && reused->second == other.buffer)
        return AtFirstMissingWait(
            pair,
            MissingWait(pair, fmt::format("use the same memory, because PyTorch reuses {} for {}",
                                          NameOf(other.buffer), NameOf(use.buffer))) +
                ", or call record_stream on the first tensor");
      const Conflict conflict = ConflictOf(other, use);
      if (conflict == Conflict::kNone) continue;
      if (later.step == nullptr && later.kind == StreamOperationKind::kEnter)
        return AtFirstMissingWait(pair, MissingWait(pair, "use " + NameOf(use.buffer)));
      // Only steps can be reordered. A kernel that gets an output is assumed to write it.
      if (conflict == Conflict::kCertain || earlier.step == nullptr || later.step == nullptr)
        return Rejected{MissingWait(pair, "use " + NameOf(use.buffer))};
      const bool is_input = arguments_.contains(use.buffer) ||
                            buffers_[static_cast<size_t>(use.buffer)].role == BufferRole::kInput;
      if (!is_input || use.writes || other.writes) NotePossibleConflict(pair);
    }
  }
  return std::nullopt;
}

// A step that nothing waits for also conflicts with later tensors and calls. If an earlier step
// shares a buffer with it, that step is the place for the wait.
Rejected StreamHazards::AtFirstMissingWait(const AccessPair& pair, std::string otherwise) const {
  const Access& unawaited = accesses_[pair.first];
  for (const AccessPair& earlier : possible_)
    if (const Access& first = accesses_[earlier.first];
        unawaited.step != nullptr && first.line == unawaited.line &&
        accesses_[earlier.second].stream == accesses_[pair.second].stream)
      return {MissingWait(earlier, "use " + NameOf(earlier.buffer))};
  return {std::move(otherwise)};
}

// A loop or a later call repeats the same pair of source lines, which is noted only once.
void StreamHazards::NotePossibleConflict(AccessPair pair) {
  const auto source = [&](const AccessPair& of) {
    const RecordedStep& first = *accesses_[of.first].step->recorded;
    const RecordedStep& second = *accesses_[of.second].step->recorded;
    return std::tuple(first.line, first.kernel, second.line, second.kernel);
  };
  const IssuedStep& first = *accesses_[pair.first].step;
  const IssuedStep& second = *accesses_[pair.second].step;
  if (possible_.size() == kMaxReversedPairs || first.call != second.call ||
      std::ranges::count(possible_, source(pair), source) > 0)
    return;
  if (first.index > second.index) std::swap(pair.first, pair.second);
  possible_.push_back(pair);
}

std::vector<Reordering> StreamHazards::Reorderings() const {
  std::vector<Reordering> orders;
  orders.reserve(possible_.size() + 2);
  for (const AccessPair& pair : possible_) orders.push_back(Reversing(pair));
  if (comparisons_ == 0 || steps_.empty()) return orders;
  for (const size_t call : std::set{steps_.front().call, steps_.back().call})
    if (auto reversed = ReversingAll(call)) orders.push_back(std::move(*reversed));
  return orders;
}

// Returns the access of each of the call's steps, in the plan's order.
std::vector<size_t> StreamHazards::AccessesOfCall(size_t call) const {
  std::vector<size_t> numbers(
      static_cast<size_t>(std::ranges::count(steps_, call, &IssuedStep::call)));
  for (size_t number = 0; number < accesses_.size(); ++number)
    if (const IssuedStep* step = accesses_[number].step; step != nullptr && step->call == call)
      numbers[step->index] = number;
  return numbers;
}

// Moves the second step before the first, together with the steps that it must follow.
Reordering StreamHazards::Reversing(const AccessPair& pair) const {
  const IssuedStep& first = *accesses_[pair.first].step;
  const IssuedStep& second = *accesses_[pair.second].step;
  const std::vector<size_t> numbers = AccessesOfCall(first.call);
  Reordering order{.call = first.call,
                   .missing_wait = MissingWait(pair, "use " + NameOf(pair.buffer))};
  std::vector<size_t> delayed;
  for (size_t index = 0; index < numbers.size(); ++index) {
    const bool early = index < first.index ||
                       (index <= second.index && order_.Precedes(numbers[index], pair.second));
    (early ? order.steps : delayed).push_back(index);
  }
  order.pair_at = order.steps.size() - 1;
  const auto has_atomics = [&](const IssuedStep& step) {
    return step.recorded->kind == StepKind::kLaunch &&
           compiled_.kernels[static_cast<size_t>(step.recorded->kernel)].atomics;
  };
  if (!has_atomics(first) || !has_atomics(second)) order.shared = SharedBuffers(first, second);
  order.steps.insert(order.steps.end(), delayed.begin(), delayed.end());
  return order;
}

// Returns the first few buffers that both steps may write.
std::vector<int32_t> StreamHazards::SharedBuffers(const IssuedStep& first,
                                                  const IssuedStep& second) const {
  const auto written = [&](const IssuedStep& step) {
    std::set<int32_t> buffers;
    for (const MemoryUse& use : step.uses)
      if ((use.writes || use.extent == MemoryUse::Extent::kUnknown) && use.end > 0 &&
          buffers_[static_cast<size_t>(use.buffer)].role != BufferRole::kInput &&
          !arguments_.contains(use.buffer))
        buffers.insert(use.buffer);
    return buffers;
  };
  std::vector<int32_t> shared;
  std::ranges::set_intersection(written(first), written(second), std::back_inserter(shared));
  shared.resize(std::min(shared.size(), kMaxSharedBuffers));
  return shared;
}

// Always runs the last step that is ready. This also finds conflicts in memory that no argument
// names, such as a device variable. Returns nothing if the call's steps have only one order.
std::optional<Reordering> StreamHazards::ReversingAll(size_t call) const {
  const std::vector<size_t> numbers = AccessesOfCall(call);
  std::vector<size_t> unfinished(numbers.size());  // Each step waits for this many others.
  std::set<size_t> ready;
  for (size_t index = 0; index < numbers.size(); ++index) {
    for (size_t earlier = 0; earlier < index; ++earlier)
      if (order_.Precedes(numbers[earlier], numbers[index])) ++unfinished[index];
    if (unfinished[index] == 0) ready.insert(index);
  }
  Reordering order{.call = call};
  while (!ready.empty()) {
    const size_t next = ready.extract(std::prev(ready.end())).value();
    if (!ready.empty() && order.missing_wait.empty())
      order.missing_wait = MissingWait({.first = numbers[*ready.rbegin()], .second = numbers[next]},
                                       "are the first of the steps that may run in either order");
    order.steps.push_back(next);
    for (size_t later = next + 1; later < numbers.size(); ++later)
      if (order_.Precedes(numbers[next], numbers[later]) && --unfinished[later] == 0)
        ready.insert(later);
  }
  if (order.missing_wait.empty()) return std::nullopt;
  return order;
}

std::string StreamHazards::NameOf(const Access& access) const {
  const std::string line = AtSourceLine(access.line);
  if (access.step == nullptr) {
    if (access.kind == StreamOperationKind::kEnter) return "the caller's write of the arguments";
    if (access.kind == StreamOperationKind::kLeave) return "the caller's read of the outputs";
    return (access.kind == StreamOperationKind::kFreeAsync ? "cudaFreeAsync" : "cudaMallocAsync") +
           line;
  }
  const RecordedStep& step = *access.step->recorded;
  if (step.kind == StepKind::kLaunch)
    return "the kernel " + compiled_.kernels[static_cast<size_t>(step.kernel)].name + line;
  if (step.kind == StepKind::kOperatorCall) return "the operator " + step.operator_name + line;
  return fmt::format("the {}{}", ToString(step.kind), line);
}

std::string StreamHazards::NameOf(int32_t buffer) const {
  const BufferSpec& spec = buffers_[static_cast<size_t>(buffer)];
  if (spec.role != BufferRole::kTemp) return "the buffer " + spec.name;
  return arguments_.contains(buffer) ? "an argument" : spec.name;
}

std::string StreamHazards::MissingWait(const AccessPair& pair, const std::string& relation) const {
  const Access& first = accesses_[pair.first];
  const Access& second = accesses_[pair.second];
  return fmt::format(
      "{0} on {1} and {2} on {3} {4}, but nothing orders them; make {3} wait for {1} between the "
      "two, with {5}",
      NameOf(first), StreamName(first.stream), NameOf(second), StreamName(second.stream), relation,
      compiled_.form == CandidateForm::kLauncher ? "cudaEventRecord and cudaStreamWaitEvent"
                                                 : "wait_stream or an event");
}

}  // namespace warpsmith
