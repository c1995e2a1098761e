#!/usr/bin/env python3
"""One candidate by KernelBench's own evaluator. Needs a GPU, PyTorch, nvcc and ninja.

    their_way.py KERNELBENCH PROBLEM.py SOLUTION.py TURN [--build-only | --tolerance=T]

Whoever uses the GPU holds the lock on the file TURN; it is given back while nvcc compiles. Inputs are drawn on the GPU:
on the CPU, as that evaluator does it, they take it a minute for the largest problems. Prints one JSON object: compiled, correct, speedup (over eager, or
null), seconds (without those that it waited for its turn), and what it says of a failure.
`startup_seconds` is the part of `seconds` that the imports took. `--build-only` stops after the build and needs no GPU.
`--tolerance` replaces the absolute and relative tolerance of that evaluator.
"""
import contextlib
import fcntl
import json
import pathlib
import sys
import time
import types


class Turn:
    def __init__(self, file):
        self.file, self.waited = open(file, "w", encoding="utf-8"), 0

    def take(self):
        began = time.monotonic()
        fcntl.flock(self.file, fcntl.LOCK_EX)
        self.waited += time.monotonic() - began

    def without(self, function):
        def call(*arguments, **named):
            import torch
            torch.cuda.empty_cache()  # the others want memory
            fcntl.flock(self.file, fcntl.LOCK_UN)
            try:
                return function(*arguments, **named)
            finally:
                self.take()
        return call


def evaluator(repository, turn, tolerance):
    # What it imports to ask language models, and this does not.
    for name, wanted in {"dotenv": "load_dotenv", "openai": "OpenAI", "litellm": "completion"}.items():
        try:
            __import__(name)
        except ImportError:
            sys.modules[name] = types.ModuleType(name)
            setattr(sys.modules[name], wanted, lambda *_, **__: None)
    sys.path.insert(0, str(pathlib.Path(repository) / "src"))
    from kernelbench import eval as theirs
    import torch
    from torch.utils import cpp_extension
    cpp_extension.load_inline = turn.without(cpp_extension.load_inline)
    if tolerance:
        theirs.get_tolerance_for_precision = lambda _: float(tolerance)
    load = theirs.load_original_model_and_inputs

    def load_for_gpu(*arguments):
        model, get_init_inputs, get_inputs = load(*arguments)

        def drawn_there():
            with torch.device("cuda"):
                return get_inputs()
        return model, get_init_inputs, drawn_there
    theirs.load_original_model_and_inputs = load_for_gpu
    return theirs.eval_kernel_against_ref


def main():
    repository, problem, solution, file, *flags = sys.argv[1:]
    turn = Turn(file)
    began = time.monotonic()
    with contextlib.redirect_stdout(sys.stderr):
        judge = evaluator(repository, turn, "".join(flags).partition("--tolerance=")[2])
        startup = time.monotonic() - began
        turn.take()
        if flags == ["--build-only"]:
            from kernelbench.eval import KernelExecResult, load_custom_model
            found = KernelExecResult(compiled=load_custom_model(pathlib.Path(solution).read_text(), {}) is not None)
        else:
            found = judge(pathlib.Path(problem).read_text(), pathlib.Path(solution).read_text(), num_correct_trials=5,
                          num_perf_trials=100, measure_performance=True)
    timed = found is not None and found.runtime > 0 and found.ref_runtime > 0
    print(json.dumps({
        "compiled": found is not None and found.compiled, "correct": found is not None and found.correctness,
        "speedup": found.ref_runtime / found.runtime if timed else None, "seconds": time.monotonic() - began - turn.waited,
        "startup_seconds": startup,
        "why": {key: str(value)[:500] for key, value in (found.metadata if found else {}).items()
                if key not in ("hardware", "device")}}))


if __name__ == "__main__":
    main()
