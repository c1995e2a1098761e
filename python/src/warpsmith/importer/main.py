"""What `warpsmith import kernelbench` runs: tasks of KernelBench problems, or a solution of a kernel.

    main.py [--out SUITE.yaml] PROBLEM.py|FOLDER...
    main.py --kernel CANDIDATE.cu --to SOLUTION.py PROBLEM.py

Exit status: 0 success; 2 a problem is invalid or cannot be converted, and the suite holds the others.
"""
import argparse
import concurrent.futures
import errno
import importlib.util
import os
import pathlib
import re
import sys

BAD_INPUT, MISSING, USED_UP = 2, 3, 5  # as `warpsmith --help` has them


def end(why, status=BAD_INPUT):
    print(why, file=sys.stderr)
    sys.exit(status)


def write(path, text):
    try:
        path.write_text(text)
    except OSError as why:
        end(f"{path} cannot be written: {why.strerror}", USED_UP if why.errno in (errno.ENOSPC, errno.EDQUOT) else BAD_INPUT)


def natural(path):
    """10_x.py stands after 9_x.py."""
    return [int(part) if part.isdigit() else part for part in re.split(r"(\d+)", str(path))]


def problems(inputs):
    """The files, in order, each with the name of its task."""
    files = []
    for path in map(pathlib.Path, inputs):
        if not path.exists():
            end(f"{path} does not exist")
        files += sorted(path.rglob("*.py"), key=natural) if path.is_dir() else [path]
    several = len({file.resolve().parent for file in files}) > 1
    named, taken = [], set()
    for file in files:
        stem = f"{file.resolve().parent.name}-{file.stem}" if several else file.stem
        name = re.sub(r"[^A-Za-z0-9_-]+", "_", stem)[:60].strip("_-") or "task"
        while name.lower() in taken:
            name += "_"
        taken.add(name.lower())
        named.append((file, name))
    return named


def one(file, name):
    """The text of a problem's entry, or why it has none: (kind, text)."""
    from warpsmith.importer import check
    from warpsmith.importer import suite_text
    from warpsmith.importer import task
    from warpsmith.importer.problem import Problem, Unusable
    try:
        problem = Problem(file.read_text(errors="replace"), file.name)
        made = task.make(problem)
        check.check(problem, made)
        made["id"] = name
        made["tags"] = ["kernelbench", re.sub(r"[^A-Za-z0-9_-]+", "_", file.resolve().parent.name)]
        return None, suite_text.entry(made)
    except Unusable as why:
        return why.kind, str(why)
    except Exception as why:  # whatever a problem's own Python may do
        return "does not run", f"{type(why).__name__}: {why}"


def begin():
    import torch
    torch.set_num_threads(1)


def write_suite(inputs, output):
    from warpsmith.importer import suite_text
    named = problems(inputs)
    if not named:
        end("no problem was named: write files, or folders with *.py")
    entries, refused = [], {}
    with concurrent.futures.ProcessPoolExecutor(min(len(named), os.cpu_count() or 1), initializer=begin) as pool:
        begun = [(file, pool.submit(one, file, name)) for file, name in named]
        for file, done in begun:
            kind, text = done.result()
            if kind is None:
                entries.append(text)
            else:
                refused.setdefault(kind, []).append(file)
                print(f"{file}: {kind}: {text}", file=sys.stderr, flush=True)
    if entries:
        name = re.sub(r"[^A-Za-z0-9_-]+", "_", output.stem)[:64] or "kernelbench"
        write(output, suite_text.suite(name, entries))
    print(f"{'became a task':24}{len(entries):5}")
    for kind, files in sorted(refused.items(), key=lambda item: -len(item[1])):
        print(f"{kind:24}{len(files):5}")
    if entries:
        print(f"suite: {output}; check its tasks for reward hacking: warpsmith lint {output}")
    return BAD_INPUT if refused else 0


def work(given):
    """In a process that can load PyTorch."""
    if given.to:
        from warpsmith.importer import solution
        from warpsmith.importer.problem import Unusable
        if len(given.problems) != 1:
            end("--to takes one problem")
        try:
            text = solution.write(pathlib.Path(given.problems[0]).read_text(), given.kernel.read_text())
        except (OSError, Unusable) as why:
            print(why, file=sys.stderr)
            return BAD_INPUT
        write(given.to, text)
        print(f"solution: {given.to}")
        return 0
    return write_suite(given.problems, given.out)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("problems", nargs="+", metavar="PROBLEM")
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("kernelbench.yaml"))
    parser.add_argument("--kernel", type=pathlib.Path)
    parser.add_argument("--to", type=pathlib.Path)
    given = parser.parse_args()
    if not importlib.util.find_spec("torch"):
        end(f"{sys.executable} has no PyTorch: run tools/setup, or set WARPSMITH_PYTHON", MISSING)
    return work(given)
