"""Adds the instruction counts of compiled kernels to the launches of both sides."""

import dataclasses
import functools
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from result_cache import ResultCache
from roofline import GENERATED_PRODUCT_SHARE, Launch
from sass.execution import count_instructions
from sass.listing import Kernel, disassemble
from sass.machine import Call

_COUNTER_SOURCES = sorted(Path(__file__).with_name("sass").glob("*.py"))


def count(cache: ResultCache, cubin: bytes, call: Mapping[str, Any]) -> float:
    """`call` has the kernel's `symbol`, `grid`, `block` and `arguments`.

    An argument has the `dtype` of a buffer, or the `bytes` of a scalar.
    """

    def execute() -> float:
        listing = cache.get(functools.partial(disassemble, cubin), cubin)
        arguments = [one.get("dtype") or bytes(one["bytes"]) for one in call["arguments"]]
        kernel = Kernel(listing, call["symbol"])
        return count_instructions(kernel, Call(call["grid"], call["block"], arguments))

    return cache.get(execute, cubin, call, *_COUNTER_SOURCES)


def generated_launches(cache: ResultCache, plan: Mapping[str, Any]) -> list[Launch]:
    """Returns the launches of a plan that count_traffic has printed."""
    launches = []
    for counts in plan["launches"]:
        launch = Launch(**{name: value for name, value in counts.items() if name != "call"})
        if "call" in counts:
            issued = count(cache, Path(plan["cubin"]).read_bytes(), counts["call"])
            launch = dataclasses.replace(
                launch, instructions=issued, product_share=GENERATED_PRODUCT_SHARE
            )
        launches.append(launch)
    return launches
