"""Screens a plan with a library step through a gateway, with a formula that names every figure
that a screening measures only on request: the kernel share, the energy and the CUDA graph baseline.
"""

import argparse
import json
import sys
import tempfile
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from cluster_up import cluster_up

_FORMULA = "kernel_share + 10 * has_energy + 100 * has_graph"
_SUITE = """\
suite: one
tasks:
  - id: layer
    inputs:
      x: {dtype: float32, shape: [m, k], init: normal}
      weight: {dtype: float32, shape: [k, k], init: {kind: normal, fan: k}}
    outputs: {y: {dtype: float32, shape: [m, k], rtol: 1e-4, order_free: true}}
    reference: |
      def reference(x: Tensor, weight: Tensor) -> Tensor:
          return torch.relu(torch.mm(x, weight))
    cases:
      gpu: {train: [{m: 65536, k: 128}], edge: [{m: 3, k: 7}]}
      host: {train: [{m: 256, k: 128}], edge: [{m: 3, k: 7}]}
"""
_CANDIDATE = """\
/* warpsmith
temps: {sums: {dtype: float32, shape: "m, k"}}
launches:
  - {op: mm, args: "x, weight", out: sums}
  - {kernel: relu, grid: "ceil_div(m * k, 256)", block: 256, args: "sums, y, m * k"}
*/
__global__ void relu(const float* sums, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = fmaxf(sums[i], 0);
}
"""


def screen(url: str, device: str) -> str:
    """Checks the candidate's figures, and returns them as text."""
    body = {"suite": _SUITE, "task": "layer", "candidates": [_CANDIDATE], "reward": _FORMULA}
    request = urllib.request.Request(
        f"{url}/v1/evaluations",
        json.dumps(body | {"depth": "screen", "device": device}).encode(),
        {"Content-Type": "application/json", "Accept": "text/event-stream"},
    )
    with urllib.request.urlopen(request) as events:
        data = [json.loads(line[5:]) for line in events if line.startswith(b"data:")]
    [result] = [one for one in data if "rewards" in one]
    assert "correct" in result.get("outcome", {}), result
    share, reward = result["kernel_share"], result["rewards"][_FORMULA]
    assert 0 <= share < 1, share
    assert round(reward - share) == (110 if device == "cuda" else 0), reward
    return f"kernel share {share:.2f}; {_FORMULA} = {reward:.2f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("warpsmith", type=Path)
    parser.add_argument("--device", required=True, choices=["cuda", "host"])
    args = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as folder,
        cluster_up(args.warpsmith.absolute(), Path(folder), "--device", args.device) as cluster,
    ):
        summary = screen(cluster.url, args.device)
    print(summary)


if __name__ == "__main__":
    main()
