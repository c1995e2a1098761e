// The compiler includes this header, precompiled, before a launcher's host part. Both devices have
// the 16-bit types without an include, so the host part has them too.
#pragma once

#include "cuda_bf16.h"
#include "cuda_fp16.h"
#include "cuda_runtime.h"
#include "warpsmith_entry.h"
