"""What `warpsmith optimize` runs. The command has parsed the flags and documents them."""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import errno
import json
import pathlib
import signal
import sys
import warnings
from typing import Any

from warpsmith._collector import collect_rarely
from warpsmith.optimizer import given_kernels, model_server
from warpsmith.optimizer.options import Options
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.workspace import BAD_INPUT, MISSING, ProgramFailed

_NO_KERNEL, _EXHAUSTED, _INTERNAL, _INTERRUPTED = 1, 5, 70, 130


def _parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="warpsmith optimize")
    parser.add_argument("file")
    parser.add_argument("--device", default="auto")
    parser.add_argument("--evaluations", type=int)
    parser.add_argument("--minutes", type=float)
    parser.add_argument("--model")
    parser.add_argument("--agent")
    parser.add_argument("--form", default="plan")
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("optimized"))
    parser.add_argument("--store", type=pathlib.Path)
    parser.add_argument("--cluster")
    for flag in ("--size", "--init", "--input", "--also", "--kernel"):
        parser.add_argument(flag, action="append", default=[])
    for flag in (
        "--eval",
        "--train",
        "--json",
        "--no-compile",
        "--keep-slower",
        "--archive",
        "--discover",
        "--no-seed-kernel",
    ):
        parser.add_argument(flag, action="store_true")
    return parser.parse_args()


def _split(text: str) -> tuple[pathlib.Path, str]:
    """Returns the file and the name in FILE:NAME. The name defaults to KernelBench's `Model`."""
    file, _, member = text.rpartition(":")
    if not file or not member.isidentifier() or pathlib.Path(text).exists():
        file, member = text, "Model"
    if not pathlib.Path(file).is_file():
        raise ValueError(f"{file} is not a file")
    return pathlib.Path(file), member


def _optimize(given: argparse.Namespace, progress: Progress) -> dict[str, Any]:
    options = Options(
        device=given.device,
        evaluations=given.evaluations,
        minutes=given.minutes,
        model=given.model,
        out=given.out,
        compile_baseline=not given.no_compile,
        keep_slower=given.keep_slower,
        archive=given.archive,
        seed_kernel=not given.no_seed_kernel,
        form=given.form,
        store=given.store,
        cluster=given.cluster,
        agent=given.agent,
        discover=given.discover,
        kernels=tuple(given_kernels.read(pathlib.Path(path)) for path in given.kernel),
    )
    if options.needs_problem and (given.train or given.also):
        raise ValueError(f"the form {options.form} excludes --train and --also")
    path, member = _split(given.file)
    model_server.require(options.local_model)
    progress.say(f"loading {given.file}")

    import torch

    from warpsmith.optimizer import examples, pipeline, problem_file

    device = given.device
    if device == "auto":
        device = "cuda" if torch.cuda.is_available() else "host"
        if device == "host" and any(pathlib.Path("/dev").glob("nvidia[0-9]*")):
            progress.say(
                "warning: PyTorch cannot use this machine's GPU, so the kernels are for the CPU; "
                "run `warpsmith doctor`, or pass --device host"
            )
    options = dataclasses.replace(options, device=device)
    file = problem_file.load(
        path, member, device, given.size, given.init, given.input, given.eval, given.also
    )
    calls = list(map(examples.TrainingStep, file.inputs)) if given.train else file.inputs
    optimized = pipeline.optimize(file.target, calls, options, progress, file.source, file.notes)
    return dict(optimized.warpsmith_report)


def _status_of(error: Exception) -> int:
    if isinstance(error, given_kernels.WrongKernel):
        return _NO_KERNEL
    if isinstance(error, ProgramFailed):
        return error.status
    if isinstance(error, (FileNotFoundError, ImportError)):
        return MISSING
    if isinstance(error, OSError):
        return _EXHAUSTED if error.errno in (errno.ENOSPC, errno.EDQUOT) else _INTERNAL
    return BAD_INPUT


def main() -> int:
    given = _parse()
    collect_rarely()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    warnings.filterwarnings("ignore", module="torch")
    progress = Progress()
    try:
        # The file's own prints must not mix with the result.
        with contextlib.redirect_stdout(sys.stderr), progress.heartbeat():
            report = _optimize(given, progress)
    except KeyboardInterrupt:
        progress.say("warpsmith: interrupted")
        return _INTERRUPTED
    except (ValueError, TypeError, OSError, ImportError, ProgramFailed) as error:
        progress.say(f"warpsmith: {error}")
        return _status_of(error)
    from warpsmith.optimizer.report import table

    print(json.dumps(report) if given.json else table(report))
    return 0 if report["correct"] or report["skipped"] else _NO_KERNEL


if __name__ == "__main__":
    sys.exit(main())
