"""A gateway with everything behind it: real programs, the simulated device."""
import contextlib
import gc
import os
import pathlib
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
from cluster import Cluster  # noqa: E402
from cluster_up import cluster_up  # noqa: E402
from processes import await_, free_port  # noqa: E402

gc.set_threshold(50_000)  # As in the package's programs, this shortens PyTorch's imports and compilations.

BINARIES = pathlib.Path(os.environ["WARPSMITH_BIN"])


@pytest.fixture(autouse=True)
def fixed_seed():
    """Gives a test the same random tensors in every run. Client tests do not import PyTorch."""
    if torch := sys.modules.get("torch"):
        torch.manual_seed(0)


class Gateway:
    program = str(BINARIES / "warpsmith-gateway")

    def __init__(self, cluster):
        self.cluster, self.file = cluster, cluster.house / "gateway" / "address"

    def start(self, *flags, name="gateway", listen="127.0.0.1:0"):
        file = self.cluster.house / name / "address"
        file.unlink(missing_ok=True)
        self.cluster.run(name, [self.program, "--coordinator", self.cluster.address,
                                "--listen", listen, "--directory", str(self.cluster.house / name), *flags])
        return await_("the gateway", lambda: file.exists() and file.read_text().strip())


@pytest.fixture(scope="session")
def gateway(tmp_path_factory):
    metrics = {name: f"127.0.0.1:{free_port()}" for name in ("coordinator", "worker")}
    settings = {name: f'metrics = "{address}"\n' for name, address in metrics.items()}
    settings["worker"] += 'policies = ""\n'  # no run is worked on
    with Cluster(tmp_path_factory.mktemp("house"), settings) as cluster:
        cluster.start(BINARIES, "coordinator")
        cluster.start(BINARIES, "worker")
        gateway = Gateway(cluster)
        gateway.metrics = metrics
        gateway.url = gateway.start()
        yield gateway


@contextlib.contextmanager
def up(folder, device):
    """`warpsmith up`, found by who calls from the same folder."""
    with cluster_up(BINARIES / "warpsmith", folder, "--device", device, log=folder / "up.log"):
        yield folder


@pytest.fixture(scope="session")
def house(tmp_path_factory):
    with up(tmp_path_factory.mktemp("host"), "host") as folder:
        yield folder


@pytest.fixture(scope="session")
def ended_run(tmp_path_factory):
    """A folder where run 1 has ended, of 8 evaluations by the simulated device."""
    with up(tmp_path_factory.mktemp("run"), "simulated") as folder:
        (folder / "run.yaml").write_text(
            f"run: few\nsuites: [{ROOT}/suites/starter.yaml]\npolicy: {{kind: grammar}}\ndevice: simulated\n"
            "algorithm: {turns: 2, group: 2, batch_episodes: 2}\nbudget: {evaluations: 8}\n")
        subprocess.run([BINARIES / "warpsmith", "run", "run.yaml"], cwd=folder, check=True, timeout=180)
        yield folder


@pytest.fixture(scope="session")
def starter():
    return (ROOT / "suites" / "starter" / "softmax_rows.cu").read_text()
