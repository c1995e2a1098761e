"""TensorBoard event files, read back by a decoder that shares no code with the writer."""

import contextlib
import json
import struct
import sys

import pytest

import warpsmith
from warpsmith import tensorboard


def checksum(data):
    """Returns TFRecord's masked CRC-32C."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    crc ^= 0xFFFFFFFF
    return struct.pack("<I", ((crc >> 15 | crc << 17) + 0xA282EAD8) & 0xFFFFFFFF)


def fields(message):
    """Returns the fields of a protocol buffer by number."""
    found, stream = {}, iter(message)

    def varint():
        byte = next(stream)
        return byte if byte < 128 else byte - 128 + (varint() << 7)

    with contextlib.suppress(StopIteration):
        while True:
            number, kind = divmod(varint(), 8)
            if kind == 0:
                found[number] = varint()
            else:
                size = varint() if kind == 2 else {1: 8, 5: 4}[kind]
                found[number] = bytes(next(stream) for _ in range(size))
    return found


def read(folder):
    """Returns the (step, value) pairs by tag. Field numbers are those of event.proto."""
    [path] = folder.iterdir()
    data, events, curves = path.read_bytes(), [], {}
    while data:
        end = 12 + int.from_bytes(data[:8], "little")
        assert (data[8:12], data[end : end + 4]) == (checksum(data[:8]), checksum(data[12:end]))
        events.append(fields(data[12:end]))
        data = data[end + 4 :]
    assert events[0][3] == b"brain.Event:2"
    for event in events[1:]:
        value = fields(fields(event[5])[1])
        shown = struct.unpack("<f", value[2])[0] if 2 in value else fields(value[8])[8].decode()
        curves.setdefault(value[1].decode(), []).append((event.get(2, 0), shown))
    return curves


class GrowingRun(contextlib.nullcontext):
    """Answers like a gateway with one run."""

    def __init__(self):
        super().__init__(self)
        self.status = {"run": 7, "name": "a/b", "state": "running", "started_at_ms": 1}
        self.steps, self.evaluations, self.validations = [], [], []

    def grow(self, count, outcome, reward):
        point = {"task": "t", "group": 0, "episode": 0, "outcome": outcome, "reward": reward}
        self.evaluations += [{**point, "speedup": 2.0 if outcome == "correct" else 0}] * count
        self.steps.append({"step": len(self.steps) + 1, "new_metric": reward, "note": "text"})

    def request(self, method, path, params=None):
        if path == "/v1/runs":
            return [self.status]
        first = params.get("first", 0)
        points = self.evaluations[first:][: params.get("count")]
        page = {"status": self.status, "first": first, "evaluations": points, "steps": []}
        extras = {"steps": self.steps, "spec": {"seed": 3}, "validations": self.validations}
        return page if first else {**page, **extras}


def command(monkeypatch, *arguments):
    monkeypatch.setattr(sys, "argv", ["tensorboard", *map(str, arguments)])
    return tensorboard.main()


def test_later_exports_add_each_point_once_even_after_a_partial_write(tmp_path):
    run = GrowingRun()
    run.grow(48, "correct", 1.0)
    assert not tensorboard.Exporter(run, tmp_path).export([])
    [path] = tmp_path.glob("7-a_b/*")
    path.write_bytes(path.read_bytes()[:-5])
    run.grow(16, "rejected", -1.0)
    run.grow(32, "infrastructure", 0.0)
    tensorboard.Exporter(run, tmp_path).export([])
    run.grow(4, "rejected", -0.5)
    run.status["state"] = "complete"
    for _ in range(2):
        assert tensorboard.Exporter(run, tmp_path).export([])
    curves = read(path.parent)
    assert [json.loads(text) for _, text in curves.pop("configuration")] == [{"seed": 3}]
    assert curves == {
        "train/new_metric": [(1, 1.0), (2, -1.0), (3, 0.0), (4, -0.5)],
        "evaluations/reward": [(32, 1.0), (64, 0.0), (100, -0.5)],
        "evaluations/correct_rate": [(32, 1.0), (64, 0.5), (100, 0.0)],
        "evaluations/speedup": [(32, 2.0), (64, 2.0)],
    }


def test_validation_rounds_are_written_by_step_without_missing_measurements(tmp_path):
    run = GrowingRun()
    scores = {"mean_reward": 0.5, "correct_rate": 0.75, "fast_p": 0.25, "speedup": 2.0}
    for step, evaluations, timed in [(0, 4, 0), (2, 0, 0), (4, 4, 3)]:
        counts = {"evaluations": evaluations, "timed_evaluations": timed}
        run.validations.append({"version": {"step": step}, **counts, **scores})
        tensorboard.Exporter(run, tmp_path).export([7])
    curves = read(tmp_path / "7-a_b")
    del curves["configuration"]
    assert curves == {
        "validation/reward": [(0, 0.5), (4, 0.5)],
        "validation/correct_rate": [(0, 0.75), (4, 0.75)],
        "validation/fast_p": [(0, 0.25), (4, 0.25)],
        "validation/speedup": [(4, 2.0)],
    }


def test_the_estimates_of_a_round_add_intervals_and_the_speedup_over_compile(tmp_path):
    run = GrowingRun()
    estimates = {
        "speedup": {"value": 2.0, "low": 1.5, "high": 2.5},
        "speedup_compile": {"value": 1.25, "low": 0.0, "high": None},
        "gain": None,
    }
    counts = {"evaluations": 0, "timed_evaluations": 2}
    run.validations = [{"version": {"step": 3}, **counts, "speedup": 2.0, "estimates": estimates}]
    tensorboard.Exporter(run, tmp_path).export([7])
    curves = read(tmp_path / "7-a_b")
    del curves["configuration"]
    assert curves == {
        "validation/speedup": [(3, 2.0)],
        "validation/speedup_low": [(3, 1.5)],
        "validation/speedup_high": [(3, 2.5)],
        "validation/speedup_compile": [(3, 1.25)],
    }


def test_throughput_has_curves_and_names_the_bottleneck_when_it_changes(tmp_path):
    run = GrowingRun()
    run.steps.append({"step": 1, "throughput": None})
    for step, cause in [(2, "staleness"), (3, "staleness"), (4, "trainer")]:
        measured = {"steps": step, "trainer_busy": step / 4, "servers_busy": None}
        verdict = {"bottleneck": cause, "advice": "raise it"}
        run.steps.append({"step": step, "throughput": measured | verdict})
        tensorboard.Exporter(run, tmp_path).export([7])
    curves = read(tmp_path / "7-a_b")
    del curves["configuration"]
    assert curves == {
        "throughput/trainer_busy": [(2, 0.5), (3, 0.75), (4, 1.0)],
        "throughput/bottleneck": [(2, "staleness: raise it"), (4, "trainer: raise it")],
    }


def test_refuses_the_folder_of_another_clusters_run(tmp_path):
    run = GrowingRun()
    tensorboard.Exporter(run, tmp_path).export([7])
    run.status["started_at_ms"] = 2
    with pytest.raises(FileExistsError, match="another run"):
        tensorboard.Exporter(run, tmp_path).export([7])


def test_follows_a_run_until_it_ends(tmp_path, monkeypatch):
    run = GrowingRun()

    def advance(seconds):
        run.grow(20, "correct", 1.0)
        run.status["state"] = "complete" if len(run.steps) == 2 else "running"

    monkeypatch.setattr("warpsmith.run_metrics.Client", lambda: run)
    monkeypatch.setattr(tensorboard.time, "sleep", advance)
    assert command(monkeypatch, tmp_path, "--follow", 7) == 0
    assert read(tmp_path / "7-a_b")["evaluations/reward"] == [(32, 1.0), (40, 1.0)]


def test_exports_a_real_run(ended_run, tmp_path, monkeypatch):
    monkeypatch.chdir(ended_run)
    assert command(monkeypatch, tmp_path) == 0
    with warpsmith.Client() as client:
        history = client.request("GET", "/v1/runs/1/history")
    curves = read(tmp_path / "1-few")
    reports = [report for report in history["steps"] if report["step"] > 0]
    expected = [(report["step"], pytest.approx(report["mean_reward"])) for report in reports]
    assert curves["train/mean_reward"] == expected
    assert [count for count, _ in curves["evaluations/reward"]] == [8]
    assert command(monkeypatch, tmp_path, 99) == 2


def test_names_the_missing_library(tmp_path, monkeypatch, capsys):
    monkeypatch.setitem(sys.modules, "tensorboardX", None)
    assert command(monkeypatch, tmp_path) == 2
    assert "pip install tensorboardX" in capsys.readouterr().err
