// Turns a ModelNew's recorded tensors and ATen calls into views of a plan's buffers. Pure.
//
// `buffers` is indexed like the AddressMap and has one more entry, an empty temp. Every tensor
// without elements becomes a view of that temp.
#pragma once

#include <span>

#include "common/base/result.h"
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

}  // namespace warpsmith
