"""The references for the learned kernels are the strongest that the timings allow."""

from experiment import SUITES, TaskSets
from teacher import RETIMED, fastest_schedules, fixed_schedules, screen_beside_samples

from warpsmith_engine.distill.drafts import TaskDrafts
from warpsmith_engine.distill.tasks import load_tasks, write_suite


def test_the_fixed_schedule_is_the_best_of_each_kind_over_the_complete_timings():
    def timings(task, kind, **speedups):
        return {"task": task, "kind": kind, "speedups": speedups}

    found = [
        timings("row", "reduction", vector=4, tile=1),
        timings("column", "reduction", vector=1, tile=2),
        timings("masked", "reduction", vector=0, tile=9),
        timings("map", "elementwise", short=1, long=2),
    ]
    assert list(fixed_schedules(found).values()) == ["vector", "vector", "vector", "long"]
    assert list(fastest_schedules(found).values()) == ["vector", "tile", "tile", "long"]


class ScreeningCluster:
    """Gives each kernel its length as its speed-up, and records the jobs."""

    def __init__(self):
        self.jobs = []

    def screen(self, suite, task, sources, _baselines):
        self.jobs.append(sorted(sources))
        return [{"task": f"{suite.stem}/{task}", "speedup": len(one)} for one in sources]


def test_correct_samples_are_timed_again_in_the_job_of_their_tasks_schedule(tmp_path):
    suite = tmp_path / "held_out.yaml"
    [task] = [one for one in load_tasks([SUITES / "tiny/train.yaml"]) if one["id"] == "relu"]
    write_suite(suite, [task])
    schedule, draft = next(iter(TaskDrafts(task, "host").by_schedule.items()))
    kernels = [(draft.source, 9.0), ("own", 9.0), ("own", 8.0), ("wrong", 0)]
    samples = [
        {"task": "held_out/relu", "group": 1, "episode": at, "kernel": kernel, "speedup": speedup}
        for at, (kernel, speedup) in enumerate(kernels)
    ]
    cluster, tasks = ScreeningCluster(), TaskSets(suite, {"held_out": suite}, 4)
    choices = {"fixed": {"relu": schedule.name}}
    rows = screen_beside_samples(cluster, tasks, choices, {"held_out": samples})
    assert cluster.jobs == [sorted([draft.source, "own"])]
    assert {row: [one["speedup"] for one in own["held_out"]] for row, own in rows.items()} == {
        RETIMED: [len(draft.source), 3, 3, 0],
        "fixed": [len(draft.source)],
    }
