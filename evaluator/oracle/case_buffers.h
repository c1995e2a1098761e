// Sets of buffers for one case of one candidate: inputs, outputs and temps in the order of the
// plan, on the oracle's device, lent to the runner. Thread-compatible: the oracle's one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/model/tasks/plan.h"
#include "devices/device/buffer_content.h"
#include "devices/device/oracle_device.h"
#include "evaluator/oracle/arrangement.h"
#include "evaluator/oracle/values.h"
#include "schema/child.h"

namespace warpsmith {

// What stands in a set where nobody has written yet.
struct Poisoning {
  PoisonKind kind = PoisonKind::kNotANumber;
  uint32_t choice = 0;  // of the kind's words
};
Poisoning DrawPoison(Random& random);

class BufferSet {
 public:
  BufferSet(OracleDevice& device, const Task& task, const Case& of, const ResolvedPlan& plan,
            uint32_t number)
      : device_(device), task_(task), case_(of), plan_(plan), number_(number) {}
  BufferSet(const BufferSet&) = delete;
  BufferSet& operator=(const BufferSet&) = delete;
  ~BufferSet() { Release(); }

  // kExhausted: the device's memory.
  Status Allocate(Placement placement);
  // Gives the memory back. The set can be allocated again.
  void Release();
  bool allocated() const { return !held_.empty(); }
  // Fresh content in the inputs and in outputs that update one, poison in all else. What lies
  // around the buffers is poisoned the first time only: a write there is found however many runs
  // later it is looked for.
  Status Fill(uint64_t seed, const Poisoning& poison, const Pattern& pattern = {});
  // With one seed, these two calls together equal Fill. The first draws the weights and poisons the
  // temps. The second draws the other inputs and renews the outputs.
  [[nodiscard]] Status FillWeights(uint64_t seed, const Poisoning& poison, const Pattern& pattern);
  [[nodiscard]] Status FillArguments(uint64_t seed, const Pattern& pattern);
  // Gives the plan's last buffers other values of these inputs. Call it after Fill.
  [[nodiscard]] Status DrawEarlierInputs(const std::vector<size_t>& inputs, uint64_t seed);
  uint64_t content() const { return content_; }  // the seed of the last one
  // Remembers what the inputs hold, for InputWritten.
  Status Remember();

  // The name of an input that changed since Remember.
  Result<std::optional<std::string>> InputWritten();
  // Where somebody wrote outside of a buffer: "output y: something was written at byte 0 past its
  // end".
  Result<std::optional<std::string>> WrittenOutside();
  // A digest an output, in order.
  Result<std::vector<uint64_t>> OutputDigests();
  // Output number `output` holds again what it held before the run.
  Status RenewOutput(size_t output);
  // Returns what the output held before the run, as Comparand::poison takes it.
  [[nodiscard]] Values PoisonOf(size_t output) const;

  // Returns one tensor of uint8 over a buffer of the plan.
  [[nodiscard]] Values BytesIn(size_t buffer) const;

  BindBuffers binding() const;
  std::vector<int> fds() const;
  OracleDevice& device() const { return device_; }
  uint32_t number() const { return number_; }
  const std::vector<TensorView>& input_views() const { return inputs_; }
  const Values& outputs() const { return outputs_; }
  const Values& inputs() const { return input_values_; }
  uint64_t bytes() const;

 private:
  Status DrawInputs(bool weights, uint64_t seed, const Pattern& pattern);

  OracleDevice& device_;
  const Task& task_;
  const Case& case_;
  const ResolvedPlan& plan_;
  uint32_t number_;
  std::optional<uint32_t> margin_;  // the word around all buffers, once they were filled
  std::vector<uint32_t> insides_;   // the word in each
  std::vector<OracleBuffer> held_;
  std::vector<TensorView> inputs_;
  Values outputs_, input_values_;
  std::vector<uint64_t> remembered_;
  uint64_t content_ = 0;
};

}  // namespace warpsmith
