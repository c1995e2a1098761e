// Binds the parameters of a launcher's entry function to a case. The choice depends only on the
// signature and the task, so it is the same for every case. Pure.
//
// A parameter takes the buffer, dimension or scalar of its name. Names match exactly or, failing
// that, without regard to case, a prefix "d_" and a suffix "_ptr". The others bind in order:
//
//   pointers         inputs, then outputs; where `const` separates the two, it decides
//   reals            the floating-point scalars
//   integers         the dimensions and the integer scalars; scalars come first if they stand
//                    before the last pointer
//   a single size    the first input's element count, if the task has several dimensions
//   shape and ndim   the first input's shape and rank, as on Tensara
//   cudaStream_t     the default stream
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "evaluator/recorder/standin/warpsmith_entry.h"
#include "schema/recording.h"

namespace warpsmith::recorder {

struct EntryBinding {
  std::vector<WarpsmithEntryArgument> arguments;
  int shape_parameter = -1;  // If this is an index, that argument must point at `shape`.
  std::string shape;         // These are the sizes as an array of the parameter's element type.
};

// Fails with kInvalidInput and a message that ends with the expected signature.
[[nodiscard]] Result<EntryBinding> BindEntry(const WarpsmithEntry& entry,
                                             const RecordRequest& request);

}  // namespace warpsmith::recorder
