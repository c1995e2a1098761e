"""Lists the flags of services, child programs and scripts, and the metrics, from their sources."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

Items = Iterator[tuple[str, str]]
COMPONENTS = (
    "coordinator",
    "evaluator",
    "gateway",
    "learner",
    "policy",
    "puller",
    "worker",
    "tests/simulation",
)
SCRIPTS = ("tools/*", "benchmarks/*/*", "tests/*/*", "python/src/warpsmith/*.py")
# A script that contains one of these texts also has the flags that the file declares.
SHARED_FLAGS = {
    "with_bin=True": "benchmarks/harness.py",
    "add_selection_flags(": "benchmarks/optimize/task_sets.py",
}
FLAG_LITERAL = re.compile(r'"(--[a-z][a-z-]*)"')


def component_files(root: Path, pattern: str) -> list[Path]:
    return sorted(path for folder in COMPONENTS for path in (root / folder).rglob(pattern))


def program_items(root: Path) -> Items:
    """Yields every `warpsmith-*` program, and the flags that its main.cc reads."""
    for path in component_files(root, "CMakeLists.txt"):
        for program in re.findall(r"warpsmith_program\(\s*(warpsmith-[\w-]+)", path.read_text()):
            yield f"program {program}", ""
            for flag in FLAG_LITERAL.findall((path.parent / "main.cc").read_text()):
                yield f"flag {program} {flag}", ""


def setting_items(root: Path) -> Items:
    """Yields the flags and environment variables of each service's ConfigTable."""
    shared_flags = FLAG_LITERAL.findall((root / "common/runtime/config.cc").read_text())
    shared_flags.append("--help")  # CLI11 adds it.
    for path in component_files(root, "*.cc"):
        text = path.read_text()
        table = re.search(r'ConfigTable (\w+)\(\s*"(warpsmith-[\w-]+)"', text)
        if not table or path.name.endswith("_test.cc"):
            continue
        variable, program = table.groups()
        settings = re.findall(rf'\b{variable}\.Add\(\s*"([\w.]+)"', text)
        for flag in shared_flags + ["--" + name.replace("_", "-") for name in settings]:
            yield f"flag {program} {flag}", ""
        for name in re.findall(r'\.environment\s*=\s*"(\w+)"', text):
            yield f"environment {program} {name}", ""


def argparse_items(script: str, text: str) -> Items:
    """Yields the script's arguments with their arity and choices, and the required ones."""
    tree = ast.parse(text)
    adders = {"add_argument"} | set(re.findall(r"(\w+) = \w+\.add_argument\n", text))
    calls = [
        node
        for node in ast.walk(tree)
        if isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] in adders
    ]
    required, position = [], 0
    for call in sorted(calls, key=lambda call: call.lineno):
        names = [argument.value for argument in call.args if isinstance(argument, ast.Constant)]
        options = {keyword.arg: keyword.value for keyword in call.keywords}
        action, nargs, is_required = (
            getattr(options.get(key), "value", None) for key in ("action", "nargs", "required")
        )
        if names and not names[0].startswith("-"):
            position += 1
            names, is_required = [f"#{position}"], nargs not in ("?", "*")
        is_switch = action in ("store_true", "store_false", "store_const", "count")
        for name in names:
            yield f"flag {script} {name}", "switch" if is_switch else "value"
            if action == "append" or nargs in ("+", "*"):
                yield f"flag {script} {name} repeated", ""
            for choice in getattr(options.get("choices"), "elts", []):
                yield f"flag {script} {name} {ast.unparse(choice)}", ""
        required += names[-1:] if is_required else []
    yield f"required {script}", " ".join(required)


def script_items(root: Path) -> Items:
    """Yields the executable scripts and the runnable modules of the package, with their flags."""
    for path in sorted(path for pattern in SCRIPTS for path in root.glob(pattern)):
        is_module = path.parent.name == "warpsmith" and path.suffix == ".py"
        if not path.is_file() or (path.suffix and not is_module):
            continue
        text = path.read_text(errors="replace")
        if not ('"__main__"' in text if is_module else text.startswith("#!")):
            continue
        script = f"warpsmith.{path.stem}" if is_module else path.relative_to(root).as_posix()
        yield f"script {script}", ""
        if is_module or "python" in text.partition("\n")[0]:
            yield from argparse_items(script, text)
            for file in (file for use, file in SHARED_FLAGS.items() if use in text):
                yield from argparse_items(script, (root / file).read_text())
            continue
        for labels in re.findall(r"^\s*(-[-\w |]*)\)", text, re.MULTILINE):
            for flag in labels.split("|"):
                yield f"flag {script} {flag.strip()}", ""


def metric_items(root: Path) -> Items:
    for path in root.glob("common/metrics/all_metrics.cc"):
        for name, kind in re.findall(r'\{\s*"(warpsmith_\w+)",\s*k(\w+)', path.read_text()):
            yield f"metric {name}", kind.lower()


def without_undocumented_scripts(root: Path, items: dict[str, str]) -> dict[str, str]:
    """Drops the scripts that are not public: those outside tools/ that no Markdown page names."""
    pages = [path for pattern in ("*.md", "*/*.md", "*/*/*.md") for path in root.glob(pattern)]
    manual = "\n".join(path.read_text() for path in pages if path.is_file())
    scripts = {name.split()[1] for name in items if name.startswith("script ")}
    private = {
        script for script in scripts if script not in manual and not script.startswith("tools/")
    }
    return {name: value for name, value in items.items() if name.split()[1] not in private}


def collect(root: Path) -> dict[str, str]:
    readers = (program_items, setting_items, script_items, metric_items)
    return dict(item for reader in readers for item in reader(root))
