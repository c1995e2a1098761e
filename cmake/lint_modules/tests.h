// Tests also share the headers of GoogleTest.
#pragma once

#include "standard.h"
// GoogleTest must find the standard headers in their own module, so it comes last.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
