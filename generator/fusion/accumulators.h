// Writes the accumulators of one pass over a row. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "generator/fusion/kernel_text.h"
#include "generator/fusion/row_passes.h"

namespace warpsmith::fusion {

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
               int64_t width = 1);

  // Emits one iteration's updates. `position` is its index in the row. Unless `is_new` is empty or
  // holds, an earlier iteration has already taken the element.
  void Update(const std::string& position, const std::string& is_new = "");
  // Combines the accumulators of the threads that share the row, and defines the results.
  void Finish(int64_t threads);

 private:
  struct Accumulator {
    ValueId id = 0;
    Dtype dtype = Dtype::kFloat32;  // Of the elements.
    std::string total;
    std::string extra;  // The position of an argmax or argmin, or the rescaled sum of a maximum.
    bool array = false;
    bool wide = false;  // A float32 sum is accumulated in float64.
  };

  std::string Declare(const std::string& name, const std::string& type, const std::string& start,
                      bool array);
  [[nodiscard]] std::string Exp(Dtype dtype, const std::string& argument) const;

  KernelText* text_;
  const RowPass* pass_;
  Layout layout_;
  int64_t width_;
  std::vector<Accumulator> accumulators_;
};

}  // namespace warpsmith::fusion
