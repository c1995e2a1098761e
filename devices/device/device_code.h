// What a candidate may not be made of, on any device, seen from its text alone: host code,
// launches, names of ours, attributes that place code or carry text for an assembler, and ways to
// ask what files a host has. Both devices' compilers ask this first, so that a text ends the same
// on both. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/model/outcomes/outcome.h"
#include "devices/device/source_text.h"

namespace warpsmith {

std::optional<Rejected> CheckDeviceCode(const StrippedText& stripped);

// The first function with a body that is not __device__, __global__ or constexpr, or variable
// outside of functions that is neither device memory nor constant, by name and line: "f (line 3)".
// Reads what a reader sees without expanding macros, but knows macros that stand for a qualifier. A
// brace too many counts as one: it would end the namespace that the text stands in. Nothing also
// where braces stay open, which is the compiler's to report.
std::optional<std::string> FindHostCode(const StrippedText& stripped);

// Whether a preprocessor could put the word together with ## from pieces that stand in the text.
bool CanPaste(const StrippedText& stripped, std::string_view word);

}  // namespace warpsmith
