// A stand-in for the parts of PyTorch's C++ API and of pybind11 that kernel extensions use.
// torch/extension.h and the other headers that CMakeLists.txt lists all include this one.
//
// A tensor here has sizes and an address, but no values. Each factory and operator is sent to the
// Python tracer (python/src/warpsmith/recorder), which treats it like a call in `forward`. The
// functions that are only declared here are in warpsmith-extensions.so.
#pragma once

// Extensions rely on torch/extension.h to include these.
#include <algorithm>
#include <array>
#include <cassert>
#include <cfloat>
#include <climits>
#include <cmath>
#include <cstdio>
#include <cstring>
#include <functional>
#include <iostream>
#include <limits>
#include <map>
#include <memory>
#include <numeric>
#include <unordered_map>

#include "warpsmith_torch/bindings.h"
#include "warpsmith_torch/checks.h"
#include "warpsmith_torch/dispatch.h"
#include "warpsmith_torch/functions.h"
#include "warpsmith_torch/libraries.h"
#include "warpsmith_torch/streams.h"
