// Turns a ModelNew's recorded tensors and ATen calls into views of a plan's buffers. Pure.
//
// `buffers` is indexed like the AddressMap and has one more entry, an empty temp. Every tensor
// without elements becomes a view of that temp.
#pragma once

#include <optional>
#include <span>

#include "common/base/result.h"
#include "common/model/outcomes/outcome.h"
#include "evaluator/recorder/core/address_map.h"
#include "schema/recording.h"

namespace warpsmith {

// The result is kInvalidInput unless the tensor lies inside one buffer.
[[nodiscard]] Result<BufferView> ResolveTensor(const RecordedTensor& tensor,
                                               const AddressMap& addresses,
                                               std::span<const BufferSpec> buffers);

// The result is kInvalidInput if the operator is not on the allow-list or an operand is invalid.
// The call's results may still lie in inputs, which BindModelOutputs then copies.
[[nodiscard]] Result<OperatorCall> ResolveOperator(const RecordedStep& step,
                                                   const AddressMap& addresses,
                                                   std::span<const BufferSpec> buffers);

// The host device has neither TF32 nor float16 accumulation, so it cannot tell whether they meet a
// tight tolerance. Returns `needs_gpu` if a step asks for one, unless the task allows for it.
[[nodiscard]] std::optional<Outcome> MathLimitOf(const Task& task, DeviceKind device,
                                                 const Recording& recording);

}  // namespace warpsmith
