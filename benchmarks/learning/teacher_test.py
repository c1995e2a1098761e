"""The references for the learned kernels are the strongest that the timings allow."""

from teacher import fastest_schedules, fixed_schedules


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
