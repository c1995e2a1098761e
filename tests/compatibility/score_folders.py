"""The commands and the model server that write and resume the golden folders of `score`."""

import sys
from pathlib import Path
from typing import Any

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS / "integration" / "served_model"))
from scripted_server import ScriptedServer  # noqa: E402

KERNEL = """\
/* warpsmith
launches: [{kernel: copy, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}]
*/
__global__ void copy(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = x[i];
}
"""
COMMAND = ("score", "suite.yaml", "--device=simulated", "--against=eager", "--json")
ANSWERS = (*COMMAND, "--answers=answers", "--out=of-answers")
PROBLEMS, SAMPLES, TURNS = 2, 3, 2


class ModelServer(ScriptedServer):
    """Replies with kernels that name the server and their request. Every third does not compile."""

    def __init__(self, name: str) -> None:
        self.name, self.delay_s = name, 0.0
        self.kernels: list[str] = []
        super().__init__(self._reply, lists_models=True)

    def _reply(self, _: int, request: dict[str, Any]) -> tuple[Any, ...]:
        if request["path"] == "/v1/models":
            return "json", {"data": [{"id": "org/tiny", "max_model_len": 8000}]}
        number = len(self.kernels)
        self.kernels.append(f"{KERNEL}// {self.name} {number}\n" + "#error\n" * (number % 3 == 0))
        return "slow", self.delay_s, f"```cuda\n{self.kernels[-1]}```"

    def command(self, samples: int) -> tuple[str, ...]:
        flags = (f"--url={self.url}", f"--samples={samples}", f"--turns={TURNS}")
        return (*COMMAND, *flags, "--out=of-model")
