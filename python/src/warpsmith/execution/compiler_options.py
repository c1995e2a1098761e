"""Applies a candidate's compiler options when Python compiles it.

The evaluator has already checked them (common/suite/compiler_options.h), so this module only picks
out those that have an effect.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

_SETTING = re.compile(
    r"(?<![\w-])--?(ftz|prec-div|prec-sqrt|fmad|maxrregcount)[= ]+(true|false|\d+)"
)
_FLAG = re.compile(r"(?<!\S)--?(use_fast_math|extra-device-vectorization)(?!\S)")
_MACRO = re.compile(r"(?<!\S)(?:-D[= ]*|--?define-macro[= ]+)([A-Za-z]\w*)(?:=(\S+))?")


def options_of(candidate: str, plan: Mapping[str, Any]) -> str:
    """Returns the plan's options and those of the `// nvcc-options:` lines as one command line."""
    listed = plan.get("options", [])
    lines = re.findall(r"^[ \t]*// nvcc-options:(.*)", candidate, re.MULTILINE)
    return " ".join(" ".join([*([listed] if isinstance(listed, str) else listed), *lines]).split())


def nvrtc_flags(options: str) -> list[str]:
    """Returns the flags for NVRTC. NDEBUG is one, because NVRTC defines `assert` itself."""
    flags = [f"--{name}" for name in sorted(set(_FLAG.findall(options)))]
    flags += [f"--{name}={value}" for name, value in dict(_SETTING.findall(options)).items()]
    return flags + (["-DNDEBUG"] if "NDEBUG" in dict(_MACRO.findall(options)) else [])


def with_macros(candidate: str, options: str) -> str:
    """Returns the source with a #define for each -D option. Its line numbers stay."""
    macros = dict(_MACRO.findall(options))
    lines = "".join(f"#define {name} {value or 1}\n" for name, value in macros.items())
    return f"{lines}#line 1\n{candidate}" if macros else candidate
