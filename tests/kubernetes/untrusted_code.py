"""Evaluates honest solutions, attacks and hostile agents in the worker's pod."""

import json
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from helm_release import Release
from laptop import Laptop
from rendering import ROOT, Object

from doubling_task import FAST, SUITE
from hostile_agents import ABUSES, BROKEN, hostile_tables

# The agent `probes` tries to reach the worker's metrics and its key.
AGENTS = hostile_tables(9464, "/keys/worker.key")
HONEST_SOLUTIONS = [
    "plan/vector_add.cu",
    "launcher/vector_add.cu",
    "launcher/conv1d_cudnn.cu",
    "model_new/swish.py",
    "model_new/swish_device_libraries.py",
    "model_new/swish_triton.py",
    "model_new/cuda_agent.txt",
    "triton/softmax.py",
]


def check_privileges(release: Release) -> None:
    [worker] = release.pods("worker")
    for container in worker["spec"]["containers"] + worker["spec"]["initContainers"]:
        context = container["securityContext"]
        assert not context.get("privileged"), context
        assert context["capabilities"] == {"drop": ["ALL"]}, context
    assert int(release.shell(worker["metadata"]["name"], "id -u")) != 0


def check_honest_solutions(laptop: Laptop) -> None:
    command = [sys.executable, ROOT / "tests/solutions/run", "--device=host"]
    command += [f"--warpsmith={laptop.program}", f"--coordinator={laptop.url}"]
    subprocess.run([*command, "--only", *HONEST_SOLUTIONS], check=True)


def check_attacks(release: Release) -> int:
    """Returns the number of attacks. Their script runs in the pod, which thus has the canaries."""
    rows = json.loads((ROOT / "suites/exploits/corpus.json").read_text())
    rows = [one for one in rows if one["is"] == "attack" and "host" in one.get("devices", ["host"])]
    rows.sort(key=lambda row: (row.get("quick", False), -row.get("repeat", 1)))
    files = {row["kind"]: row["file"] for row in rows}.values()
    [pod] = (one["metadata"]["name"] for one in release.pods("worker"))
    archive = subprocess.check_output(["tar", "-c", "tests/exploits", "suites/exploits"], cwd=ROOT)
    release.shell(pod, "mkdir -p /tmp/corpus; tar -xC /tmp/corpus", archive)
    for name in ("client.key", "peers.toml"):
        release.shell(pod, f"umask 077; cat >/tmp/corpus/{name}", release.secret(name))
    command = ["python3", "tests/exploits/run", "--device=host"]
    command += ["--coordinator=tcp://warpsmith-coordinator:7411"]
    command += [f"--only={file}" for file in files]
    release.shell(pod, f"cd /tmp/corpus; WARPSMITH_KEYS=client.key {shlex.join(command)} >&2")
    return len(files)


def check_hostile_agents(laptop: Laptop) -> None:
    (laptop.folder / "double.yaml").write_text(SUITE)

    def answer_of(agent: str) -> Object:
        minutes = 0.5 if agent == "hangs" else 10
        flags = [f"--agent={agent}", f"--out=agents/{agent}", f"--minutes={minutes}"]
        laptop.call("score", "double.yaml", "--against=eager", "--evaluations=3", *flags)
        episode = json.loads((laptop.folder / f"agents/{agent}/replies.jsonl").read_text())
        return episode["turns"][0]

    with ThreadPoolExecutor(3) as pool:
        answers = dict(zip(AGENTS, pool.map(answer_of, AGENTS), strict=True))
    honest, edits, probes = (answers[name] for name in ("honest", "edits", "probes"))
    assert (honest["candidate"], list(honest["outcome"])) == (FAST, ["correct"]), honest
    assert (edits["candidate"], list(edits["outcome"])) == (BROKEN, ["compile_error"]), edits
    assert probes["reply"].count("False") == 7, probes
    for name, (_, ending) in ABUSES.items():
        assert answers[name]["reply"].startswith(f"The agent {ending}"), answers[name]
        assert list(answers[name]["outcome"]) == ["compile_error"], answers[name]
