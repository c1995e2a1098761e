#!/usr/bin/env python3
"""Problems in KernelBench's form (problems/) become tasks that do the same, and kernels become solutions.

    kernelbench_test.py WARPSMITH     the command, with its scripts beside it
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
WARPSMITH = sys.argv[1] if len(sys.argv) > 1 else "warpsmith"
PROBLEMS = HERE / "problems"

RELU = """/* warpsmith
let: {threads: 256}
launches:
  - {kernel: bias_gelu<4>, grid: "ceil_div(batch_size * features, threads)", block: threads,
     args: "x, bias, out, features, batch_size * features, 0.5"}
*/
template <int N> __global__ void bias_gelu(const float* x, const float* bias, float* y, int columns, int n, float s) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) { const float v = x[i] + bias[i % columns]; y[i] = s * v * normcdff(v); }
}
"""


POOL = """/* warpsmith
let: {rows: (height - 1) / 2 + 1, columns: (width - 1) / 2 + 1}
temps: {sums: {dtype: float32, shape: "batch_size, out_channels, rows, columns"}}
launches:
  - {op: conv2d, args: "x, conv_weight", out: sums, stride: 2, padding: "1, 1"}
  - {kernel: pool, grid: batch_size, block: 32, args: "sums, out"}
*/
__global__ void pool(const float* sums, float* y) {}
"""


def made(name):
    from warpsmith.importer import check
    from warpsmith.importer import task
    from warpsmith.importer.problem import Problem
    problem = Problem((PROBLEMS / f"{name}.py").read_text(), name)
    told = task.make(problem)
    check.check(problem, told)  # both run, at two sizes
    return told


class Import(unittest.TestCase):
    def refused(self, source, kind, words):
        from warpsmith.importer import task
        from warpsmith.importer.problem import Problem, Unusable
        with self.assertRaises(Unusable) as why:
            task.make(Problem(source))
        self.assertEqual(why.exception.kind, kind, why.exception)
        self.assertIn(words, str(why.exception))

    def test_says_why_a_problem_is_no_task(self):
        drops = (PROBLEMS / "drops.py").read_text()
        self.refused("x = (", "no problem", "line 1")
        self.refused("x = 1", "no problem", "no Model")
        self.refused(drops, "random", "dropout")
        self.refused(drops.replace("self.dropout(x)", "x * x").replace("512", "int('512')").replace("64", "int('64')"),
                     "no size", "top-level constant")
        self.refused(drops.replace("self.dropout(x)", "x @ x"), "does not run", "RuntimeError")
        self.refused(drops.replace("self.dropout(x)", "x * x").replace("(rows, 64)", "(rows).apply_(abs)"),
                     "does not run", "apply_ needs values")

    def test_an_input_without_a_named_distribution_is_drawn_by_a_script(self):
        from warpsmith.importer import task
        from warpsmith.importer.problem import Problem
        source = (PROBLEMS / "drops.py").read_text().replace("self.dropout(x)", "x * x")
        told = task.make(Problem(source.replace("randn(rows, 64)", "poisson(torch.rand(rows))")))
        self.assertIn("torch.poisson(", str(told["inputs"]["x"]["init"]["then"]))

    def test_a_reference_that_does_something_else_is_noticed(self):
        from warpsmith.importer import check
        from warpsmith.importer import task
        from warpsmith.importer.problem import Problem, Unusable
        problem = Problem((PROBLEMS / "bias_gelu.py").read_text())
        told = task.make(problem)
        told["lines"][0] = [piece if piece != " + " else " - " for piece in told["lines"][0]]
        with self.assertRaises(Unusable) as why:
            check.check(problem, told)
        self.assertEqual(why.exception.kind, "not the same")

    def test_weights_become_inputs_drawn_as_the_layer_draws_them(self):
        told = made("conv_norm_pool")
        self.assertEqual(list(told["inputs"])[0], "x")
        weight = told["inputs"]["conv_weight"]
        self.assertEqual(weight["shape"], ["out_channels", "in_channels", 3, 3])
        self.assertEqual(weight["init"], {"kind": "uniform", "low": -1.0, "high": 1.0, "fan": "9 * in_channels"})
        self.assertEqual(told["inputs"]["conv_bias"]["init"], {"kind": "constant", "value": 0.0}, "bn takes it away")
        self.assertEqual(told["inputs"]["norm_weight"]["init"], {"kind": "uniform", "low": 0.5, "high": 1.5})
        self.assertEqual(told["inputs"]["norm_bias"]["init"], {"kind": "uniform", "low": -0.5, "high": 0.5})
        self.assertNotIn("bn_running_mean", told["inputs"], "it is not read while it is learnt")
        self.assertEqual(told["cases"]["gpu"]["train"],
                         [{"batch_size": 32, "in_channels": 16, "out_channels": 64, "height": 128, "width": 128}])

    def test_sizes_that_follow_from_others_are_expressions_that_hold_elsewhere(self):
        from warpsmith.plans import arithmetic
        told = made("conv_norm_pool")
        dims = {"batch_size": 3, "in_channels": 5, "out_channels": 8, "height": 29, "width": 46}
        # (29 + 2 - 3) / 2 + 1 = 15 rows, 7 after pooling; 23 columns, 11 after pooling
        self.assertEqual(arithmetic.values(told["outputs"]["out"]["shape"], dims), [3, 8 * 7 * 11])

    def test_content_is_told_with_what_was_made_of_it(self):
        told = made("triangle_loss")
        self.assertEqual(told["inputs"]["a"]["init"], {"kind": "uniform", "low": 0.0, "high": 1.0, "then": "torch.tril(x)"})
        self.assertEqual(told["inputs"]["signs"]["init"]["then"], "(x * 2) - 1")
        self.assertEqual(told["scalars"], {"temperature": 7.5})
        self.assertEqual(told["dims"], ["N"], "one size cannot change without the other")

    def test_one_random_number_may_scale_all_others(self):
        from warpsmith.importer import task
        from warpsmith.importer.problem import Problem
        source = (PROBLEMS / "bias_gelu.py").read_text()
        told = task.make(Problem(source.replace("torch.rand(batch_size, features)",
                                                "torch.rand(batch_size, features) * torch.rand(())")))
        self.assertEqual(told["inputs"]["x"]["init"]["then"], "x * x.reshape([-1])[0]")

    def test_places_of_the_largest_may_be_others_of_the_same_value(self):
        told = made("largest")
        self.assertEqual([o["dtype"] for o in told["outputs"].values()], ["float32", "int64"])
        self.assertEqual(told["outputs"]["out1"]["index_into"], "x")

    def test_what_is_updated_in_place_is_an_input_and_an_output(self):
        from warpsmith.importer import task
        from warpsmith.importer.problem import Problem
        told = made("descent")
        self.assertEqual((list(told["inputs"]), list(told["outputs"])), (["weights", "gradient"], ["weights"]))
        source = (PROBLEMS / "descent.py").read_text()
        cache = task.make(Problem(source.replace("weights.sub_(gradient, alpha=0.5)", "weights[:, 7] = gradient[:, 3]")))
        self.assertEqual(list(cache["outputs"]), ["weights"])
        self.refused(source.replace("return weights", "return weights * 2"), "writes its input",
                     "it changes weights, and does not return that")

    def test_the_command_writes_a_suite_that_lint_takes_and_lists_the_rest(self):
        with tempfile.TemporaryDirectory() as folder:
            suite = pathlib.Path(folder) / "mine.yaml"
            done = subprocess.run([WARPSMITH, "import", "kernelbench", PROBLEMS, "--out", suite], capture_output=True,
                                  text=True, env={**os.environ, "WARPSMITH_PYTHON": sys.executable})
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertRegex(done.stderr, r"drops\.py: random: ")
            self.assertRegex(done.stdout, r"became a task +5\n")
            lint = subprocess.run([WARPSMITH, "lint", "--device", "host", suite], capture_output=True, text=True)
            self.assertEqual(lint.returncode, 0, lint.stderr)


    def test_what_is_not_there_or_cannot_be_written_is_bad_input(self):
        for arguments, words in (([PROBLEMS / "nobody.py"], "nobody.py does not exist"),
                                 ([PROBLEMS / "bias_gelu.py", "--out", "/proc/suite.yaml"], "cannot be written")):
            done = subprocess.run([WARPSMITH, "import", "kernelbench", *arguments], capture_output=True, text=True,
                                  env={**os.environ, "WARPSMITH_PYTHON": sys.executable})
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(words, done.stderr)


class Solution(unittest.TestCase):
    def solution(self, folder, kernel=RELU, problem="bias_gelu"):
        (folder / "kernel.cu").write_text(kernel)
        return subprocess.run([WARPSMITH, "import", "kernelbench", PROBLEMS / f"{problem}.py", "--kernel",
                               folder / "kernel.cu", "--to", folder / "solution.py"], capture_output=True, text=True,
                              env={**os.environ, "WARPSMITH_PYTHON": sys.executable})

    def test_a_kernel_of_another_task_is_refused(self):
        with tempfile.TemporaryDirectory() as folder:
            done = self.solution(pathlib.Path(folder), RELU.replace("x, bias, out", "x, weight, out"))
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn("the kernel uses weight", done.stderr)

    def test_has_the_interface_that_evaluators_ask_for(self):
        import torch
        with tempfile.TemporaryDirectory() as folder:
            done = self.solution(pathlib.Path(folder))
            self.assertEqual(done.returncode, 0, done.stderr)
            names = {"__name__": "solution"}
            exec((pathlib.Path(folder) / "solution.py").read_text(), names)
        models = []
        for name in ("Model", "ModelNew"):
            torch.manual_seed(3)
            models.append(names[name](*names["get_init_inputs"]()))
        old, new = models
        self.assertTrue(torch.equal(old.bias, new.bias), "one seed gives both the same weights")
        launches = []

        class Kernels:
            """In place of nvcc and a GPU: does what the kernel is told to do."""
            @staticmethod
            def launch(buffers, whole, real):
                launches.append((whole, real))
                x, bias, out = buffers
                out.copy_(torch.nn.functional.gelu(x + bias) * 0.5)

        names["_kernels"] = lambda: Kernels
        x = torch.randn(5, 4096)
        with torch.no_grad():
            self.assertTrue(torch.allclose(new(x), old(x)))
        # grid, block, shared, cluster, and the whole numbers among the arguments
        self.assertEqual(launches, [([80, 1, 1, 256, 1, 1, 0, 1, 1, 1, 4096, 5 * 4096], [])])
        x.requires_grad_()
        torch.testing.assert_close(*(torch.autograd.grad(model(x).square().sum(), [x, model.bias]) for model in models))
        self.assertEqual(len(launches), 2, "the kernel also runs where gradients are needed")
        launch = re.search(r"void launch\(.*\{\n(.*)\n\}", names["_SOURCE"])[1]
        self.assertIn("start(bias_gelu<4>, &whole[0], Buffer{buffers[0].data_ptr()}", launch)
        self.assertIn("whole[10], whole[11], 0.5);", launch)

    def test_library_steps_are_calls_of_pytorch(self):
        import torch
        with tempfile.TemporaryDirectory() as folder:
            done = self.solution(pathlib.Path(folder), POOL, "conv_norm_pool")
            self.assertEqual(done.returncode, 0, done.stderr)
            names = {"__name__": "solution"}
            exec((pathlib.Path(folder) / "solution.py").read_text(), names)
        launch = re.search(r"void launch\(.*\{\n(.*)\n\}", names["_SOURCE"], re.S)[1]
        sums, weight = map(int, re.search(r"buffers\[(\d+)\] = at::conv2d\(buffers\[0\], buffers\[(\d+)\]", launch).groups())
        self.assertIn(f"  buffers[{sums}] = at::conv2d(buffers[0], buffers[{weight}], {{}}, "
                      "std::vector<int64_t>{whole[0], whole[1]}, std::vector<int64_t>{whole[2], whole[3]}, "
                      "std::vector<int64_t>{whole[4], whole[5]}, whole[6]);\n  start(pool, &whole[7], ", launch)
        called = []
        names["_kernels"] = lambda: type("Kernels", (), {"launch": lambda *given: called.append(given)})
        model = names["ModelNew"](*names["get_init_inputs"]())
        model(torch.randn(2, 16, 9, 11))
        buffers, whole, _ = called[0]
        self.assertIs(buffers[weight], model.conv.weight)
        self.assertEqual(buffers[sums].shape, (2, 64, 5, 6))
        self.assertEqual(whole[:8], [2, 2, 1, 1, 1, 1, 1, 2])


def main():
    sys.path[:0] = [str(HERE.parents[1] / "python" / "src")]
    unittest.main(argv=sys.argv[:1])


if __name__ == "__main__":
    main()
