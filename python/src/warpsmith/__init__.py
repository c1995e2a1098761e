"""The client of a Warpsmith gateway, its trainer adapters, and the PyTorch side of Warpsmith.

    import warpsmith
    client = warpsmith.Client()
    client.rewards("starter/softmax_rows", [kernel, another])

The top-level modules are the client, the trainer adapters and the commands that read run data. `kernels` is the entry
point for running a kernel.

The sub-packages are the PyTorch side. `importer` converts PyTorch code to tasks, `graphs` traces references, `recorder`
records solutions, `plans` reads launch plans, `execution` runs them, `backend` puts kernels into compiled graphs,
`optimizer` finds kernels for a module, `dropin` wraps them as a module, and `baselines` builds torch.compile baselines.
`report` writes HTML pages.

Importing this package loads neither PyTorch nor the client's libraries, because the programs' Python may lack the latter.
"""
import importlib
import importlib.util
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from warpsmith.client import AsyncClient, Client
    from warpsmith.completions import candidate_of
    from warpsmith.errors import Masked, NoGateway, Refused, Unavailable, WarpsmithError
    from warpsmith.importer import task_from
    from warpsmith.kernels import export_kernel, load_kernel
    from warpsmith.models import Evaluation
    from warpsmith.optimizer import optimize
    from warpsmith.run_data import Record, records, to_jsonl, to_parquet
    from warpsmith.scoring import score
    from warpsmith.verifiers import KernelTaskset

__all__ = ["AsyncClient", "Client", "Evaluation", "Masked", "NoGateway", "Record", "Refused", "Unavailable",
           "WarpsmithError", "candidate_of", "export_kernel", "load_kernel", "optimize", "records", "score",
           "task_from", "to_jsonl", "to_parquet"]

if importlib.util.find_spec("verifiers"):
    __all__.append("KernelTaskset")

_MODULES = {"client": ("AsyncClient", "Client"), "completions": ("candidate_of",),
            "errors": ("Masked", "NoGateway", "Refused", "Unavailable", "WarpsmithError"), "importer": ("task_from",),
            "kernels": ("export_kernel", "load_kernel"), "models": ("Evaluation",), "optimizer": ("optimize",),
            "run_data": ("Record", "records", "to_jsonl", "to_parquet"), "scoring": ("score",),
            "verifiers": ("KernelTaskset",)}  # verifiers looks here for an environment that is called `warpsmith`.


def __getattr__(name: str) -> Any:
    """Imports a public name or a module of this package on its first use."""
    for module, names in _MODULES.items():
        if name in names:
            return getattr(importlib.import_module(f"{__name__}.{module}"), name)
    if name.isidentifier() and not name.startswith("_") and importlib.util.find_spec(f"{__name__}.{name}"):
        return importlib.import_module(f"{__name__}.{name}")
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
