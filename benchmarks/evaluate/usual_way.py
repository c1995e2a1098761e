#!/usr/bin/env python3
"""Judges candidates the way most people do: each becomes a PyTorch extension, built by nvcc, eight
builds at a time; then, in one Python process, five random inputs must agree with the reference, and
100 runs are timed with events. Needs a GPU, PyTorch, nvcc and ninja.

    usual_way.py CANDIDATES.jsonl PRELUDE --sample N      (evaluation_stream --texts writes the file)

Prints one JSON object: how long the builds and the judging took. What it does not do is the point of
the comparison: nothing here bounds a candidate, hides a result from it or takes care of clocks.
"""
import argparse
import concurrent.futures
import json
import pathlib
import subprocess
import sys
import tempfile
import time

WRAPPER = """
#include <torch/extension.h>
#include <c10/cuda/CUDAStream.h>
#include <cuda_bf16.h>
#include <cuda_fp16.h>
#include <cfloat>
#include <cmath>
#include <cstdint>
#include <algorithm>
%(prelude)s
%(text)s
struct Buffer {  // becomes whatever pointer the kernel asks for
  void* data;
  template <class T> operator T*() const { return static_cast<T*>(data); }
};
static int64_t ceil_div(int64_t a, int64_t b) { return (a + b - 1) / b; }
void run(%(parameters)s) {
  int device = 0, sms = 0;
  cudaGetDevice(&device);
  cudaDeviceGetAttribute(&sms, cudaDevAttrMultiProcessorCount, device);
  const int64_t sm_count = sms;
%(locals)s
%(launches)s
}
PYBIND11_MODULE(TORCH_EXTENSION_NAME, m) { m.def("run", &run); }
"""


def wrapped(candidate, prelude):
    task = candidate["task"]
    tensors = [t["name"] for t in task["inputs"] + task["outputs"]]
    locals_ = [f"  const int64_t {name} = {size};" for name, size in candidate["dims"].items()]
    locals_ += [f"  const float {s['name']} = {float(s['value'])!r}f;" for s in task["scalars"]]
    locals_ += [f"  const Buffer {name}{{{name}_tensor.data_ptr()}};" for name in tensors]
    launches = [
        f"  {launch['kernel']}<<<dim3({', '.join(launch['grid'])}), dim3({', '.join(launch['block'])}), "
        f"{launch['shared']}, c10::cuda::getCurrentCUDAStream()>>>({', '.join(launch['args'])});"
        for launch in candidate["plan"]["launches"]]
    return WRAPPER % {
        "prelude": prelude, "text": candidate["text"], "locals": "\n".join(locals_),
        "launches": "\n".join(launches),
        "parameters": ", ".join(f"torch::Tensor {name}_tensor" for name in tensors)}


BUILD = """
import sys, torch.utils.cpp_extension as e
e.load(name=sys.argv[1], sources=[sys.argv[2]], build_directory=sys.argv[3], is_python_module=False,
       extra_cuda_cflags=["-O3", "--use_fast_math", "-std=c++20"])
"""


def build(number, folder, text):
    place = pathlib.Path(folder) / f"c{number}"
    place.mkdir()
    (place / "candidate.cu").write_text(text, encoding="utf-8")
    done = subprocess.run([sys.executable, "-c", BUILD, f"c{number}", str(place / "candidate.cu"),
                           str(place)], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        print(done.stdout[-1500:], done.stderr[-1500:], file=sys.stderr)
    return place / f"c{number}.so" if done.returncode == 0 else None


def judge(torch, candidate, module):
    """Whether it agrees with the reference, and the median of its times in us."""
    task, dims = candidate["task"], candidate["dims"]

    def make(tensor, draw):
        shape = [eval(size, {}, dict(dims)) for size in tensor["shape"]]  # our own suite's
        return draw(shape, dtype=getattr(torch, tensor["dtype"]), device="cuda")

    unit = torch.jit.CompilationUnit()
    unit.define(task["reference"] + "\n", {"torch": torch.ops.aten, "Tensor": torch.Tensor}.get)  # as the oracle reads it
    wanted = [argument.name for argument in unit.reference.schema.arguments]
    known = dims | {scalar["name"]: scalar["value"] for scalar in task["scalars"]}
    for _ in range(5):
        inputs = [make(tensor, torch.randn) for tensor in task["inputs"]]
        outputs = [make(tensor, torch.empty) for tensor in task["outputs"]]
        named = known | dict(zip([tensor["name"] for tensor in task["inputs"]], inputs))
        expected = unit.reference(*[named[name] for name in wanted])
        module.run(*inputs, *outputs)
        torch.cuda.synchronize()
        if not torch.allclose(outputs[0], expected, atol=1e-2, rtol=1e-2):
            return False, 0
    times = []
    for _ in range(100):
        begin, end = torch.cuda.Event(enable_timing=True), torch.cuda.Event(enable_timing=True)
        begin.record()
        module.run(*inputs, *outputs)
        end.record()
        torch.cuda.synchronize()
        times.append(begin.elapsed_time(end))
    return True, sorted(times)[50] * 1e3


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("candidates", type=pathlib.Path)
    parser.add_argument("prelude", type=pathlib.Path, nargs="+", help="headers that come first")
    parser.add_argument("--sample", type=int, default=16)
    arguments = parser.parse_args()
    import importlib.util
    import torch
    candidates = [json.loads(line) for line in
                  arguments.candidates.read_text(encoding="utf-8").splitlines()][:arguments.sample]
    prelude = "\n".join(path.read_text(encoding="utf-8").replace("#pragma once", "")
                        for path in arguments.prelude)
    torch.randn(8, device="cuda").sum().item()
    with tempfile.TemporaryDirectory() as folder:
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            built = list(pool.map(lambda item: build(item[0], folder, wrapped(item[1], prelude)),
                                  enumerate(candidates)))
        build_s = time.monotonic() - began
        began = time.monotonic()
        passed = 0
        for number, path in enumerate(built):
            if path is None:
                continue
            spec = importlib.util.spec_from_file_location(f"c{number}", path)
            module = importlib.util.module_from_spec(spec)
            spec.loader.exec_module(module)
            passed += judge(torch, candidates[number], module)[0]
        judge_s = time.monotonic() - began
    print(json.dumps({"candidates": len(candidates), "built": sum(p is not None for p in built),
                      "passed": passed, "build_s": build_s, "judge_s": judge_s}))


if __name__ == "__main__":
    main()
