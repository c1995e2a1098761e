"""Makes a module that runs verified kernels and otherwise behaves like the original.

`apply` and `subclass` take the file `dropin.json` that `warpsmith optimize` writes.
"""

from warpsmith.dropin import old_pickles
from warpsmith.dropin.module import apply, describe, fallback_reason, subclass
from warpsmith.dropin.source_file import load_source

__all__ = ["apply", "describe", "fallback_reason", "load_source", "subclass"]

old_pickles.register()
