"""Tests the dashboard with two tenants that use the same names, and its forms on a real device."""

import os
import pathlib
import subprocess
import tempfile

from cluster import PATIENCE_S, Cluster

# Each secret is its first word, repeated. shared_cluster.mjs signs in with them.
TOKENS = "".join(
    f"{role} {name} {word * 8} {binding}\n"
    for word, role, name, binding in (
        ("vision", "submitter", "alice", "tenant=vision"),
        ("speech", "submitter", "alice", "tenant=speech"),
        ("guest", "submitter", "gus", ""),
        ("lead", "operator", "lea", "tenant=vision"),
        ("reader", "reader", "rita", ""),
        ("operator", "operator", "otto", ""),
    )
)
SUITE = """suite: mine
tasks:
  - id: activation
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.FUNCTION(x * x - x)
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
"""
RUN = "run: nightly\nsuites: [mine.yaml]\npolicy: {kind: random}\nbudget: {evaluations: 32}\n"


def submit_work(binaries: pathlib.Path, url: str, folder: pathlib.Path, function: str) -> None:
    """Finishes a run and a score as the tenant that `folder` is named after."""
    (folder / "baseline").mkdir(parents=True)
    (folder / "baseline" / "activation.cu").write_text("not a kernel")
    (folder / "mine.yaml").write_text(SUITE.replace("FUNCTION", function))
    (folder / "run.yaml").write_text(RUN + "device: simulated\n")
    for words in (
        ["run", "run.yaml"],
        ["score", "mine.yaml", "--answers", "baseline", "--out", "score"],
    ):
        done = subprocess.run(
            [binaries / "warpsmith", *words, "--coordinator", url],
            cwd=folder,
            env={**os.environ, "WARPSMITH_TOKEN": folder.name * 8},
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr


def check_shared_cluster(binaries: pathlib.Path, pictures: pathlib.Path) -> None:
    settings = {"coordinator": "", "worker": ""}
    with (
        tempfile.TemporaryDirectory() as folder,
        Cluster(pathlib.Path(folder), settings) as cluster,  # type: ignore[no-untyped-call]
    ):
        cluster.start(binaries, "coordinator")
        cluster.start(binaries, "worker-1")
        (cluster.house / "tokens").write_text(TOKENS)
        url = cluster.start_gateway(binaries, "--tokens", str(cluster.house / "tokens"))

        def look(part: str) -> None:
            subprocess.run(
                ["node", pathlib.Path(__file__).with_suffix(".mjs"), url, part, pictures],
                check=True,
            )

        submit_work(binaries, url, cluster.house / "vision", "tanh")
        submit_work(binaries, url, cluster.house / "speech", "sigmoid")
        limits = ["--cap=4", "--evaluations=1200", "--max-priority=normal"]
        done = cluster.command(binaries, "quota", "vision", *limits)
        assert done.returncode == 0, done.stderr
        look("tenants")

        # A simulated device executes no reference.
        done = cluster.command(binaries, "drain", cluster.status(binaries)["workers"][0]["place"])
        assert done.returncode == 0, done.stderr
        cluster.processes.pop("worker-1").wait(PATIENCE_S)
        cluster.device = "host"
        cluster.start(binaries, "worker-2")
        look("submit")
        forms = pathlib.Path(__file__).with_name("forms.mjs")
        worker = str(cluster.processes["worker-2"].pid)
        subprocess.run(["node", forms, url, pictures, worker], check=True)
