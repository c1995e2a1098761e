"""The settings of one optimization."""

from __future__ import annotations

import math
import os
import pathlib
import re
from dataclasses import dataclass

from warpsmith.importer.source_file import read_source
from warpsmith.optimizer.given_kernels import GivenKernel

DEFAULT_EVALUATIONS = 64
MAX_EVALUATIONS = 1_000_000
_FORMS = ("plan", "launcher", "model_new", "triton", "triton_model_new")


@dataclass(frozen=True)
class Options:
    """Raises ValueError for a setting that would only fail after the search has begun."""

    device: str = "auto"
    evaluations: int | None = None
    minutes: float | None = None
    model: str | None = None
    out: pathlib.Path | None = None
    compile_baseline: bool = True
    keep_slower: bool = False
    archive: bool = False
    seed_kernel: bool = True
    form: str = "plan"
    store: pathlib.Path | None = None
    cluster: str | None = None
    agent: str | None = None
    discover: bool = False
    kernels: tuple[GivenKernel, ...] = ()

    def __post_init__(self) -> None:
        if self.device not in ("auto", "cuda", "host"):
            raise ValueError(f"the device is `{self.device}`; write auto, cuda or host")
        if self.evaluations is not None and self.minutes is not None:
            raise ValueError("the budget is either evaluations or minutes, not both")
        count = self.evaluations
        if count is not None and (type(count) is not int or not 1 <= count <= MAX_EVALUATIONS):
            raise ValueError(f"evaluations must be an integer from 1 to {MAX_EVALUATIONS}")
        if self.minutes is not None and not 0 < self.minutes < math.inf:
            raise ValueError("minutes must be a positive number")
        if self.form not in _FORMS:
            raise ValueError(f"the form is `{self.form}`; write one of {', '.join(_FORMS)}")
        if "triton" in self.form and self.device == "host":
            raise ValueError("an optimized module runs Triton kernels only on a GPU")
        if self.cluster is not None and not re.match(r"https?://[^/\s]", self.cluster):
            raise ValueError(
                f"the cluster is `{self.cluster}`; write its gateway as http://HOST:PORT"
            )
        if self.local_model is not None:
            _check_entry("model", self.local_model)
        if self.agent is not None and self.cluster is None:
            _check_entry("agent", self.agent)
        if self.agent is not None and self.archive:
            raise ValueError("an agent has one episode per region, so it takes no archive")
        if self.discover and (self.model is None or self.agent or self.archive):
            raise ValueError("discovery needs a model, and excludes an agent and the archive")
        if self.discover and self.local_model is not None:
            _check_trainable(self.local_model)
        if self.author is None and (self.archive or not self.seed_kernel or self.form != "plan"):
            raise ValueError("the archive, the seed kernel and the form need a model")

    @property
    def author(self) -> str | None:
        """Returns the name of the agent or the model that improves the search's kernels."""
        return self.agent or self.model

    @property
    def budget(self) -> int:
        """Returns the number of evaluations. Given kernels replace the default search."""
        is_searching = self.minutes or self.author or not self.kernels
        return self.evaluations or (DEFAULT_EVALUATIONS if is_searching else 1)

    @property
    def local_model(self) -> str | None:
        """Returns the model if this machine's list defines it. Other clusters have their own."""
        return None if self.cluster else self.model

    @property
    def needs_problem(self) -> bool:
        return self.form.endswith("model_new")

    @property
    def baseline(self) -> str:
        return "compile" if self.compile_baseline else "eager"


def _check_entry(kind: str, name: str) -> None:
    path = os.environ.get("WARPSMITH_MODELS")
    if not path:
        raise ValueError(
            f"{kind} `{name}` needs a model list: set WARPSMITH_MODELS (docs/models.md)"
        )
    try:
        text = read_source(pathlib.Path(path))
    except OSError as error:
        raise ValueError(f"WARPSMITH_MODELS: {path} cannot be read: {error.strerror}") from None
    # The worker validates the list. This only catches a mistyped name before the search.
    if not re.search(rf"""^[\s\["']*{re.escape(name)}["'\s]*[\].=]""", text, re.MULTILINE):
        raise ValueError(f"the model list {path} has no {kind} `{name}`")


def _check_trainable(name: str) -> None:
    """The learner validates the entry. This only catches a served model before the search."""
    path = os.environ["WARPSMITH_MODELS"]
    text = read_source(pathlib.Path(path))
    table = re.search(rf"""(?ms)^\s*\[["']?{re.escape(name)}["']?\](.*?)(?=^\s*\[|\Z)""", text)
    if table and not re.search(r"\bbase\b", table[1]):
        raise ValueError(f"discovery trains the model, so `{name}` needs a `base` in {path}")
