"""Finds kernels for a PyTorch module: `warpsmith optimize` and `warpsmith.optimize`.

`pipeline` runs these steps. Importing this package does not load PyTorch.

| Modules | Job |
|---|---|
| `examples`, `problem_file` | Turn the user's examples into calls of the module. |
| `ranges`, `region_task`, `input_values` | Write each region as a task per range of sizes. |
| `prospects` | Bound the gain, and skip the regions for which no kernel could be kept. |
| `search`, `budget`, `cluster`, `given_kernels` | Find verified kernels. |
| `screening` | Check each kernel on real values, and time it alone. |
| `selection`, `whole_calls` | Keep the kernels that make whole calls faster and leave them right. |
| `observation`, `timing` | Compare the results and the times of two calls. |
| `region_search` | Runs the steps from the ranges to the selection. |
| `report`, `output` | Describe and write the result. |
| `search_process`, `search_server`, `graph_calls` | Search the back end's graphs in a process. |
| `store_command` | Lists, disables and removes stored kernels. |
"""

from __future__ import annotations

import os
import pathlib
from collections.abc import Sequence
from typing import Any

from warpsmith.optimizer import given_kernels
from warpsmith.optimizer.options import Options


def optimize(
    module: Any,
    example_inputs: Any,
    *more_examples: Any,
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
    store: str | os.PathLike[str] | None = None,
    cluster: str | None = None,
    agent: str | None = None,
    discover: bool = False,
    kernels: Sequence[str | os.PathLike[str]] = (),
) -> Any:
    """Returns a copy of a module or function that runs the kernels that make its examples faster.

    An example is a tuple of arguments, a dict of them by name, or a function that takes the module
    and calls it, such as a training step. The copy shares the module's weights, which this function
    leaves unchanged. Its `warpsmith_report` holds the figures. The kernels are also added to
    `store`. The other arguments are the flags of `warpsmith optimize` (docs/optimize.md).

    Raises ValueError if an example fails or one of `kernels` is wrong, FileNotFoundError if
    Warpsmith's programs are missing, and RuntimeError if one of them fails, or if the cluster or
    the model's server is down.
    """
    from warpsmith.optimizer import model_server, pipeline, report
    from warpsmith.optimizer.progress import Progress

    if isinstance(kernels, (str, os.PathLike)):
        raise ValueError("`kernels` must be a list of paths")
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
        store=None if store is None else pathlib.Path(store),
        cluster=cluster,
        agent=agent,
        discover=discover,
        kernels=tuple(given_kernels.read(pathlib.Path(path)) for path in kernels),
    )
    model_server.require(options.local_model)
    shown = Progress(enabled=progress)
    with shown.heartbeat():
        optimized = pipeline.optimize(module, [example_inputs, *more_examples], options, shown)
    shown.say(report.table(optimized.warpsmith_report))
    return optimized
