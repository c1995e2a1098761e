"""What `warpsmith import` runs: tasks of PyTorch code, a solution of a kernel, or lowered references.

    main.py FORMAT [--out SUITE.yaml] FILE|FOLDER...
    main.py kernelbench --kernel CANDIDATE.cu --to SOLUTION.py PROBLEM.py
    main.py references --out ANSWERS.json TASKS.json      for the command's suite loader

Exit status: 0 success; 2 a problem is invalid or cannot be converted, and the suite holds the others.
"""
import argparse
import concurrent.futures
import errno
import importlib.util
import json
import os
import pathlib
import re
import sys
import time
import warnings

BAD_INPUT, MISSING, USED_UP = 2, 3, 5  # as `warpsmith --help` has them
FORMATS = ("kernelbench", "torch", "flashinfer-bench", "sol-execbench", "suite", "references")
PROGRESS_INTERVAL_S = 10  # between lines, where standard error is not a terminal


def end(why, status=BAD_INPUT):
    print(why, file=sys.stderr)
    sys.exit(status)


def write(path, text):
    try:
        path.write_text(text, encoding="utf-8")
    except OSError as why:
        end(f"{path} cannot be written: {why.strerror}", USED_UP if why.errno in (errno.ENOSPC, errno.EDQUOT) else BAD_INPUT)


def natural(path):
    """10_x.py stands after 9_x.py."""
    return [int(part) if part.isdigit() else part for part in re.split(r"(\d+)", str(path))]


def files_of(path, format):
    """Returns the problem files in a folder, which holds other JSON files beside the definitions."""
    if format == "kernelbench":
        return path.rglob("*.py")
    if format == "sol-execbench":
        return path.rglob("definition.json")
    return (path / "definitions" if (path / "definitions").is_dir() else path).rglob("*.json")


def problems(inputs, format):
    """The files, in order, each with the name of its task and, for a module, the name of its class."""
    files = []
    for text in inputs:
        file, _, member = text.rpartition(":") if format == "torch" else (text, "", "")
        if format == "torch" and not (file and member.isidentifier()):
            end(f"{text}: write FILE:CLASS or FILE:FUNCTION, such as model.py:Block")
        path = pathlib.Path(file)
        if not path.exists():
            end(f"{path} does not exist")
        found = sorted(files_of(path, format), key=natural) if path.is_dir() and not member else [path]
        files += [(file, member) for file in found]
    several = format == "kernelbench" and len({file.resolve().parent for file, _ in files}) > 1
    named, taken = [], set()
    for file, member in files:
        stem = f"{file.resolve().parent.name}-{file.stem}" if several else member or file.stem
        stem = file.resolve().parent.name if file.name == "definition.json" else stem
        name = re.sub(r"[^A-Za-z0-9_-]+", "_", stem)[:60].strip("_-") or "task"
        while name.lower() in taken:
            name += "_"
        taken.add(name.lower())
        named.append((file, name, member))
    return named


def with_tolerance(task: dict, tolerance: float | None) -> dict:
    """Returns the task with this `rtol` and `atol` for each output that is compared by value."""
    if tolerance is None:
        return task
    rule = {"rtol": tolerance, "atol": tolerance, "order_free": True}
    outputs = {name: spec | rule if "rtol" in spec and "compare" not in spec else spec
               for name, spec in task["outputs"].items()}
    return task | {"outputs": outputs}


def one(file, name, member, given):
    """The text of a problem's entry, or why it has none: (kind, text)."""
    from warpsmith.importer import check, definitions, kernelbench, modules, source_file, suite_text, task, tracing
    try:
        tags = [given.format]
        if given.format == "kernelbench":
            source = source_file.read_source(file)
            made = kernelbench.task_of(source, file.name, evaluation=given.eval, exact_sizes=given.exact_sizes)
            tags.append(re.sub(r"[^A-Za-z0-9_-]+", "_", file.resolve().parent.name))
            return None, suite_text.entry(with_tolerance(made, given.tolerance) | {"id": name, "tags": tags})
        if given.format == "torch":
            problem = modules.from_file(file, member, given.size, given.init, given.input, given.eval)
        else:
            problem = definitions.Definition(file)
        made = task.make(problem)
        check.check(problem, made)
        made.update(id=name, tags=tags, description=getattr(problem, "description", ""))
        return None, suite_text.entry(with_tolerance(made, given.tolerance))
    except (Exception, SystemExit) as error:  # whatever a problem's own Python may do
        why = tracing.refusal(error)
        may_be_dropout = why.kind == "random" and given.format == "torch" and not given.eval
        return why.kind, str(why) + ("; --eval turns dropout off" if may_be_dropout else "")


def results(named, given):
    """Yields each problem's file, kind and text in order, and shows the progress on standard error."""
    terminal, shown = sys.stderr.isatty(), time.monotonic()
    workers = min(len(named), len(os.sched_getaffinity(0)))
    with concurrent.futures.ProcessPoolExecutor(workers, initializer=begin) as pool:
        begun = [pool.submit(one, *problem, given) for problem in named]
        for number, ((file, name, _), done) in enumerate(zip(named, begun), 1):
            while concurrent.futures.wait([done], timeout=1).not_done or time.monotonic() > shown + PROGRESS_INTERVAL_S:
                if terminal or time.monotonic() > shown + PROGRESS_INTERVAL_S:
                    line = f"converting {name} ({number} of {len(named)})"
                    print(f"\r{line}\x1b[K" if terminal else line, end="" if terminal else "\n", file=sys.stderr, flush=True)
                    shown = time.monotonic()
            if terminal:
                print("\r\x1b[K", end="", file=sys.stderr, flush=True)
            try:
                yield file, *done.result()
            except concurrent.futures.BrokenExecutor:
                yield file, "process ended", "a process of the import was killed, possibly for lack of memory"


def begin():
    import torch
    torch.set_num_threads(1)
    warnings.simplefilter("ignore")  # Most come from the sizes that are only tried.


def write_suite(given):
    from warpsmith.importer import suite_text
    named, output = problems(given.problems, given.format), given.out
    if not named:
        end("no problem was named: write files, or folders that hold them")
    entries, refused = [], {}
    for file, kind, text in results(named, given):
        if kind is None:
            entries.append(text)
        else:
            refused.setdefault(kind, []).append(file)
            print(f"{file}: {kind}: {text}", file=sys.stderr, flush=True)
    if entries:
        name = re.sub(r"[^A-Za-z0-9_-]+", "_", output.stem)[:64] or given.format
        write(output, suite_text.suite(name, entries, f"warpsmith import {given.format}"))
    print(f"{'became a task':24}{len(entries):5}")
    for kind, files in sorted(refused.items(), key=lambda item: -len(item[1])):
        print(f"{kind:24}{len(files):5}")
    if entries:
        print(f"suite: {output}; check its tasks for reward hacking: warpsmith lint {output}")
    return BAD_INPUT if refused else 0


def write_lowered(given):
    """Lowers the Python references of one suite file, or of the tasks that the command's suite loader sends."""
    from warpsmith.importer import python_references
    if len(given.problems) != 1:
        end(f"`import {given.format}` takes one file")
    try:
        text = pathlib.Path(given.problems[0]).read_text(encoding="utf-8")
        if given.format == "references":
            write(given.out, json.dumps([python_references.lowered(task) for task in json.loads(text)]))
            return 0
        write(given.out, python_references.lowered_suite(text))
    except ImportError as why:
        end(why, MISSING)
    except (OSError, ValueError) as why:
        end(f"{given.problems[0]}: {why}")
    print(f"suite: {given.out}")
    return 0


def work(given):
    """In a process that can load PyTorch."""
    if given.to:
        from warpsmith.importer import solution
        from warpsmith.importer.problem import Unusable
        from warpsmith.importer.source_file import read_source
        if len(given.problems) != 1:
            end("--to takes one problem")
        try:
            text = solution.write(read_source(pathlib.Path(given.problems[0])), read_source(given.kernel))
        except (OSError, Unusable) as why:
            print(why, file=sys.stderr)
            return BAD_INPUT
        write(given.to, text)
        print(f"solution: {given.to}")
        return 0
    return write_lowered(given) if given.format in ("suite", "references") else write_suite(given)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("format", choices=FORMATS)
    for flag in ("--size", "--init", "--input"):
        parser.add_argument(flag, action="append", default=[])
    parser.add_argument("--eval", action="store_true")
    parser.add_argument("--exact-sizes", action="store_true")
    parser.add_argument("--tolerance", type=float)
    parser.add_argument("problems", nargs="+", metavar="PROBLEM")
    parser.add_argument("--out", type=pathlib.Path)
    parser.add_argument("--kernel", type=pathlib.Path)
    parser.add_argument("--to", type=pathlib.Path)
    given = parser.parse_args()
    given.out = given.out or pathlib.Path(f"{given.format}.yaml")
    if given.format != "torch" and (given.size or given.init or given.input):
        end("--size, --init and --input belong to `warpsmith import torch`")
    if given.format != "kernelbench" and given.to:
        end("--kernel and --to belong to `warpsmith import kernelbench`")
    if given.format != "kernelbench" and given.exact_sizes:
        end("--exact-sizes belongs to `warpsmith import kernelbench`")
    if given.tolerance and (given.format == "suite" or given.to):
        end("--tolerance belongs to an import of problems; a suite states its own")
    if any(given.out.resolve() == pathlib.Path(path).resolve() for path in given.problems):
        end(f"{given.out} would be overwritten; name another file with --out")
    if not importlib.util.find_spec("torch"):
        end(f"{sys.executable} has no PyTorch: run tools/setup, or set WARPSMITH_PYTHON", MISSING)
    return work(given)
