"""Finds the programs with which PyTorch and Triton build a solution's native code.

A missing program is the worker's fault and not the solution's. `warpsmith doctor` runs this module,
which prints the problems as JSON. Importing it does not import PyTorch.
"""

from __future__ import annotations

import importlib
import importlib.util
import json
import os
import shutil
import sys
import sysconfig
from pathlib import Path
from typing import Any

from warpsmith.direct.refusal import Refusal


def extend_path() -> None:
    """Adds the Python environment's programs to PATH, because pip installs ninja there."""
    os.environ["PATH"] = os.pathsep.join([*os.get_exec_path(), os.path.dirname(sys.executable)])


def _wheel_toolkits() -> list[Path]:
    nvidia = importlib.util.find_spec("nvidia")
    folders = (nvidia.submodule_search_locations if nvidia else None) or []
    return [Path(folder, "cu13") for folder in folders if Path(folder, "cu13").is_dir()]


def find_toolkit() -> Path | None:
    """Returns the first CUDA toolkit with nvcc, in PyTorch's order and then among the wheels."""
    nvcc = shutil.which("nvcc")
    roots = [os.environ.get("CUDA_HOME"), nvcc and Path(nvcc).parents[1], "/usr/local/cuda"]
    toolkits = [*(Path(root) for root in roots if root), *_wheel_toolkits()]
    return next((each for each in toolkits if os.access(each / "bin/nvcc", os.X_OK)), None)


def _compiler_problems() -> list[str]:
    problems = []
    if not shutil.which(compiler := os.environ.get("CXX", "c++")):
        problems.append(f"{compiler} is not on PATH: install g++")
    if not Path(sysconfig.get_path("include", "posix_prefix"), "Python.h").exists():
        problems.append("Python.h is missing: install python3-dev")
    return problems


def extension_problems(cuda: bool) -> list[str]:
    """Returns each part that `load_inline` needs and this machine lacks, with its remedy."""
    problems = _compiler_problems()
    if not shutil.which("ninja"):
        problems.append("ninja is not on PATH: install ninja-build, or pip install ninja")
    if cuda and not find_toolkit():
        problems.append(
            "nvcc is missing: name a CUDA 13 toolkit in CUDA_HOME, or pip install "
            "nvidia-cuda-nvcc==13.0.88 nvidia-nvvm==13.0.88"
        )
    return problems


def _refuse_for(problems: list[str]) -> None:
    if problems:
        why = "; ".join(problems)
        raise Refusal("build_tools", f"direct execution cannot build native code here: {why}")


def require(cuda: bool) -> None:
    """Raises Refusal unless an extension can be built, with CUDA sources if `cuda` is set."""
    _refuse_for(extension_problems(cuda))


def select_toolkit(links: Path) -> None:
    """Points PyTorch and other libraries to the CUDA toolkit. `links` is a folder to create.

    Wheels lack the unversioned names that the linker looks for, such as libcudart.so.
    """
    wheels = _wheel_toolkits()
    toolkit = find_toolkit() or next(iter(wheels), None)
    if toolkit is None:
        return
    if toolkit not in wheels:
        os.environ["CUDA_HOME"] = str(toolkit)
        return
    os.environ.update(CUDA_HOME=str(toolkit), LIBRARY_PATH=str(links))
    # A container has the same gap for the driver, which this process has loaded by now.
    mapped = {line.split()[-1] for line in Path("/proc/self/maps").read_text().splitlines()}
    drivers = [Path(path) for path in mapped if "/libcuda.so." in path]
    libraries = [*toolkit.glob("lib/lib*.so.*"), *drivers]
    links.mkdir()
    for name, library in {each.name.partition(".so.")[0]: each for each in libraries}.items():
        (links / f"{name}.so").symlink_to(library)


def guard_extension_builds() -> None:
    """Makes `load` and `load_inline` raise Refusal for a missing program."""
    extensions: Any = importlib.import_module("torch.utils.cpp_extension")
    build = extensions._jit_compile

    def checked(name: str, sources: Any, *args: Any, **kwargs: Any) -> Any:
        paths = [sources] if isinstance(sources, str) else sources
        require(cuda=any(extensions._is_cuda_file(str(path)) for path in paths))
        return build(name, sources, *args, **kwargs)

    extensions._jit_compile = checked


def guard_triton_builds() -> None:
    """Does the same for the launchers that Triton builds on a GPU."""
    builder: Any = importlib.import_module("triton.runtime.build")
    build = builder._build

    def checked(*args: Any, **kwargs: Any) -> Any:
        try:
            return build(*args, **kwargs)
        except Exception:
            _refuse_for(_compiler_problems())
            raise

    builder._build = checked


if __name__ == "__main__":
    extend_path()
    print(json.dumps({"host": extension_problems(False), "cuda": extension_problems(True)}))
