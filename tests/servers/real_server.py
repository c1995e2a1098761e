"""Runs vLLM or SGLang as `tools/setup --servers` installs them, on a CPU and on loopback."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import uuid
from dataclasses import dataclass, field
from pathlib import Path

import httpx
import pytest

from processes import await_, die_with_parent

ENVIRONMENTS = Path(sys.prefix) / "servers"
START_TIMEOUT_S = 900  # This only guards against hangs.

_CPU_FLAGS = {
    "vllm": [
        "--enforce-eager",
        "--kv-cache-memory-bytes=100M",
        "--max-num-seqs=16",
        '--compilation-config={"custom_ops": ["none"]}',
    ],
    "sglang": [
        "--device=cpu",
        "--attention-backend=torch_native",
        "--lora-backend=torch_native",
        "--max-total-tokens=16384",
        "--max-running-requests=16",
        "--disable-overlap-schedule",
        "--sleep-on-idle",
    ],
}
CPU_VARIABLES = {
    "DO_NOT_TRACK": "1",
    "GLOO_SOCKET_IFNAME": "lo",
    "HF_HUB_OFFLINE": "1",
    "OMP_NUM_THREADS": "1",
    "TORCHDYNAMO_DISABLE": "1",
    "VLLM_CPU_OMP_THREADS_BIND": "nobind",
    "VLLM_HOST_IP": "127.0.0.1",
    "VLLM_NO_USAGE_STATS": "1",
    "SGLANG_HOST_IP": "127.0.0.1",
    "SGLANG_USE_CPU_ENGINE": "1",
    # The Rust radix tree rejects the tensors of our torch.
    "SGLANG_UNIFIED_RADIX_TREE_CORE_BACKEND": "python",
}


@dataclass(frozen=True)
class Command:
    words: list[str]
    variables: dict[str, str] = field(default_factory=dict)


def require(kind: str) -> None:
    """Skips the test unless the server is installed."""
    if not (ENVIRONMENTS / kind / "requirements.txt").exists():
        pytest.skip(f"{kind} is not installed; run tools/setup --servers")


class RealServer:
    """Adds only what a CPU needs to the command, and replaces its address."""

    def __init__(self, kind: str, command: Command, port: int, folder: Path) -> None:
        self.kind, self._command, self._port, self._folder = kind, command, port, folder
        self.url = f"http://127.0.0.1:{port}"
        self.log = folder / f"server-{port}.log"
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        words = [each for each in self._command.words if not each.startswith(("--host", "--port"))]
        # In bfloat16, rounding alone gives a sampler gap of about 1e-3.
        words += ["--host=127.0.0.1", f"--port={self._port}", "--dtype=float32"]
        variables = {
            **CPU_VARIABLES,
            # Torch's TCP store would listen on every interface.
            "SGLANG_DISTRIBUTED_INIT_METHOD_OVERRIDE": f"file://{self._folder}/{uuid.uuid4()}",
            **self._command.variables,
            "HOME": str(self._folder),
            "PATH": f"{ENVIRONMENTS / self.kind / 'bin'}:{os.environ['PATH']}",
        }
        with self.log.open("w") as log:
            self._process = subprocess.Popen(
                words + _CPU_FLAGS[self.kind],
                cwd=self._folder,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                preexec_fn=die_with_parent,
            )

    def await_ready(self) -> None:
        def ready() -> bool:
            assert self._process and self._process.poll() is None, self.log.read_text()[-4000:]
            if self.kind == "sglang":  # Its /health passes before its warm-up ends.
                return "fired up" in self.log.read_text()
            with contextlib.suppress(httpx.TransportError):
                return client.get("/health").is_success
            return False

        with httpx.Client(base_url=self.url, trust_env=False) as client:
            await_(f"{self.kind} at {self.url}", ready, START_TIMEOUT_S)

    def replies(self) -> int:
        """Returns how many chat requests have succeeded since the start."""
        return len(re.findall(r"POST.*/v1/chat/completions.*\D200\b", self.log.read_text()))

    def kill(self) -> None:
        """Kills the server with its engine's processes."""
        if self._process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()
            self._process = None
