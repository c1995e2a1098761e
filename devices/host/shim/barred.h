// Host device: the last line before a candidate's text. Words that g++ knows and device code does
// not have. Unlike a macro, this holds also against names that are put together, and cannot be
// undone.
#pragma once

#pragma GCC poison asm __asm __asm__ thread_local __thread
#pragma GCC poison _Float16 _Float32 _Float32x _Float64 _Float64x _Float128
#pragma GCC poison __float80 __float128 __bf16
#pragma GCC poison gnu __gnu__
// What asks whether a file exists. They are macros, of which g++ warns outside a system header.
#pragma GCC system_header
#pragma GCC poison __has_include __has_include_next
