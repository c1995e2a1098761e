// Translates a module to bytecode. It inlines every call, and checks every type and shape.
#pragma once

#include "devices/ttir/bytecode.h"
#include "devices/ttir/parser.h"

namespace warpsmith::ttir {

Bytecode Lower(const Module& module);

}  // namespace warpsmith::ttir
