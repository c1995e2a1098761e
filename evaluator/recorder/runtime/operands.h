// Builds the operands of the operator steps that stand for a library's calls.
#pragma once

#include <cstdio>
#include <utility>

#include "schema/recording.h"

namespace warpsmith::recorder {

inline RecordedOperand TensorOperand(RecordedTensor tensor) {
  return {.kind = OperatorArgumentKind::kTensor, .tensors = {std::move(tensor)}};
}

inline RecordedOperand IntegerOperand(int64_t value) {
  return {.kind = OperatorArgumentKind::kInteger, .integers = {value}};
}

inline RecordedOperand BooleanOperand(bool value) {
  return {.kind = OperatorArgumentKind::kBoolean, .integers = {value ? 1 : 0}};
}

inline RecordedOperand RealOperand(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.17g", value);
  return {.kind = OperatorArgumentKind::kReal, .reals = {text}};
}

}  // namespace warpsmith::recorder
