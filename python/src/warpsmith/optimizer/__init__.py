"""Finds a kernel for a PyTorch module: `warpsmith optimize` and `warpsmith.optimize`.

Importing this package does not load PyTorch.
"""

from __future__ import annotations

import os
import pathlib
from typing import Any

from warpsmith.optimizer.options import Options


def optimize(
    module: Any,
    example_inputs: Any,
    *,
    device: str = "auto",
    evaluations: int | None = None,
    minutes: float | None = None,
    model: str | None = None,
    out: str | os.PathLike[str] | None = None,
    compile_baseline: bool = True,
    keep_slower: bool = False,
    progress: bool = True,
    archive: bool = False,
    seed_kernel: bool = True,
    form: str = "plan",
) -> Any:
    """Returns a copy of a module or function that runs the fastest kernel found for it.

    `example_inputs` is a tuple of arguments, or a dict of them by name. The copy shares the
    module's weights, and it runs the original for all calls unlike the example. It always does so
    if no kernel beats eager PyTorch, unless `keep_slower` is set. Its `warpsmith_report` holds the
    figures. The other arguments are the flags of `warpsmith optimize` (docs/optimize.md).

    Raises ValueError if the module cannot become a task, FileNotFoundError if Warpsmith's
    programs are missing, and RuntimeError if one of them fails or the model's server is down.
    """
    from warpsmith.optimizer import model_server, pipeline, report
    from warpsmith.optimizer.progress import Progress

    options = Options(
        device=device,
        evaluations=evaluations,
        minutes=minutes,
        model=model,
        out=None if out is None else pathlib.Path(out),
        compile_baseline=compile_baseline,
        keep_slower=keep_slower,
        archive=archive,
        seed_kernel=seed_kernel,
        form=form,
    )
    model_server.require(model)
    shown = Progress(enabled=progress)
    optimized = pipeline.optimize(module, example_inputs, options, shown)
    shown.say(report.table(optimized.warpsmith_report))
    return optimized
