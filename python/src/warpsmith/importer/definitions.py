"""A definition of flashinfer-bench or SOL-ExecBench as a problem whose constant axes vary too."""

from __future__ import annotations

import math
import pathlib
from collections.abc import Mapping
from typing import Any

import torch

from warpsmith.importer.definition_files import DefinitionFiles
from warpsmith.importer.foreign_values import watching_generators
from warpsmith.importer.problem import Importable, Unusable

_MAX_GPU_CASES = 6


class Definition(Importable):
    """One definition. Its largest workload gives the sizes and the scalars."""

    def __init__(self, file: pathlib.Path) -> None:
        super().__init__()
        self.files = DefinitionFiles(file)
        self._record = record = self.files.record
        self.description = record.get("description") or ""
        self.output_names = list(record["outputs"])
        cases = self.files.cases(_MAX_GPU_CASES)
        self.sizes = dict(cases[0])
        self.gpu_cases = {"train": cases[::2], "holdout": cases[1::2]}
        # Without its assertions about constant axes, the reference also runs at the host's sizes.
        self._code = compile(
            record["reference"], "reference", "exec", dont_inherit=True, optimize=1
        )

    def _axes(self, sizes: Mapping[str, int]) -> dict[str, int]:
        axes = {**self.sizes, **sizes}
        for name, axis in self._record["axes"].items():
            if axis["type"] == "expr":
                axes[name] = int(eval(axis["expression"], {}, axes))
        for constraint in self._record.get("constraints") or []:
            try:
                holds = eval(constraint, {}, axes)
            except (NameError, SyntaxError):
                continue  # The constraint is about tensor values, or it is prose.
            if not holds:
                raise Unusable("sizes", f"the constraint `{constraint}` does not hold")
        return axes

    def instantiate(self, sizes: Mapping[str, int]) -> tuple[Any, Any]:
        names: dict[str, Any] = {"__name__": "reference"}
        with watching_generators(self.generators):
            exec(self._code, names)
        if "run" not in names:
            raise Unusable("no definition", "its reference defines no function `run`")
        axes, custom = self._axes(sizes), {}
        if entry := self._record.get("custom_inputs_entrypoint"):
            with watching_generators(self.generators):
                custom = names[entry](axes | self.files.scalars, torch.device("cpu"))
        known = {"torch": torch, "math": math, "axes": axes}
        arguments = {
            name: custom[name]
            if name in custom and name not in self.files.scalars
            else eval(self.files.input_code(name, "axes"), known)
            for name in self._record["inputs"]
        }
        return self._ordered(names["run"]), arguments

    def _ordered(self, run: Any) -> Any:
        def call(**arguments: Any) -> Any:
            result = run(*arguments.values())
            return [result[name] for name in self.output_names] if type(result) is dict else result

        return call
