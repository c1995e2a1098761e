// Host device: every header of the shim. The build reads from it which name is declared where.
#pragma once

#include "candidate.h"

// Candidates get these parts only where they use one of their names.
#include "atomics.h"
#include "complex.h"
#include "constants.h"
#include "fp8.h"
#include "groups.h"
#include "halves.h"
#include "integers.h"
#include "rounding.h"
#include "special.h"
#include "vector_powers.h"
#include "vector_trigonometry.h"
#include "vectors.h"
