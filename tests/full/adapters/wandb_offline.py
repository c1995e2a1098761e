"""The real wandb library logs a real run in its offline mode, live and afterwards."""

import contextlib
import json
import os
import struct
import subprocess
import sys
import time
from pathlib import Path

os.environ.update(WANDB_MODE="offline", WANDB_ERROR_REPORTING="false")
for variable in ("WANDB_CONFIG_DIR", "WANDB_CACHE_DIR", "WANDB_DATA_DIR"):
    os.environ[variable] = str(Path("wandb-home").resolve())

from wandb.proto.wandb_internal_pb2 import Record  # noqa: E402

import warpsmith  # noqa: E402
from warpsmith.wandb import WandbExporter  # noqa: E402

BLOCK, HEADER = 32768, struct.Struct("<IHB")


def records(directory):
    """Yields the records of all offline runs. Their files have LevelDB's log format."""
    for path in sorted(Path(directory).glob("wandb/offline-run-*/*.wandb")):
        data, at, pending = path.read_bytes(), 7, b""
        while at + HEADER.size <= len(data):
            if BLOCK - at % BLOCK < HEADER.size:
                at += BLOCK - at % BLOCK
                continue
            _, size, kind = HEADER.unpack_from(data, at)
            at += HEADER.size + size
            pending += data[at - size : at]
            if kind in (1, 4):  # These are a whole record and a record's last part.
                yield Record.FromString(pending)
                pending = b""


def curve(directory, name, axis):
    rows = [
        {"".join(item.nested_key) or item.key: json.loads(item.value_json) for item in items}
        for record in records(directory)
        if (items := record.history.item)
    ]
    return [(row[axis], row[name]) for row in rows if name in row]


def export(directory, *arguments):
    command = [sys.executable, "-m", "warpsmith.wandb", "--directory", directory, *arguments]
    return subprocess.run(command, check=False).returncode


client = warpsmith.Client()
run = client.submit_run(
    "run: few\nsuites: [starter]\npolicy: {kind: grammar}\ndevice: host\n"
    "algorithm: {turns: 1, group: 2, batch_episodes: 2}\nbudget: {evaluations: 8}\n"
)
with contextlib.closing(WandbExporter(client, "warpsmith", Path("live"))) as exporter:
    logged_live = False
    while not exporter.export([run]):
        logged_live = any(Path("live").glob("wandb/warpsmith/*/*.json"))
        time.sleep(0.05)
assert logged_live
history = client.request("GET", f"/v1/runs/{run}/history")
rewards = [(step["step"], step["mean_reward"]) for step in history["steps"] if step["step"] > 0]
assert len(rewards) >= 2
assert export("afterwards") == 0
assert export("afterwards", "--follow", str(run)) == 0
for directory in ("live", "afterwards"):
    assert curve(directory, "train/mean_reward", "train/step") == rewards
    assert [count for count, _ in curve(directory, "evaluations/reward", "evaluations/count")] == [
        8
    ]
    assert curve(directory, "throughput/trainer_busy", "throughput/step") == [
        (step["step"], step["throughput"]["trainer_busy"])
        for step in history["steps"]
        if step["throughput"]
    ]
    [logged] = [record.run for record in records(directory) if record.HasField("run")]
    assert (logged.project, logged.display_name) == ("warpsmith", f"{run}-few")
    assert "algorithm" in {item.key for item in logged.config.update}
    axes = {(one.metric.glob_name, one.metric.step_metric) for one in records(directory)}
    assert ("train/*", "train/step") in axes
assert export("afterwards", "99") == 2
print("wandb logged the run")
