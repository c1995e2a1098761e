#!/usr/bin/env python3
"""`warpsmith up` as a user has it, on the simulated device: a run ends although the coordinator and Redis
are killed in the middle of it; the other commands tell the same; Ctrl-C leaves nothing behind.

    up_test.py WARPSMITH SUITE
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tests" / "support"))
from cluster_up import cluster_up  # noqa: E402
from processes import await_, stopped_when  # noqa: E402

WARPSMITH, SUITE = sys.argv[1], sys.argv[2]
# Judged again when the run had ended, beside the figure that it was chosen by.
CONFIRMED = re.compile(r"starter/softmax_rows +\d+\.\d+x +[\d.]+-[\d.]+ +\d+\.\d+x")
DEADLINE = 120  # seconds; only a guard against hanging


def children(pid):
    """Those of now: whoever goes while being looked at has none."""
    found = []
    try:
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            found += [int(child) for child in (task / "children").read_text().split()]
    except OSError:
        pass
    return found


def family(pid):
    return [d for child in children(pid) for d in [child, *family(child)]]


def command_of(pid):
    """Empty once it is gone."""
    try:
        return pathlib.Path(f"/proc/{pid}/cmdline").read_bytes().replace(b"\0", b" ").decode()
    except OSError:
        return ""


def alive(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


def warpsmith(folder, *arguments, expect=0):
    done = subprocess.run([WARPSMITH, *arguments], cwd=folder, capture_output=True, text=True,
                          timeout=DEADLINE)
    assert done.returncode == expect, (arguments, done.returncode, done.stdout, done.stderr)
    return done.stdout + done.stderr


def check_closed_to_other_users(directory):
    folders = [directory, *(path for path in directory.iterdir() if path.is_dir())]
    assert not [path for path in folders if path.stat().st_mode & 0o077]
    url = (directory / "gateway/address").read_text().strip() + "/v1/cluster"
    curl = ["curl", "-q", "-s", "--noproxy", "*", "-w", "%{http_code}", url]
    assert subprocess.check_output(curl, text=True).endswith("200")
    if os.geteuid() == 0:
        refusal = subprocess.check_output(curl, text=True, user=65534, cwd="/")
        assert refusal.endswith("403") and "only the user who started it" in refusal, refusal


def test(folder):
    run, stack = None, contextlib.ExitStack()
    try:
        house = stack.enter_context(cluster_up(
            WARPSMITH, folder, "--device=simulated", directory="runs/house", log=folder / "up.log",
            variables={"WARPSMITH_METRICS": "what is meant for one process"})).process
        assert (folder / "runs/current/up.pid").read_text() == str(house.pid)
        await_("a worker", lambda: "(simulated)" in warpsmith(folder, "status"))
        check_closed_to_other_users(folder / "runs/house")
        second = warpsmith(folder, "up", "--directory", "runs/house", expect=5)
        assert "another `warpsmith up` runs" in second, second

        address = (folder / "runs/house/address").read_text().strip()
        starter = str(pathlib.Path(SUITE).parent / "starter" / "softmax_rows.cu")
        record = json.loads(warpsmith(folder, "eval", SUITE, "softmax_rows", starter, "--json", "--profile",
                                      "--coordinator", address))
        assert ("correct" in record["outcome"], record["device"]["kind"]) == (True, "simulated"), record
        assert "has no counters" in record["profile"]["unavailable"], record

        line = json.dumps({"task": "softmax_rows", "candidate": pathlib.Path(starter).read_text()}) + "\n"
        (folder / "kernels.jsonl").write_text(100 * line)
        told = warpsmith(folder, "batch", "kernels.jsonl", "--suite", SUITE)
        assert "100 candidates, 100 correct" in told, told
        results = [json.loads(line) for line in told.splitlines() if line.startswith("{")]
        assert sorted(result["index"] for result in results) == list(range(100)), told

        place = json.loads(warpsmith(folder, "status", "--json"))["workers"][0]["place"]
        assert "gets no new work: a new fan" in warpsmith(folder, "cordon", place, "--why", "a new fan")
        run = subprocess.Popen([WARPSMITH, "eval", SUITE, "softmax_rows", starter, "--coordinator", address],
                               cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        await_("a list that waits", lambda: "are cordoned" in warpsmith(folder, "status"))
        job = str(json.loads(warpsmith(folder, "status", "--json"))["lists"][0]["job"])
        assert "cancelled" in warpsmith(folder, "cancel", "--job", job)
        out, _ = run.communicate(timeout=DEADLINE)
        assert run.returncode == 4 and f"warpsmith retry {job}" in out, out
        assert "gets new work" in warpsmith(folder, "uncordon", place)
        assert "correct" in warpsmith(folder, "retry", job)

        run = subprocess.Popen([WARPSMITH, "batch", "kernels.jsonl", "--suite", SUITE, "--needs-model", "Z9000"],
                               cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        await_("lists that no device will do for", lambda: 100 == sum(
            waiting["candidates"] for waiting in json.loads(warpsmith(folder, "status", "--json"))["lists"]
            if "(model Z9000)" in waiting["problem"]))
        assert "suite start has no active work" in warpsmith(folder, "cancel", "--suite", "start")
        assert "suite starter: cancelled; runs: 0" in warpsmith(folder, "cancel", "--suite", "starter")
        assert run.wait(DEADLINE) != 0

        (folder / "random.yaml").write_text(
            f"run: random\nsuites: ['{SUITE}']\npolicy: {{kind: random}}\n"
            "algorithm: {turns: 2, group: 2, batch_episodes: 4}\nbudget: {evaluations: 3000}\n"
            "device: simulated\n")
        told = subprocess.run(["redis-cli", "-s", next(folder.rglob("redis.sock")), "CONFIG", "GET", "maxmemory"],
                              capture_output=True, text=True, check=True)
        assert int(told.stdout.split()[1]) > 0, "its Redis has a limit"
        worker = next(c for c in children(house.pid) if "warpsmith-worker" in command_of(c))
        run = subprocess.Popen([WARPSMITH, "run", "random.yaml"], cwd=folder, stdout=subprocess.PIPE,
                               text=True)
        # A stopped worker cannot end the run before every server has been killed.
        with stopped_when(worker, "an evaluation", lambda: any(
                one["finished_evaluations"] for one in json.loads(warpsmith(folder, "status", "--json"))["runs"])):
            assert json.loads(warpsmith(folder, "status", "1", "--json"))["state"] == "running"
            assert "submitted" in run.stdout.readline()
            assert run.stdout.readline(), "the command handles SIGINT once it shows progress"
            for name in ("warpsmith-coordinator", "redis-server"):
                victim = next(c for c in children(house.pid) if name in command_of(c))
                os.kill(victim, signal.SIGKILL)
                await_(f"a new {name}", lambda: [c for c in children(house.pid)
                                                 if name in command_of(c) and c != victim])
            run.send_signal(signal.SIGINT)
            out, _ = run.communicate(timeout=DEADLINE)
            assert run.returncode == 0 and "warpsmith run --follow 1" in out, out
        run = subprocess.Popen([WARPSMITH, "run", "--follow", "1"], cwd=folder, stdout=subprocess.PIPE,
                               text=True)
        out, _ = run.communicate(timeout=DEADLINE)
        assert run.returncode == 0, out
        assert "run 1 (random, policy random, device simulated): complete" in out, out
        assert CONFIRMED.search(out), out
        assert "device simulated" in warpsmith(folder, "status", "1")
        for shown in (out, warpsmith(folder, "status", "1"), warpsmith(folder, "status")):
            assert re.search(r"\dx confirmed +(on )?starter/", shown), shown
        assert CONFIRMED.search(warpsmith(folder, "best", "1", "--export", "kernels"))
        assert list((folder / "kernels").glob("*.cu")), "no kernel was exported"
        assert json.loads(warpsmith(folder, "best", "1", "--json"))["rows"][0]["evaluation"]["outcome"]["correct"]
        record = json.loads((folder / "kernels/starter-softmax_rows.json").read_text())
        assert record["depth"] == "confirm", "the record is that of the confirmation"
        assert "no run 9" in warpsmith(folder, "status", "9", expect=2)
        assert "numbered from 1 to" in warpsmith(folder, "explain", "1")
        assert "a cost model" in warpsmith(folder, "explain", "1", "7")
        assert "no evaluation 99999" in warpsmith(folder, "explain", "1", "99999", expect=2)
        assert "nothing was run" in warpsmith(folder, "replay", "1", "7", expect=2)

        everybody = family(house.pid)
        assert len(everybody) >= 3, everybody
        house.send_signal(signal.SIGINT)
        assert house.wait(DEADLINE) == 0
        left = [pid for pid in everybody if alive(pid)]
        assert not left, [command_of(pid) for pid in left]
        assert "no coordinator is known" in warpsmith(folder, "status", expect=2)
        assert not (folder / "runs/house/up.pid").exists()
        (folder / "runs/house/up.pid").write_text(str(os.getpid()))  # as if an `up` had no address yet
        assert "is still starting" in warpsmith(folder, "status", expect=4)
    except BaseException:
        print((folder / "up.log").read_text())
        for path in sorted((folder / "runs/house/logs").glob("*.log")):
            print(f"== {path.name}\n{path.read_text(errors='replace')[-1500:]}")
        raise
    finally:
        if run is not None:
            run.kill()
            run.wait()
        stack.close()


def test_workers_divide_the_node(folder):
    def shares():
        processes = [path.name for path in pathlib.Path("/proc").glob("[0-9]*")]
        commands = [command for command in map(command_of, processes) if str(folder / "shares") in command]
        return set(re.findall(r"--node-share (\S+)", " ".join(commands)))

    with cluster_up(WARPSMITH, folder, "--device=simulated", "--workers=2", directory="shares"):
        await_("a worker for each half of the node", lambda: shares() == {"1/2", "2/2"})


if __name__ == "__main__":
    os.environ.pop("WARPSMITH_COORDINATOR", None)
    with tempfile.TemporaryDirectory() as scratch:
        test(pathlib.Path(scratch))
        test_workers_divide_the_node(pathlib.Path(scratch))
    print("up: as promised")
