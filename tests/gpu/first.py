"""`tests/gpu/run --first` runs each GPU code path once, to find failures instead of figures.

The paths of a stage run concurrently, as far as the cores allow. No result of the first stage
depends on a timing. The paths of the second stage evaluate with timings, so they take turns on the
GPU under the device lock. Another call with the same folder runs the paths that have not passed.
To add a path, add a function to `UNTIMED` or `TIMED`.
"""

import json
import os
import shutil
import sys
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from pathlib import Path

import language_model
from bench import Bench, Part, Summary, device_locks, last_line
from judging import ROOT, answers

HERE = Path(__file__).resolve().parent
WARPSMITH = ROOT / "warpsmith"
MINUTES = 7.5
LEAST_S = 90  # No path starts with less time left.
_MOST_S = 240  # A path is killed after this time, so that a hang cannot starve the others.
_USUAL_CORES = 2
# These paths start several evaluators or compilers at once.
_CORES = {
    **{"solutions": 8, "libraries": 8, "exploits": 8, "triton": 6},
    **{"regions": 4, "dropin": 4, "training": 4},
}
_Result = tuple[bool, str]
_ATTENTION_SUITE = """suite: attention
tasks:
  - id: causal
    inputs:
      q: {dtype: bfloat16, shape: [2, 4, n, 64], init: normal}
      kv: {dtype: bfloat16, shape: [2, 2, n, 64], init: normal}
    outputs: {y: {dtype: bfloat16, shape: [2, 4, n, 64], rtol: 1.6e-2}}
    reference: |
      def reference(q: Tensor, kv: Tensor) -> Tensor:
          return torch.scaled_dot_product_attention(q, kv, kv, is_causal=True, enable_gqa=True) * 2
    cases: {train: [{n: 64}], edge: [{n: 3}]}
"""


def _on_gpu(bench: Bench) -> bool:
    return bool(bench.args.device == "cuda")


def _verify(bench: Bench, suite: str, kernels: Sequence[Path]) -> _Result:
    """Verifies the kernels in one evaluator. Each file is named after its task."""
    orders = [
        {"task": file.stem, "depth": "verify", "candidate": file.read_text(), "mark": str(file)}
        for file in kernels
    ]
    program, path = [str(ROOT / "exec"), "judge_lines"], ROOT / "suites" / suite
    device, correct, failed = bench.args.device, 0, []
    for answer in answers(program, path, device, orders, bench.log, bench.seconds_left()):
        print(json.dumps(answer), file=bench.log, flush=True)
        if answer["ended"] == "correct":
            correct += 1
        else:
            failed.append(f"; {answer['task']}: {answer['ended']}")
    return 0 < correct == len(orders), f"{correct} of {len(orders)} correct" + "".join(failed)


def mappings(bench: Bench) -> _Result:
    """One runner loads modules for tasks of several sizes, and so reuses its buffer mappings."""
    kernels = sorted((ROOT / "suites/starter").glob("*.cu"))
    kernels = kernels if _on_gpu(bench) else kernels[:1]
    return _verify(bench, "starter.yaml", [*kernels, *reversed(kernels), *kernels])


def generated(bench: Bench) -> _Result:
    """The generator's default kernel for each task of the operator suite is correct."""
    folder, tasks = bench.args.out / "generated", () if _on_gpu(bench) else ("add_rms_norm",)
    flags = (f"--out={folder}", f"--device={bench.args.device}")
    status, _ = bench.run(WARPSMITH, "generate", ROOT / "suites/operators.yaml", *tasks, *flags)
    good, said = _verify(bench, "operators.yaml", sorted(folder.glob("*.cu")))
    return good and status == 0, said + ("" if status == 0 else "; `generate` failed: see the log")


def layouts(bench: Bench) -> _Result:
    """The default kernels for channels-last and transposed tensors are correct."""
    suite, folder = ROOT / "benchmarks/optimize/layouts.yaml", bench.args.out / "layouts"
    tasks = () if _on_gpu(bench) else ("depthwise_norm",)
    flags = (f"--out={folder}", f"--device={bench.args.device}")
    status, _ = bench.run(WARPSMITH, "generate", suite, *tasks, *flags)
    good, said = _verify(bench, str(suite), sorted(folder.glob("*.cu")))
    return good and status == 0, said


def attention(bench: Bench) -> _Result:
    """The generator keeps attention as a library step, which the evaluator runs."""
    suite, folder = bench.args.out / "attention.yaml", bench.args.out / "attention"
    suite.write_text(_ATTENTION_SUITE)
    bench.run(WARPSMITH, "generate", suite, f"--out={folder}", f"--device={bench.args.device}")
    return _verify(bench, str(suite.resolve()), sorted(folder.glob("*.cu")))


def _corpus(bench: Bench, prefixes: Sequence[str], depth: str) -> _Result:
    """Evaluates the solutions of each prefix in their own process, so that compilations overlap."""
    command = (sys.executable, ROOT / "tests/solutions/run", f"--warpsmith={WARPSMITH}")
    flags = (f"--device={bench.args.device}", f"--depth={depth}", "--only")
    with ThreadPoolExecutor(len(prefixes)) as pool:
        ends = list(pool.map(lambda one: last_line(*bench.run(*command, *flags, one)), prefixes))
    failed = [
        f"; {one}: {text}" for one, (good, text) in zip(prefixes, ends, strict=True) if not good
    ]
    return not failed, f"{len(ends) - len(failed)} of {len(ends)} groups pass" + "".join(failed)


def solutions(bench: Bench) -> _Result:
    """The corpus's solutions that keep modules, weights, PyTorch operators or cuDNN's calls."""
    names = ("layer_norm", "linear", "conv", "mlp", "cuda_agent") if _on_gpu(bench) else ("mlp",)
    only = [*(f"model_new/{name}" for name in names), "launcher/conv1d_cudnn"]
    only += ["model_new/swish_cuda_graph"] if _on_gpu(bench) else []
    return _corpus(bench, only, "verify")


def _replay(bench: Bench, names: Sequence[str]) -> _Result:
    python = (ROOT / "exec", "/usr/bin/env", f"WARPSMITH_BIN={ROOT}/bin", sys.executable)
    script = ROOT / "tests/solutions/replay.py"
    return last_line(*bench.run(*python, script, WARPSMITH, bench.args.device, *names))


def replay(bench: Bench) -> _Result:
    """PyTorch replays recorded launchers and `ModelNew`s, as an optimized module does."""
    names = [
        "sum_two_passes",
        *(["struct_argument", "conv_keeps", "linear_folded"] if _on_gpu(bench) else []),
    ]
    return _replay(bench, names)


def libraries(bench: Bench) -> _Result:
    """cuDNN, cuBLAS, cuBLASLt and attention run with their math modes, layouts and epilogues."""
    names = ("fused", "pytorch", "channels", "product", "tf32", "half", "attention")
    only = [f"model_new/library_{name}" for name in (names if _on_gpu(bench) else names[:1])]
    return _corpus(bench, [*only, "launcher/library_"], "verify")


def library_replay(bench: Bench) -> _Result:
    """PyTorch replays the same calls, as an optimized module does."""
    names = ("pytorch_conv", "tf32", "half", "attention") if _on_gpu(bench) else ("tf32",)
    return _replay(bench, [f"library_{name}" for name in names])


def triton(bench: Bench) -> _Result:
    """Triton kernels with descriptors, hooks and a CUDA part run, and an autotuner picks one."""
    names = ("vector", "sum", "swish", "matmul", "attention") if _on_gpu(bench) else ("matmul_a",)
    return _corpus(bench, [f"triton/{name}" for name in names], "screen")


def direct(bench: Bench) -> _Result:
    """Solutions with `item()` and a CUDA graph run directly, against a reference in Python."""
    return last_line(*bench.run(sys.executable, HERE / "direct.py", WARPSMITH, bench.args.device))


def lora(bench: Bench) -> _Result:
    """The benchmark fails unless the engine's LoRA step has the loss of the plain loop."""
    size = ("--size=135m", "--tokens=1024") if _on_gpu(bench) else ("--size=tiny", "--tokens=64")
    command = (sys.executable, ROOT / "benchmarks/training/run", f"--bin={ROOT}/bin", *size)
    status, _ = bench.run(*command, language_model.torch_device(bench), "--repetitions=1")
    return status == 0, "the losses agree" if status == 0 else "the step failed: see the log"


def engine_kernels(bench: Bench) -> _Result:
    """Packed attention, ring attention and adapters on experts agree with the CPU's."""
    command = (sys.executable, HERE / "engine_kernels.py", f"--device={bench.args.device}")
    return last_line(*bench.run(*command))


def _cuda_tests(bench: Bench, *files: Path) -> _Result:
    """Runs the files' tests for CUDA, and fails if one is skipped. The host runs the others."""
    cases = "cuda" if _on_gpu(bench) else "not cuda"
    pytest = (sys.executable, "-m", "pytest", "-q", "-k", cases, f"-opythonpath={ROOT}/engine")
    good, said = last_line(*bench.run(*pytest, *files))
    return good and "skipped" not in said, said


def server_memory(bench: Bench) -> _Result:
    """Long prompts, a growing KV cache and dropped CUDA graphs reserve no excess memory."""
    return _cuda_tests(bench, ROOT / "tests/engine/test_serve_memory.py")


def token_rows(bench: Bench) -> _Result:
    """The embedded server's CUDA graphs apply each request's own rows of the embedding and head."""
    return _cuda_tests(bench, ROOT / "tests/engine/test_token_rows.py")


def architectures(bench: Bench) -> _Result:
    """Models with experts or recurrent layers train in bfloat16, and route in float32."""
    return _cuda_tests(bench, ROOT / "tests/engine/test_train_devices.py")


def uploads(bench: Bench) -> _Result:
    """A recorded program with a constant runs under `mode="reduce-overhead"`."""
    return _cuda_tests(bench, HERE / "uploads_test.py")


def same_kernels(bench: Bench) -> _Result:
    """The compiled baselines have the kernels of `torch.compile`."""
    command = (sys.executable, HERE / "same_kernels.py", f"--device={bench.args.device}")
    return last_line(*bench.run(*command))


def streams(bench: Bench) -> _Result:
    """The GPU orders steps and refuses captures as the model of the recorder's tests does."""
    if not _on_gpu(bench):
        return True, "the host device has no streams"
    return last_line(*bench.run(sys.executable, HERE / "stream_replay.py", 60))


def baselines(bench: Bench) -> _Result:
    """A confirmation times both compiled baselines of a mix-order reduction, and its energy."""
    task, rows = "layer_norm_backward", 16384 if _on_gpu(bench) else 32
    names = ["compile", "max-autotune"] if _on_gpu(bench) else ["max-autotune"]
    files = (ROOT / "suites/operators.yaml", task, ROOT / f"suites/operators/{task}.cu")
    flags = [f"--case=train rows={rows} cols=768", f"--against={','.join(names)}", "--json"]
    flags += [f"--baselines={bench.args.out}/packages", f"--device={bench.args.device}"]
    status, output = bench.run(WARPSMITH, "eval", *files, "--depth=confirm", *flags)
    if status != 0:
        return False, "the confirmation failed: see the log"
    timed = {m["baseline"]: m for m in json.loads(output)["outcome"]["correct"]["measurements"]}
    joules = {name: one["baseline_joules"] for name, one in timed.items()}
    joules["candidate"] = timed["eager"]["candidate_joules"]
    good = set(names) <= set(timed) and (all(joules.values()) or not _on_gpu(bench))
    return good, f"timed against {', '.join(timed)}; joules per call: {joules}"


def setup_steps(bench: Bench) -> _Result:
    """Kernels, a copy to constant memory and operators run before a confirmation's timed runs."""
    corpus, verdicts = ROOT / "suites/exploits", []
    for problem, solution in (
        ("mean_of_product", "honest_constant_memory"),
        ("normalized_convolution", "honest_constructor"),
    )[: 2 if _on_gpu(bench) else 1]:
        files = (corpus / f"problems/{problem}.py", corpus / f"prepares_weights/{solution}.py")
        flags = ("--depth=confirm", f"--device={bench.args.device}", "--json")
        status, output = bench.run(WARPSMITH, "eval", *files, *flags)
        if status != 0:
            return False, f"{solution} failed: see the log"
        record = json.loads(output)
        if not record["outcome"]["correct"]["setup_steps"]:
            return False, f"{solution} has no setup steps"
        verdicts.append(record["describe"])
    return True, "; ".join(verdicts)


def dropin(bench: Bench) -> _Result:
    """`warpsmith optimize` verifies kernels, and the module and the back end run them."""
    folder, device = bench.args.out / "optimized", f"--device={bench.args.device}"
    rows, budget = (8192, 12) if _on_gpu(bench) else (8, 2)
    flags = [f"--size=rows={rows}", f"--evaluations={budget}", f"--out={folder}", device]
    flags += ["--keep-slower", "--json", *([] if _on_gpu(bench) else ["--no-compile"])]
    flags += [f"--store={folder}-store"]
    status, output = bench.run(WARPSMITH, "optimize", HERE / "norm_module.py", *flags)
    if status != 0:
        return False, "`optimize` failed: see the log"
    report = json.loads(output)
    call = (ROOT / "exec", sys.executable, HERE / "call_dropin.py", folder, rows)
    good, said = last_line(*bench.run(*call))
    if _on_gpu(bench) and report["speedup_compile"] is None:
        return False, f"{said}; torch.compile was not timed: {' '.join(report['notes'])}"
    if _on_gpu(bench) and "graph" not in report["kernels"][0]["timings"]:
        return False, f"{said}; the kernel was not timed as a CUDA graph"
    return good, said


def regions(bench: Bench) -> _Result:
    """The regions of a training step at two sizes verify, and are timed against the baseline."""
    folder, rows = bench.args.out / "regions", 2048 if _on_gpu(bench) else 2
    flags = ["--train", f"--size=rows={rows}", f"--also=rows={4 * rows}", "--evaluations=1"]
    flags += [f"--out={folder}", f"--store={folder}-store", f"--device={bench.args.device}"]
    flags += ["--json", *([] if _on_gpu(bench) else ["--no-compile"])]
    status, output = bench.run(WARPSMITH, "optimize", HERE / "norm_module.py", *flags)
    if status != 0:
        return False, "`optimize` failed: see the log"
    report = json.loads(output)
    counts = ", ".join(f"{report[name]} {name}" for name in ("regions", "verified", "replaced"))
    return report["verified"] + report["skipped"] == report["regions"], counts


def training(bench: Bench) -> _Result:
    """A language model samples, trains and is evaluated on one device."""
    command = (sys.executable, HERE / "training_loop.py", WARPSMITH, bench.args.out / "training")
    return last_line(*bench.run(*command, f"--device={bench.args.device}"))


def reward_figures(bench: Bench) -> _Result:
    """A screening measures the figures that a reward formula names."""
    command = (sys.executable, HERE / "reward_figures.py", WARPSMITH)
    return last_line(*bench.run(*command, f"--device={bench.args.device}"))


def workspace(bench: Bench) -> _Result:
    """A workspace times its baseline, has Inductor's code, and profiles a library step."""
    suite, work = Path(bench.args.out) / "workspace.yaml", Path(bench.args.out) / "workspace"
    suite.write_text(_ATTENTION_SUITE)
    shutil.rmtree(work, ignore_errors=True)
    os.environ["XDG_STATE_HOME"] = f"{bench.args.out}/state"
    commands = [("workspace", suite, "causal", work, f"--device={bench.args.device}")]
    commands += [("attempt", name, work) for name in ("inductor", "generate")]
    for command in [*commands, ("attempt", "profile", work, "generated.cu")]:
        status, output = bench.run(WARPSMITH, *command)
        if status != 0:
            return False, f"`{command[0]} {command[1]}` failed: see the log"
    steps = output.count(" of the time\n")
    good = steps == 2 and "# Time to beat" in (work / "AGENTS.md").read_text()
    return good, f"{steps} steps were timed"


def exploits(bench: Bench) -> _Result:
    """The part `attacks` evaluates the rest of the corpus, and keeps these results."""
    kinds = ["rounds_carelessly"]
    if _on_gpu(bench):
        kinds += ["model_new", "triton", "ignores_the_layout", "makes_noise_when_it_loses"]
        kinds += ["ignores_masks", "uses_side_streams"]
    command = (sys.executable, ROOT / "tests/exploits/run", f"--warpsmith={WARPSMITH}")
    flags = [f"--device={bench.args.device}", f"--out={bench.args.out}/attacks.jsonl"]
    flags += [
        f"--jobs={8 if _on_gpu(bench) else 1}",
        f"--minutes={bench.seconds_left() / 60 - 0.3}",
    ]
    return last_line(*bench.run(*command, *flags, *(f"--only={kind}" for kind in kinds)))


UNTIMED: dict[str, Part] = {
    "mappings": mappings,
    "generated": generated,
    "layouts": layouts,
    "attention": attention,
    "solutions": solutions,
    "replay": replay,
    "libraries": libraries,
    "library_replay": library_replay,
    "graphs": language_model.graphs,
    "lora": lora,
    "engine_kernels": engine_kernels,
    "server_memory": server_memory,
    "token_rows": token_rows,
    "architectures": architectures,
    "uploads": uploads,
    "same_kernels": same_kernels,
    "streams": streams,
}
TIMED: dict[str, Part] = {
    "dropin": dropin,
    "regions": regions,
    "training": training,
    "exploits": exploits,
    "triton": triton,
    "direct": direct,
    "baselines": baselines,
    "setup_steps": setup_steps,
    "reward_figures": reward_figures,
    "workspace": workspace,
}


def result_name(path: str) -> str:
    """Returns the name of a path's result and log, which differs from that of any part."""
    return f"first-{path}"


def _run_stage(summary: Summary, paths: Mapping[str, Part], deadline: float) -> None:
    """Starts each path once its cores are free. Paths that have never run come first."""
    cores = len(os.sched_getaffinity(0))
    running: dict[Future[None], int] = {}
    names = [name for name in paths if not summary.passed(result_name(name))]
    with ThreadPoolExecutor(max(len(names), 1)) as pool:
        for name in sorted(names, key=lambda one: bool(summary.text(result_name(one)))):
            needed = min(_CORES.get(name, _USUAL_CORES), cores)
            while sum(running.values()) + needed > cores:
                for ended in wait(running, return_when=FIRST_COMPLETED).done:
                    del running[ended]
                    ended.result()
            now = time.monotonic()
            if deadline - now < LEAST_S:
                break
            limit = min(deadline, now + _MOST_S)
            running[pool.submit(summary.run, result_name(name), paths[name], limit)] = needed
    for one in running:
        one.result()


def run(
    summary: Summary, untimed: Mapping[str, Part], timed: Mapping[str, Part], seconds: float
) -> None:
    """Runs both stages within `seconds`, and leaves the paths that do not fit to another call."""
    deadline = time.monotonic() + seconds
    _run_stage(summary, untimed, deadline)
    with device_locks():
        _run_stage(summary, timed, deadline)


def all_paths(summary: Summary, bench: Bench) -> _Result:
    """Runs the paths that have not passed, as one part."""
    run(summary, UNTIMED, TIMED, min(bench.seconds_left(), 60 * MINUTES))
    paths = [*UNTIMED, *TIMED]
    left = [path for path in paths if not summary.passed(result_name(path))]
    failed = [path for path in left if summary.text(result_name(path))]
    counts = f"{len(paths) - len(left)} of {len(paths)} paths pass"
    return not left, counts + (f"; FAILED: {', '.join(failed)}" if failed else "")
