"""Store entries with handwritten kernels, so that tests of the back end need no search."""

import torch

from warpsmith.backend.capture import call_with, capture
from warpsmith.backend.store import Entry

WIDTH = 32
KERNEL = """/* warpsmith
launches: [{{kernel: k, grid: "ceil_div({count}, 64)", block: 64, args: "{names}, y, {count}"}}]
*/
__global__ void k({parameters}, float* y, int count) {{
  const int i = blockIdx.x * 64 + threadIdx.x;
  if (i < count) y[i] = {expression};
}}
"""


def regions_of(target, *args, compile=False, dynamic=True):
    with torch.no_grad():
        found = capture(target, [call_with(args, {})], compile=compile, dynamic=dynamic)
    return [captured.region for captured in found.regions]


def entry_for(region, expression, low=1, high=16, **members):
    """Returns an entry whose kernel computes element `i` of the region's one output."""
    inputs = [
        {"name": f"x{index}", "dtype": spec.dtype, "shape": list(spec.shape)}
        for index, spec in enumerate(region.inputs)
    ]
    [output] = region.outputs
    names = [spec["name"] for spec in inputs]
    source = KERNEL.format(
        count="*".join(output.shape),
        names=", ".join(names),
        parameters=", ".join(f"const float* {name}" for name in names),
        expression=expression,
    )
    outputs = [{"name": "y", "dtype": output.dtype, "shape": list(output.shape), "rtol": 1e-4}]
    task = {"id": "test/region", "inputs": inputs, "scalars": [], "outputs": outputs}
    ends = [{"role": "train", "dims": dict.fromkeys(region.dims, size)} for size in (low, high)]
    record = {
        "judged": {
            "task": task | {"host_cases": ends, "cuda_cases": ends},
            "candidate": source,
        },
        "kernels": [{"name": "k", "parameters": ["pointer"] * (len(names) + 1) + ["int32"]}],
    }
    ranges = dict.fromkeys(region.dims, (low, high))
    members = {"device": "host", "faster_than": ("compile", "eager")} | members
    return Entry(region=region, ranges=ranges, record=record, **members)


class Gate(torch.nn.Module):
    """Its graph has one region between two matrix products. `GATE` computes that region."""

    temperature = 2.0

    def __init__(self):
        super().__init__()
        self.up, self.down = torch.nn.Linear(WIDTH, WIDTH), torch.nn.Linear(WIDTH, WIDTH)

    def forward(self, x, scale=3.0):
        return self.down(torch.tanh(self.up(x) / self.temperature) * scale)


GATE = "tanhf(x0[i] / 2) * 3"


def gate_region(compile=False):
    regions = regions_of(Gate(), torch.randn(4, WIDTH), compile=compile)
    [region] = [region for region in regions if "addmm" not in region.operations]
    return region
