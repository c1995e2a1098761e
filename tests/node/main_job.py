"""Runs the recommended run on a file of rows, in a size that a CPU can train.

    tests/node/run FOLDER ROWS VALIDATION_ROWS

It follows the commands in the header of suites/runs/qwen3_8b.yaml, with these rows in place of the
hub's data sets. ROWS has JSON Lines. It then trains three steps with `warpsmith train`, and again
with the programs of the rendered chart. The server is the vLLM of `tools/setup --servers`. A suite
that is in FOLDER already, with its import's output in a .log file beside it, is not imported again.
"""

import argparse
import contextlib
import json
import os
import re
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

import yaml
from local_pods import BIN, LocalPods
from real_server import CPU_VARIABLES, ENVIRONMENTS
from rendering import ROOT, Object, merged, render

import warpsmith
from cluster_up import cluster_up
from deployed_runs import header_command, run_file
from processes import await_, die_with_parent

RUN, STEPS = "qwen3_8b", 3
RUN_FILE = f"{RUN}.yaml"
PROGRAM = BIN / "warpsmith"
TIMEOUT_S = 7200  # This only guards against hangs.
# The other reasons count replies, whose tasks remain in the run.
REASONS_OF_TASKS = {"bad_task", "missing_part", "prompt_failed", "prompt_too_long"}
# A small model writes no kernel, so all of its rewards are equal. The entropy bonus still gives
# each step a gradient, and the sampler gap then shows that the server uses the changed adapter.
SMALLER = {
    "policy": {"max_tokens": 16, "context_tokens": 4096, "max_sampler_gap": 1e-3},
    "algorithm": {
        "turns": 1,
        "group": 2,
        "batch_episodes": 2,
        "staleness": 0,
        "max_replaced_groups": 0,
        "entropy": 0.01,
    },
    "validation": {"samples": 1},
}


@dataclass(frozen=True)
class Job:
    """The folder has the suites and the run file. The other members describe the model server."""

    folder: Path
    base: str
    server_venv: Path
    server_flags: list[str] = field(default_factory=list)
    variables: Mapping[str, str] = field(default_factory=dict)
    settings: Object = field(default_factory=dict)  # These are further keys of the model's entry.


def import_rows(folder: Path, index: int, rows: Path) -> Path:
    """Runs one of the header's imports, and returns its suite."""
    _, *words = header_command(RUN, "warpsmith import", index)
    suite = folder / words[words.index("--out") + 1]
    if not suite.exists():
        words[2] = str(rows)
        with suite.with_suffix(".log").open("w") as log:
            status = subprocess.call([PROGRAM, *words], cwd=folder, stdout=log, stderr=log)
        # The status is 2 if any row is left out.
        assert status in (0, 2) and suite.exists(), suite.with_suffix(".log").read_text()
    return suite


def write_run_file(folder: Path, *changes: Object, steps: int = STEPS) -> None:
    run = merged(run_file(RUN), SMALLER, *changes) | {"budget": {"steps": steps}}
    (folder / RUN_FILE).write_text(yaml.safe_dump(run))


def train_command(job: Job, directory: str) -> list[str]:
    """Returns the header's command for the job's model and server."""
    _, *words = header_command(RUN, "warpsmith train", 0)
    words[words.index(RUN)] = RUN_FILE
    words[words.index("--base") + 1] = job.base
    words[words.index("--server-venv") + 1] = str(job.server_venv)
    if job.settings:
        entry = "".join(f"{key} = {json.dumps(value)}\n" for key, value in job.settings.items())
        (job.folder / "models.toml").write_text(f"[{run_file(RUN)['policy']['model']}]\n{entry}")
        words += ["--models", "models.toml"]
    words += [f"--server-arg={flag}" for flag in job.server_flags]
    return [str(PROGRAM), *words, "--directory", directory]


def environment(job: Job) -> dict[str, str]:
    return {**os.environ, "CUDA_VISIBLE_DEVICES": "-1", **job.variables}


def train_on_node(job: Job) -> Path:
    """Returns the directory of the ended run."""
    command = train_command(job, "node")
    subprocess.run(
        command, cwd=job.folder, env=environment(job), check=True, preexec_fn=die_with_parent
    )
    return job.folder / "node"


class _JobPods(LocalPods):
    """The job's server replaces vLLM's image, and all pods share this machine's model cache."""

    def __init__(self, job: Job, values: list[Object], folder: Path) -> None:
        super().__init__(render(*values), folder)
        self._job = job

    def _localize(self, text: str, pod: str, container: Object) -> str:
        """Keeps the path of the base, which may lie below a mount path such as /tmp."""
        localize, base = super()._localize, self._job.base
        return base.join(localize(part, pod, container) for part in text.split(base))

    def _invocation(
        self, pod: str, image: str, words: list[str], variables: dict[str, str]
    ) -> tuple[list[str], dict[str, str]]:
        words, own = super()._invocation(pod, image, words, variables)
        given = environment(self._job)
        own["HF_HOME"] = given.get("HF_HOME", str(Path.home() / ".cache/huggingface"))
        if image.startswith("vllm/"):
            words[0] = str(self._job.server_venv / "bin" / words[0])
        paths = filter(None, (given.get("PYTHONPATH"), own["PYTHONPATH"]))
        return words, given | own | {"PYTHONPATH": os.pathsep.join(paths)}


def _values_for_cpu(job: Job) -> list[Object]:
    """Returns the values of the header's first `helm install`, and what a CPU needs instead."""
    words = header_command(RUN, "helm", 0)
    values = [yaml.safe_load((ROOT / word).read_text()) for word in words if word.endswith(".yaml")]
    policy = yaml.safe_load((job.folder / RUN_FILE).read_text())["policy"]
    no_gpu = {"resources": {"limits": {"nvidia.com/gpu": 0}}}
    flags = ["--dtype=float32", "--enforce-eager", f"--kv-cache-memory-bytes={400 << 20}"]
    flags += ["--max-num-batched-tokens=64", "--max-num-seqs=16"]
    servers = {"replicas": 1, "contextTokens": policy["context_tokens"], **no_gpu}
    servers["args"] = flags + job.server_flags
    training = {"base": job.base, "ranks": 1, "device": "cpu", "needs": None, "servers": servers}
    on_cpu = {
        "training": training | {"settings": job.settings},
        "learner": no_gpu,
        "workerPools": {"gpu": {"replicas": 1, "device": "host", "lockClocks": False, **no_gpu}},
        "gateway": {"replicas": 0},
        "clockd": {"enabled": False},
    }
    return [*values, on_cpu]


def train_from_chart(job: Job) -> Path:
    """Returns a directory with the store of the ended run."""
    folder = job.folder / "chart"
    folder.mkdir()
    pods = _JobPods(job, _values_for_cpu(job), folder)
    keys = pods.create_keys()
    store = pods.claims / "data-coordinator-0"
    with contextlib.ExitStack() as stack:
        for pod in pods.address:
            stack.callback(pods.delete, pod)
            pods.start(pod)
        await_("the coordinator", (store / "address").exists)
        address = f"tcp://{pods.address['coordinator-0']}:7411"
        follower = subprocess.Popen(
            [PROGRAM, "run", RUN_FILE, "--coordinator", address],
            cwd=job.folder,
            env=environment(job) | {"WARPSMITH_KEYS": str(keys / "client.key")},
            preexec_fn=die_with_parent,
        )
        stack.callback(follower.kill)

        def has_ended() -> bool:
            pods.check_running()
            return follower.poll() is not None

        await_("the run's end", has_ended, TIMEOUT_S)
        assert follower.returncode == 0
    (folder / "coordinator").symlink_to(store)
    return folder


def history_of(directory: Path) -> Object:
    """Opens a stopped cluster's store, which must hold one run."""
    flags = ["--workers=0", "--no-link"]
    log = directory / "up.log"
    with cluster_up(PROGRAM, directory, *flags, directory=directory, log=log) as cluster:
        client = warpsmith.Client(cluster.url)
        assert [run["run"] for run in client.request("GET", "/v1/cluster")["runs"]] == [1]
        history: Object = client.request("GET", "/v1/runs/1/history")
        return history


def check_training(history: Object) -> str:
    """Returns a line for each step."""
    status, steps = history["status"], history["steps"]
    assert (status["state"], status["version"]["step"]) == ("complete", STEPS), status
    assert [step["step"] for step in steps] == list(range(1, STEPS + 1))
    assert all(step["tokens"] > 0 and step["gradient_norm"] > 0 for step in steps), steps
    assert [each["version"]["step"] for each in history["validations"]] == [0, STEPS]
    line = "step {step}: {turns} turns, {tokens} reply tokens, gradient norm {gradient_norm:.2g}, "
    return "".join((line + "sampler gap {sampler_gap:.1e}\n").format_map(step) for step in steps)


def account_for_rows(rows: Path, suite: Path, history: Object) -> dict[str, int]:
    """Returns the number of rows by their fate, from the import's report and the run's status."""
    counts, _, rest = suite.with_suffix(".log").read_text().partition("\nproblems in all")
    fates = {what: int(n) for what, n in re.findall(r"(?m)^([^:\n]+?) {2,}(\d+)$", counts)}
    assert int(rest.split()[0]) == len(rows.read_text().splitlines()) == sum(fates.values()), fates
    written = yaml.load(suite.read_text(), yaml.CSafeLoader)
    remaining = fates.pop("became a task")
    assert remaining == len(written["tasks"])
    fates = {f"left out by the import: {why}": count for why, count in fates.items()}
    # A run sets a task aside when it draws it, so a short run does not meet most of them.
    for items in history["status"]["set_aside"]:
        is_own = any(task.startswith(f"{written['suite']}/") for task in items["tasks"])
        if is_own and items["reason"] in REASONS_OF_TASKS:
            fates[f"set aside by the run: {items['reason']}"] = items["count"]
            remaining -= items["count"]
    return {"remain in the run": remaining, **fates}


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    for name in ("folder", "rows", "validation_rows"):
        parser.add_argument(name, type=lambda text: Path(text).resolve())
    parser.add_argument("--base", default="HuggingFaceTB/SmolLM2-135M-Instruct")
    parser.add_argument("--only", choices=["node", "chart"])
    given = parser.parse_args()
    venv = ENVIRONMENTS / "vllm"
    if not venv.exists():
        sys.exit("vllm is not installed; run tools/setup --servers")
    given.folder.mkdir(parents=True, exist_ok=True)
    suite = import_rows(given.folder, 0, given.rows)
    import_rows(given.folder, 1, given.validation_rows)
    write_run_file(given.folder)
    # The first variable would keep the model from the hub, and the second is for the server alone.
    variables = CPU_VARIABLES.copy()
    del variables["HF_HUB_OFFLINE"], variables["TORCHDYNAMO_DISABLE"]
    flags = ['--compilation-config={"custom_ops": ["none"]}']
    job = Job(given.folder, given.base, venv, flags, variables)
    for name, train in {"node": train_on_node, "chart": train_from_chart}.items():
        if given.only in (None, name):
            history = history_of(train(job))
            print(f"== {name}\n{check_training(history)}", end="")
            for fate, count in account_for_rows(given.rows, suite, history).items():
                print(f"{count:6} {fate}", flush=True)


if __name__ == "__main__":
    main()
