"""Keeps the released import path of `warpsmith.execution.compiler_options` working."""

from warpsmith.execution.compiler_options import nvrtc_flags, options_of, with_macros

__all__ = ["nvrtc_flags", "options_of", "with_macros"]
