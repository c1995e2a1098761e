"""Checks that the Python packages' imports follow the table `ARROWS` and form no cycle.

Every import statement counts, including those inside functions and under `TYPE_CHECKING`. The
sources are parsed and not imported, so the check needs neither PyTorch nor a trainer.
"""

import ast
import graphlib
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

import pytest

Arrows = Mapping[str, list[str]]

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = {"warpsmith": "python/src/warpsmith", "warpsmith_engine": "engine/warpsmith_engine"}

# A row names a top-level module or sub-package, and what it may import besides itself. A module
# without a row may import nothing from either package. The rows themselves must form no cycle.
ARROWS: dict[str, Arrows] = {
    "warpsmith": {
        # On the PyTorch side, only the optimizer imports the client. The rest runs in a Python that
        # has only PyTorch.
        "importer": ["_collector", "installation", "plans", "pytorch_releases"],
        "graphs": ["_collector", "importer", "plans"],
        "recorder": ["_collector", "importer", "plans.solve", "pytorch_releases"],
        "direct": ["_collector", "importer", "plans.solve", "recorder", "pytorch_releases"],
        "execution": ["importer.check", "importer.weights", "installation", "plans"],
        "backend": ["execution", "graphs", "importer", "installation", "pytorch_releases"],
        "dropin": ["backend", "execution"],
        "compile_backend": ["backend", "optimizer"],
        "optimizer": [
            *("backend", "dropin", "execution", "importer", "installation", "plans"),
            *("_collector", "client", "errors"),
        ],
        "kernels": ["execution"],
        # The client uses the PyTorch side only to lower a suite's Python references.
        "prompts": ["installation"],
        "judging": ["errors", "importer.python_references", "importer.source_file", "models"],
        "sent_suites": ["errors", "importer.python_references", "judging"],
        "_token": ["errors"],
        "client": ["_proxy", "_token", "errors", "judging", "models", "prompts", "sent_suites"],
        # The trainer adapters and the MCP server build on the client.
        "areal": ["client"],
        "openenv": ["client", "models", "owner_only", "prompts"],
        "trl": ["client", "completions"],
        "verifiers": ["client", "models"],
        "verl": ["client", "errors", "models"],
        "episodes": [
            "client",
            "errors",
            "installation",
            "judging",
            "models",
            "prompts",
            "sent_suites",
        ],
        "rollouts": ["episodes", "prompts"],
        "slime": ["client", "episodes", "errors", "rollouts"],
        "verl_agent": ["client", "episodes", "rollouts"],
        "mcp_evaluation": ["client", "errors", "models", "sent_suites"],
        "mcp": ["client", "errors", "installation", "judging", "mcp_evaluation", "owner_only"],
        # These modules read run data through the client.
        "run_pages": ["client"],
        "run_data": ["client", "completions", "execution.triton_file", "prompts", "run_pages"],
        "demonstrations": ["client", "completions", "errors", "execution.triton_file", "run_pages"],
        "scoring": ["errors", "installation"],
        "scores": ["client", "errors", "run_pages"],
        "run_metrics": ["client", "errors", "run_pages", "scores"],
        "tensorboard": ["client", "run_metrics"],
        "wandb": ["client", "errors", "run_metrics"],
        "__init__": [
            *("client", "completions", "errors", "models", "run_data", "scoring", "verifiers"),
            *("importer", "kernels", "optimizer"),
        ],
    },
    "warpsmith_engine": {
        "architecture": ["errors"],
        "json_limits": ["errors"],
        "messages": ["errors"],
        "literal_text": ["messages"],
        "chat_format": ["errors", "literal_text", "messages"],
        "peft_folder": ["errors"],
        "models": ["assigned_gpus", "errors", "peft_folder"],
        "distill": ["device_lock", "errors", "imports", "models"],
        "serve": [
            *("architecture", "attention_kernels", "device_lock", "errors", "expert_lora"),
            *("chat_format", "fused_norm", "imports", "messages", "models"),
            *("api_key", "json_limits", "peft_folder", "token_rows"),
        ],
        "train": [
            *("architecture", "attention_kernels", "device_lock", "errors", "expert_lora"),
            *("chat_format", "imports", "messages", "models"),
            *("json_limits", "peft_folder", "token_rows"),
        ],
        "export": ["models", "train"],
        "sizes": ["models", "peft_folder", "train"],
    },
}


def module_files(folder: Path) -> dict[str, Path]:
    """Returns the package's files by dotted name. A package's own file ends in `.__init__`."""
    return {
        ".".join(path.relative_to(folder.parent).with_suffix("").parts): path
        for path in sorted(folder.rglob("*.py"))
    }


def imports_of(module: str, files: Mapping[str, Path]) -> Iterator[tuple[int, str]]:
    """Yields the line and the target module of each import from one of `PACKAGES`."""
    for node in ast.walk(ast.parse(files[module].read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            choices = [[alias.name] for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            parents = module.split(".")[: -node.level] if node.level else []
            base = ".".join(filter(None, [*parents, node.module]))
            # `from a import b` imports the module `a.b` if it exists, and otherwise `a`.
            choices = [[f"{base}.{alias.name}", base] for alias in node.names]
        else:
            continue
        for names in choices:
            if names[-1].split(".")[0] in PACKAGES:
                spellings = (name + suffix for name in names for suffix in ("", ".__init__"))
                yield node.lineno, next((name for name in spellings if name in files), names[-1])


def cycle_in(graph: Mapping[str, Iterable[str]]) -> str | None:
    """Returns one cycle as `a -> b -> a`, or None if the graph has none."""
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        return " -> ".join(reversed(error.args[1]))
    return None


def violations(folder: Path, arrows: Arrows) -> list[str]:
    """Returns a message for each rule that the package in `folder`, or its table, breaks."""
    package, files = folder.name, module_files(folder)
    found = []
    graph: dict[str, list[str]] = {module: [] for module in files}
    for module, path in files.items():
        row = module.split(".")[1]
        allowed = tuple(f"{package}.{name}." for name in [row, *arrows.get(row, [])])
        for line, target in sorted(set(imports_of(module, files))):
            graph[module].append(target)
            if not f"{target}.".startswith(allowed):
                found.append(f"{path}:{line}: ARROWS does not let {row} import {target}")
    if cycle := cycle_in(graph):
        found.append(f"the imports form a cycle: {cycle}")
    if cycle := cycle_in({row: [name.split(".")[0] for name in arrows[row]] for row in arrows}):
        found.append(f"the rows of ARROWS form a cycle: {cycle}")
    for name in sorted(set(arrows).union(*arrows.values())):
        if not files.keys() & {f"{package}.{name}", f"{package}.{name}.__init__"}:
            found.append(f"ARROWS names {package}.{name}, which does not exist")
    return found


@pytest.mark.parametrize("package", PACKAGES)
def test_package_follows_the_table(package: str) -> None:
    found = violations(ROOT / PACKAGES[package], ARROWS[package])
    assert not found, "\n".join(found)


def check_sample(root: Path, edits: Mapping[str, str], **rows: list[str]) -> str:
    """Returns the violations of a small valid package after `edits` replace some of its files."""
    sources = {
        "__init__.py": "from warpsmith.high import name",
        "high.py": "import os\nfrom warpsmith.low import a",
        "low/__init__.py": "",
        "low/a.py": "from warpsmith.low import b",
        "low/b.py": "",
    }
    folder = root / "warpsmith"
    (folder / "low").mkdir(parents=True)
    for name, text in {**sources, **edits}.items():
        (folder / name).write_text(text)
    return "\n".join(violations(folder, {"__init__": ["high"], "high": ["low.a"], **rows}))


def test_accepts_a_layered_package(tmp_path: Path) -> None:
    assert check_sample(tmp_path, {}) == ""


@pytest.mark.parametrize(
    "source",
    [
        "import warpsmith.low.a",
        "from warpsmith.low import a",
        "from warpsmith.low.a import name",
        "from . import a",
        "from ..low.a import name",
        "def function():\n    from warpsmith.low import a",
        "if TYPE_CHECKING:\n    from .a import Name",
    ],
)
def test_rejects_a_cycle_within_a_sub_package(tmp_path: Path, source: str) -> None:
    cycle = "warpsmith.low.a -> warpsmith.low.b -> warpsmith.low.a"
    assert check_sample(tmp_path, {"low/b.py": source}) == f"the imports form a cycle: {cycle}"


def test_rejects_a_cycle_through_a_package_file(tmp_path: Path) -> None:
    edits = {"low/__init__.py": "from . import b", "low/b.py": "from . import name"}
    assert "the imports form a cycle" in check_sample(tmp_path, edits)


@pytest.mark.parametrize(
    ("file", "source", "message"),
    [
        ("low/c.py", "from warpsmith import high", "low import warpsmith.high"),
        ("low/c.py", "from warpsmith import name", "low import warpsmith.__init__"),
        ("high.py", "from warpsmith.low import b", "high import warpsmith.low.b"),
        ("high.py", "import warpsmith_engine.low.a", "high import warpsmith_engine.low.a"),
        ("new.py", "import warpsmith.high", "new import warpsmith.high"),
    ],
)
def test_rejects_an_import_outside_the_table(
    tmp_path: Path, file: str, source: str, message: str
) -> None:
    assert check_sample(tmp_path, {file: source}).endswith(
        f"{file}:1: ARROWS does not let {message}"
    )


def test_rejects_a_table_that_allows_a_cycle(tmp_path: Path) -> None:
    assert check_sample(tmp_path, {}, low=["high"]).startswith("the rows of ARROWS form a cycle")


def test_rejects_a_row_for_a_missing_module(tmp_path: Path) -> None:
    assert "warpsmith.gone, which does not exist" in check_sample(tmp_path, {}, gone=[])
