// Host device: what stands before every candidate's text. The CUDA and standard headers that a
// candidate may include are empty here: what most kernels use of them is in place, and the compiler
// includes the parts (parts.h) that a text has names of.
#pragma once

#include "threads.h"

#include "prelude.cuh"
