"""Submits warpsmith-slurm to a private Slurm cluster as an unprivileged user."""

import json
import os
import re
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from exactly_once import check_consumed_once, rows
from private_slurm import BIN, NODES, ROOT, USER, Job, PrivateSlurm, missing, wait_for

SCRIPT = '"$(command -v warpsmith-slurm)" --directory "state folder"'
SIMULATED = f"{SCRIPT} --device simulated"
CLIENT = "source 'state folder/env'; warpsmith"


@pytest.fixture(scope="module")
def cluster() -> Iterator[PrivateSlurm]:
    if reason := missing():
        pytest.skip(f"Slurm cannot be tested: {reason}")
    with tempfile.TemporaryDirectory() as folder, PrivateSlurm(Path(folder)) as made:
        made.start()
        yield made


@pytest.fixture
def slurm(cluster: PrivateSlurm) -> Iterator[PrivateSlurm]:
    """Gives the user an empty home folder, and prints its logs for a test that fails."""
    cluster.home = Path(tempfile.mkdtemp(dir=cluster.folder))
    os.chown(cluster.home, USER.pw_uid, USER.pw_gid)
    yield cluster
    cluster.reset()
    for log in sorted([*cluster.home.glob("*.out"), *cluster.home.glob("*/jobs/*/logs/*.log")]):
        print(f"== {log.relative_to(cluster.home)}\n{log.read_text()[-3000:]}")


def set_delay(slurm: PrivateSlurm, delay_ms: int) -> None:
    """Sets the duration of a simulated evaluation for workers that start later."""
    (slurm.home / "state folder/worker.toml").write_text(f"simulated_delay_ms = {delay_ms}")


def write_run(slurm: PrivateSlurm, evaluations: int, delay_ms: int = 0, **fields: object) -> None:
    spec = yaml.safe_load((ROOT / "suites/runs/grammar.yaml").read_text())
    spec.update(suites=[str(ROOT / "suites/starter.yaml")], device="simulated")
    spec.update(budget={"evaluations": evaluations}, **fields)
    (slurm.home / "run.yaml").write_text(yaml.safe_dump(spec))
    slurm.user("mkdir 'state folder'")
    set_delay(slurm, delay_ms)


def write_idle_programs(slurm: PrivateSlurm, names: str) -> None:
    """Writes programs to fake/bin that only wait, in place of those that would need a GPU."""
    slurm.user(
        f"mkdir -p fake/bin; cd fake/bin; printf '#!/bin/sh\\nsleep 3600\\n' | tee {names}; "
        f"chmod +x {names}"
    )


def assert_visible_gpus(job: Job, expected: dict[tuple[str, str], str]) -> None:
    """Waits for each node's program, and checks its CUDA_VISIBLE_DEVICES."""
    slurm = job.slurm
    for program, gpus in expected.items():
        wait_for(str(program), lambda program=program: slurm.processes(*program) or job.has_ended())
        assert not job.has_ended(), job.output
        (process,) = slurm.processes(*program)
        assert f"CUDA_VISIBLE_DEVICES={gpus}" in (process / "environ").read_text().split("\0")


def status(slurm: PrivateSlurm) -> dict:
    """Returns the cluster's status, which is empty while the coordinator is away."""
    return json.loads(slurm.user(f"({CLIENT} status --json) || echo {{}}"))


def await_training(job: Job, restarts: int) -> None:
    """Waits until the job has been requeued that often, and has then made two training steps."""
    steps = set()

    def trains() -> bool:
        assert not job.has_ended(), job.output
        if (job["Restarts"], job["JobState"]) == (str(restarts), "RUNNING"):
            steps.update(run["version"]["step"] for run in status(job.slurm).get("runs", []))
        return bool(steps) and max(steps) - min(steps) >= 2

    wait_for(f"training after {restarts} restarts", trains)


def preempt(job: Job) -> Job:
    """Takes the job's first node with an urgent job, which keeps it."""
    return job.slurm.sbatch(f"-p urgent --exclusive -w {job['BatchHost']} --wrap 'sleep 3600'")


def check_complete(job: Job, evaluations: int, restarts: int) -> None:
    assert (job.wait(), job["Restarts"]) == (0, str(restarts)), job.output
    state = job.slurm.home / "state folder"
    assert rows(state, "SELECT COUNT(*) FROM runs") == [(1,)]
    learners = {incarnation for incarnation, _ in check_consumed_once(state, 1)}
    assert len(learners) > restarts, "every allocation must have trained"
    assert f"{evaluations} of {evaluations} evaluations" in job.output
    assert not [*state.glob("jobs/*/secrets"), *state.glob("env")]
    for node in NODES:
        assert not job.slurm.processes(node, "warpsmith|redis")


def test_run_survives_preemption_time_limit_and_node_failure(slurm: PrivateSlurm):
    write_run(slurm, 3200, delay_ms=300)
    job = slurm.sbatch(f"--nodes 2 {SIMULATED} run.yaml")
    await_training(job, 0)
    first_node = job["BatchHost"]
    assert len(status(slurm)["workers"]) == 2
    (redis,) = slurm.processes(first_node, "^redis-server")
    assert redis.stat().st_uid == USER.pw_uid
    (coordinator,) = slurm.processes(first_node, "^warpsmith-coordinator .*--redis tls:")

    second = slurm.sbatch(f"{SIMULATED} run.yaml")
    assert second.wait() == 5
    assert "another job or `warpsmith up` uses" in second.output

    for program in (
        "redis-server",
        "warpsmith-coordinator",
        "warpsmith-learner",
        "warpsmith-worker",
    ):
        assert slurm.kill(first_node, f"^{program}") == 1
    await_training(job, 0)
    assert not coordinator.exists()

    urgent = preempt(job)
    await_training(job, 1)
    assert "the job is preempted" in job.output
    assert job["BatchHost"] != first_node
    slurm.user(f"scancel {urgent.number}")

    # One node's tasks vanish unnoticed. Slurm then sends the signal that precedes the time limit.
    (other_node,) = (
        node for node in NODES if node != job["BatchHost"] and slurm.processes(node, "warpsmith")
    )
    assert slurm.kill(other_node, "slurmstepd|warpsmith")
    slurm.user(f"scancel --batch --signal USR1 {job.number}")
    await_training(job, 2)

    slurm.user("scancel $(squeue --steps --noheader --format '%i %j' | sed -n 's/ run$//p')")
    await_training(job, 3)
    assert "the step 'run' was lost" in job.output

    failed_node = job["BatchHost"]
    set_delay(slurm, 0)
    slurm.admin(f"scontrol update NodeName={failed_node} State=DOWN Reason=test")
    check_complete(job, 3200, restarts=4)
    assert job["BatchHost"] != failed_node


def test_stuck_run_is_not_requeued_at_the_time_limit(slurm: PrivateSlurm):
    write_run(slurm, 32, needs={"model": "H200"})
    job = slurm.sbatch(f"--time 3 {SIMULATED} run.yaml")
    assert (job.wait(), job["Restarts"]) == (1, "0")
    assert "the run made no progress" in job.output


def test_later_jobs_submit_only_new_run_files(slurm: PrivateSlurm):
    write_run(slurm, 32)
    slurm.user("cp run.yaml other.yaml")
    for file, number in (("run.yaml", 1), ("./run.yaml", 1), ("other.yaml", 2)):
        job = slurm.sbatch(f"{SIMULATED} {file}")
        assert job.wait() == 0
        assert re.findall(r"run (\d+) submitted", job.output) == [str(number)]
    results = slurm.user(
        "warpsmith up --directory 'state folder' --workers 0 >up.log 2>&1 & "
        "until [[ -e runs/current/address ]]; do kill -0 $!; sleep 0.2; done; "
        "warpsmith best 2; kill $!; wait"
    )
    assert "starter/swiglu" in results


@pytest.mark.parametrize(
    ("arguments", "exit_status", "message"),
    [
        (f"{SIMULATED} absent.yaml", 2, "absent.yaml"),
        (f"{SCRIPT} run.yaml", 2, "the job has no GPUs"),
        (f"--nodes 2 --gpus 7 {SCRIPT}", 2, "use --gpus-per-node"),
        (f"--export PATH=/usr/bin:{ROOT}/slurm,SLURM_CONF {SIMULATED}", 3, "is not on PATH on n"),
        (f'--nodes 2 {SIMULATED} --directory "$TMPDIR/state"', 3, "that all nodes share"),
        (f"{SIMULATED} --directory /state", 2, "cannot create --directory /state"),
        (f"{SIMULATED} --port 6818 run.yaml", 5, "in use"),  # This is slurmd's port.
    ],
)
def test_job_fails_with_the_cause(
    slurm: PrivateSlurm, arguments: str, exit_status: int, message: str
):
    write_run(slurm, 32)
    job = slurm.sbatch(arguments)
    assert job.wait() == exit_status
    assert message in job.output


@pytest.mark.parametrize(
    "request_",
    [
        "--gpus-per-node 3",
        "--gres gpu:3 --cpus-per-task 2",
        "--gpus-per-task 3",
        "--gpus 9 --gpus-per-node 3",
    ],
)
def test_roles_get_disjoint_gpus_of_the_allocation(slurm: PrivateSlurm, request_: str):
    write_idle_programs(slurm, "vllm warpsmith-worker")
    other = slurm.sbatch("-w n1 --gpus 1 --wrap 'sleep 3600'")
    wait_for("the other job", lambda: other["JobState"] == "RUNNING")
    job = slurm.sbatch(
        f"--nodes 3 {request_} --export ALL,PATH=$PWD/fake/bin:$PATH {SCRIPT} --model m --base a/b "
        "--train-nodes 2 --ranks 2 --server vllm --server-gpus 2 --server-arg --seed=1"
    )
    expected = {
        ("n1", "^warpsmith-learner"): "1,2",
        ("n1", "bin/warpsmith-worker"): "3",
        ("n2", "train.agent"): "0,1",
        ("n2", "bin/warpsmith-worker"): "2",
        ("n3", "vllm serve a/b --tensor-parallel-size=2 .* --seed=1"): "0,1",
        ("n3", "bin/warpsmith-worker"): "2",
    }
    assert_visible_gpus(job, expected)


def test_workers_get_all_gpus_of_a_total(slurm: PrivateSlurm):
    write_idle_programs(slurm, "warpsmith-worker")
    job = slurm.sbatch(f"-w n1,n2 --gpus 8 --export ALL,PATH=$PWD/fake/bin:$PATH {SCRIPT}")
    workers = {(node, "bin/warpsmith-worker"): "0,1,2,3" for node in ("n1", "n2")}
    assert_visible_gpus(job, {("n1", "^warpsmith-learner"): "", **workers})


def test_job_without_a_run_file_serves_clients(slurm: PrivateSlurm):
    write_run(slurm, 32)
    token = "t" * 32
    slurm.user(f"mkdir 'state folder/keys'; echo reader me {token} >'state folder/keys/tokens'")
    job = slurm.sbatch(f"--nodes 2 {SIMULATED} --port 30000")
    wait_for("the workers", lambda: len(status(slurm).get("workers", [])) == 2)
    slurm.user(f"{CLIENT} drain {status(slurm)['workers'][0]['place']}")
    wait_for("the drain", lambda: "was drained" in job.output)
    assert "complete" in slurm.user(f"{CLIENT} run run.yaml")
    request = (
        f"curl -fsS --noproxy '*' -H 'Authorization: Bearer {token}' 127.0.0.1:30004/v1/runs/1"
    )
    assert json.loads(slurm.hosts.run(job["BatchHost"], request))["state"] == "complete"
    assert job["JobState"] == "RUNNING"

    slurm.user(f"scancel {job.number}")
    wait_for("the end of the job", lambda: job["JobState"] not in ("RUNNING", "COMPLETING"))
    assert job["JobState"] == "CANCELLED"


def test_run_survives_preemption_in_apptainer(slurm: PrivateSlurm):
    """The image is an empty root, and the job mounts this machine's programs into it."""
    apptainer = shutil.which("apptainer")
    if not apptainer:
        pytest.skip("apptainer is not on PATH; conda-forge has it")
    write_run(slurm, 960, delay_ms=300)
    slurm.user(
        "mkdir -p image/{etc,proc,sys,dev,tmp,var/tmp,.singularity.d/env}; cd image; "
        "ln -s usr/{bin,lib,lib64,sbin} .; cp -a /etc/alternatives etc; "
        "touch etc/{hosts,passwd,group}; echo export PATH=$PATH >.singularity.d/env/90-path.sh"
    )
    slurm.user("cp -a image server-image; touch server-image/for-servers")
    write_idle_programs(slurm, "python3")
    servers = "--model m --base a/b --server sglang --server-venv fake --server-image server-image"
    mounts = " ".join(f"--mount {folder}" for folder in ("/usr", ROOT, BIN.parent))
    job = slurm.sbatch(
        f"--nodes 2 --export ALL,PATH={Path(apptainer).parent}:/usr/bin:/bin "
        f"{SIMULATED} --apptainer image {mounts} {servers} run.yaml"
    )
    await_training(job, 0)
    (worker,) = slurm.processes(job["BatchHost"], "^warpsmith-worker")
    assert (worker / "root/.singularity.d").exists() and not (worker / "root/for-servers").exists()
    (server,) = (each for node in NODES for each in slurm.processes(node, "sglang.launch_server"))
    assert (server / "root/for-servers").exists()
    assert b"--disable-shared-experts-fusion" in (server / "cmdline").read_bytes()
    assert b"api-key" not in (server / "cmdline").read_bytes()
    set_delay(slurm, 0)
    preempt(job)
    check_complete(job, 960, restarts=1)


def test_language_model_trains_on_two_nodes_and_survives_preemption(slurm: PrivateSlurm):
    suite = yaml.safe_load((ROOT / "suites/tiny/train.yaml").read_text())
    suite["tasks"] = [task for task in suite["tasks"] if task["id"] in ("scale", "relu")]
    (slurm.home / "two.yaml").write_text(yaml.safe_dump(suite, sort_keys=False))
    spec = yaml.safe_load((ROOT / "suites/runs/tiny.yaml").read_text())
    spec.update(suites=["two.yaml"], budget={"evaluations": 96}, device="host")
    spec["algorithm"].update(group=4, batch_episodes=4, max_replaced_groups=0)
    (slurm.home / "run.yaml").write_text(yaml.safe_dump(spec))

    service = slurm.sbatch(f"{SCRIPT} --device host")
    wait_for("the worker", lambda: status(slurm).get("workers"))
    slurm.user(f"{CLIENT} tiny-model two.yaml tiny --steps 300; scancel {service.number}")
    wait_for("the end of the first job", service.has_ended)

    job = slurm.sbatch(
        f"--nodes 2 {SCRIPT} --device host --model tiny --base tiny --prompts tiny/prompts "
        "--train-nodes 2 --servers 2 --setting backoff_s=0.1 run.yaml"
    )
    await_training(job, 0)
    ranks = [node for node in NODES if slurm.processes(node, "-u -m warpsmith_engine.train")]
    assert len(ranks) == 2
    preempt(job)
    check_complete(job, 96, restarts=1)
    slurm.user("warpsmith export 1 --learner-directory 'state folder/learner' -o adapter")
    assert (slurm.home / "adapter/adapter_model.safetensors").exists()
