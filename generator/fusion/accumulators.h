// Writes the accumulators of one pass over a row. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "generator/fusion/kernel_text.h"
#include "generator/fusion/row_passes.h"
#include "generator/fusion/row_threads.h"

namespace warpsmith::fusion {

enum class OnlineSoftmax : uint8_t {
  kNo,
  kYes,
  // The sum's terms use `fast_exp`, whose error is 2 + 1.2 |x - max| ulp. The terms with large
  // errors are tiny, so the sum of n terms is off by at most 2 + 1.2 ln(n) ulp. It is at least 1,
  // so subnormal terms can be flushed to zero.
  kWithFastExp,
};

// Picks the form of the group's softmax, if it has one. `heuristic` is whether it is online.
[[nodiscard]] OnlineSoftmax PickOnlineSoftmax(const Program& program, const Group& group,
                                              const std::string& scope, bool heuristic,
                                              Choices& choices);

class Accumulators {
 public:
  enum class Layout : uint8_t {
    kSingle,      // One accumulator per thread.
    kPerElement,  // One per element of a vector. They are combined at the end, so a CPU can use
                  // SIMD.
    kPerRow,      // One per element of a vector, each for a row of its own.
  };

  // Emits the declarations. `chain` is the number of elements that one accumulator takes. Only
  // kPerElement needs the vector's `width`. The arguments outlive this.
  Accumulators(KernelText& text, const RowPass& pass, Layout layout, int64_t chain,
               OnlineSoftmax softmax = OnlineSoftmax::kNo, int64_t width = 1);

  // A caller may put these around the updates for one vector of a row. An online softmax then
  // rescales its sum once per vector instead of once per element.
  void BeginVector();
  void EndVector();
  // Emits one iteration's updates. `position` is its index in the row. Unless `is_new` is empty or
  // holds, an earlier iteration has already taken the element.
  void Update(const std::string& position, const std::string& is_new = "");
  // Combines the accumulators of the threads that share the row, and defines the results.
  void Finish(const RowThreads& threads = {});

 private:
  struct Accumulator {
    ValueId id = 0;
    Dtype dtype = Dtype::kFloat32;  // Of the elements.
    std::string total;
    std::string extra;  // The position of an argmax or argmin, or the rescaled sum of a maximum.
    std::string terms;  // The current vector of an online softmax.
    bool array = false;
    bool wide = false;  // A float32 sum is accumulated in float64.
  };

  std::string Declare(const std::string& name, const std::string& type, const std::string& start,
                      bool array);
  [[nodiscard]] std::string Exp(Dtype dtype, const std::string& argument) const;
  // Emits the step of an online softmax for one element, or for all of a vector's elements `e`.
  void AddToSoftmax(const Accumulator& softmax, const std::string& element, bool whole_vector);
  void FinishSoftmax(const Accumulator& softmax, const RowThreads& threads);

  KernelText* text_;
  const RowPass* pass_;
  Layout layout_;
  bool fast_exp_;
  int64_t width_;
  std::vector<Accumulator> accumulators_;
};

}  // namespace warpsmith::fusion
