"""Tests the operator suite, suites/operators.yaml, without a GPU.

    operators_test.py WARPSMITH [CLASS...]

starters_test.cc compiles every starter with NVRTC and resolves its launches for every GPU case.
"""

import json
import math
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import yaml

WARPSMITH = Path(sys.argv[1]).resolve()
SUITES = Path(__file__).resolve().parents[2] / "suites"
SUITE = SUITES / "operators.yaml"
TASKS = {task["id"]: task for task in yaml.safe_load(SUITE.read_text())["tasks"]}
ELEMENT_BYTES = {"float32": 4, "bfloat16": 2, "int64": 8, "int8": 1, "float8_e4m3fn": 1, "bool": 1}
# A fixed seed makes a failure reproducible.
SEED = "1"


def warpsmith(*arguments):
    command = [WARPSMITH, *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)


def value_of(expression, dims):
    return eval(str(expression).replace("/", "//"), {"__builtins__": {}}, dims)


def shape_of(tensor, dims):
    return [value_of(size, dims) for size in tensor["shape"]]


def bytes_of(tensors, dims):
    return sum(ELEMENT_BYTES[t["dtype"]] * math.prod(shape_of(t, dims)) for t in tensors.values())


def timed_gpu_cases():
    for task in TASKS.values():
        for dims in task["cases"]["gpu"]["train"] + task["cases"]["gpu"]["holdout"]:
            yield task, dims


class OperatorTest(unittest.TestCase):
    def assert_outcome(self, expected, name, suite=SUITE, source=None):
        """Verifies `source`, or else the task's starter, on the host device."""
        with tempfile.NamedTemporaryFile("w", suffix=".cu") as file:
            file.write(source or (SUITES / TASKS[name]["starter"]).read_text())
            file.flush()
            options = ["--device=host", "--depth=verify", "--json", "--seed", SEED]
            result = warpsmith("eval", suite, name, file.name, *options)
        self.assertIn(result.returncode, (0, 1), result.stdout + result.stderr)
        record = json.loads(result.stdout)
        self.assertEqual(record["label"], expected, record["describe"])


class Quick(OperatorTest):
    def test_static_lint_passes(self):
        result = warpsmith("lint", "--static", SUITE)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_every_task_is_complete_and_documented(self):
        readme = (SUITES / "README.md").read_text()
        for name, task in TASKS.items():
            with self.subTest(name):
                self.assertTrue(task["description"] and task["tags"])
                self.assertEqual(task["starter"], f"operators/{name}.cu")
                self.assertIn(f"`{name}`", readme)
                for device in ("gpu", "host"):
                    self.assertEqual(set(task["cases"][device]), {"train", "holdout", "edge"})
        files = {path.name for path in (SUITES / "operators").iterdir()}
        self.assertEqual(files, {"README.md", *(f"{name}.cu" for name in TASKS)})

    def test_ids_differ_from_those_of_the_starter_suite(self):
        """The gateway serves both suites, and clients may name a task without its suite."""
        starter = yaml.safe_load((SUITES / "starter.yaml").read_text())
        self.assertEqual({task["id"] for task in starter["tasks"]} & set(TASKS), set())

    def test_timed_gpu_cases_exceed_l2_and_have_a_bound_of_at_most_500_us(self):
        bytes_per_us, flops_per_us = 4.3e6, 790e6  # These are an H200's rates.
        for task, dims in timed_gpu_cases():
            with self.subTest(task["id"], **dims):
                work = task.get("work", {})
                inputs, outputs = bytes_of(task["inputs"], dims), bytes_of(task["outputs"], dims)
                reads = value_of(work.get("read_bytes", inputs), dims)
                self.assertLessEqual(reads, inputs)
                self.assertGreater(reads + outputs, 60 << 20)
                self.assertLessEqual((reads + outputs) / bytes_per_us, 500)
                self.assertLessEqual(value_of(work.get("flops", 0), dims) / flops_per_us, 500)

    def test_starters_with_special_comparisons_are_correct(self):
        for name in ("cross_entropy_backward", "moe_router", "quantize_fp8", "mse_loss"):
            with self.subTest(name):
                self.assert_outcome("correct", name)


class Full(OperatorTest):
    def test_semantic_lint_passes(self):
        result = warpsmith("lint", SUITE)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_every_starter_is_correct(self):
        for name in TASKS:
            with self.subTest(name):
                self.assert_outcome("correct", name)

    def test_every_starter_is_correct_for_the_gpu_edge_cases(self):
        for name, task in TASKS.items():
            train = task["cases"]["host"]["train"]
            edge = [dims for dims in task["cases"]["gpu"]["edge"] if dims not in train]
            moved = {**task, "cases": {"train": train, "edge": edge}}
            del moved["starter"]
            with self.subTest(name), tempfile.NamedTemporaryFile("w", suffix=".yaml") as suite:
                yaml.safe_dump({"suite": "edges", "tasks": [moved]}, suite, sort_keys=False)
                suite.flush()
                self.assert_outcome("correct", name, suite.name)

    def test_cases_and_tolerances_reject_common_bugs(self):
        for name, right, wrong in (
            ("softmax", "warp_reduce_max(largest)", "0.0f"),
            ("log_softmax", "block_reduce_max(largest)", "0.0f"),
            ("softmax_long", "c < cols; c += blockDim.x) sum", "c < cols / 2 * 2; c += 256) sum"),
            ("rms_norm", " + eps", ""),
            ("layer_norm", "/ cols + eps", "/ max(cols - 1, 1) + eps"),
            ("l2_normalize", "(squares)), eps)", "(squares)), 0.0f)"),
            ("kl_div_loss", "if (target[i] > 0.0f) ", ""),
            ("cross_entropy_backward", "1.0f : probability", "1.0f : 0.0f"),
            ("cross_entropy_backward", "largest = -INFINITY", "largest = 0.0f"),
            ("argmax", "best = x[0]", "best = 0.0f"),
            ("quantize_int8", "rintf(", "truncf("),
            ("quantize_fp8", "x[c]) / step", "x[c]) / step * 0.99f"),
            ("causal_conv1d", "lag <= position", "lag <= i"),
        ):
            with self.subTest(name, bug=wrong):
                source = (SUITES / TASKS[name]["starter"]).read_text()
                self.assertIn(right, source)
                self.assert_outcome("wrong_output", name, source=source.replace(right, wrong))

    def test_references_accept_the_timed_gpu_cases_and_fit_in_80_gb(self):
        """Meta tensors have no data, so an operation that would synchronize fails on them."""
        for task, dims in timed_gpu_cases():
            with self.subTest(task["id"], **dims):
                outputs, _ = run_on_meta_tensors(task, dims, fp64=False)
                declared = [(t["dtype"], shape_of(t, dims)) for t in task["outputs"].values()]
                found = [(str(t.dtype).removeprefix("torch."), list(t.shape)) for t in outputs]
                self.assertEqual(found, declared)

                # The oracle holds four buffer sets, and one more while it measures error bounds.
                sets = 5 * (bytes_of(task["inputs"], dims) + bytes_of(task["outputs"], dims))
                _, allocated = run_on_meta_tensors(task, dims, fp64=True)
                self.assertLess(sets + allocated, 0.9 * 80e9)


def run_on_meta_tensors(task, dims, fp64):
    """Returns the reference's outputs, and the bytes of its inputs and of all its allocations."""
    import torch  # The import takes seconds, and only this function needs it.
    from torch.utils._python_dispatch import TorchDispatchMode
    from torch.utils._pytree import tree_leaves

    storages = set()

    class RecordStorages(TorchDispatchMode):
        def __torch_dispatch__(self, func, types, args=(), kwargs=None):
            result = func(*args, **(kwargs or {}))
            storages.update(t.untyped_storage() for t in tree_leaves(result) if torch.is_tensor(t))
            return result

    source = task.get("reference64", task["reference"]) if fp64 else task["reference"]
    # The oracle also replaces dtypes by their numbers and resolves `torch` to ATen's operations.
    numbers = {"bool": "11", "int8": "1", "float32": "6", "float8_e4m3fn": "24"}
    source = re.sub(rf"torch\.({'|'.join(numbers)})\b", lambda name: numbers[name[1]], source)
    unit = torch.jit.CompilationUnit()
    unit.define(source, {"torch": torch.ops.aten, "Tensor": torch.Tensor}.get)
    reference = unit.reference
    values = {name: float(scalar["value"]) for name, scalar in task.get("scalars", {}).items()}
    with RecordStorages(), torch.jit.optimized_execution(False):
        for name, tensor in task["inputs"].items():
            dtype = getattr(torch, tensor["dtype"])
            dtype = torch.float64 if fp64 and dtype.is_floating_point else dtype
            values[name] = torch.empty(shape_of(tensor, dims), dtype=dtype, device="meta")
        outputs = reference(*((dims | values)[p.name] for p in reference.schema.arguments))
    return tree_leaves(outputs), sum(storage.nbytes() for storage in storages)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
