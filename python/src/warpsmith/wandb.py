"""Logs the curves of runs to Weights & Biases, with one W&B run for each run.

    python -m warpsmith.wandb [RUN ...] [--follow]

The curves are those of `python -m warpsmith.tensorboard`, and the config is the run's settings.
wandb's own variables apply, such as WANDB_ENTITY and WANDB_MODE=offline. A later call with the
same --directory adds only new points to the same W&B run.
"""

import argparse
import functools
import importlib.util
import json
import os
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from warpsmith.client import Client
from warpsmith.errors import WarpsmithError
from warpsmith.run_metrics import Point, RunCurves, export_command, has_ended

# Each section has its own x-axis, because W&B's step may only increase.
_AXES = {
    "train": "train/step",
    "throughput": "throughput/step",
    "validation": "validation/step",
    "evaluations": "evaluations/count",
}
# The host of this process is not that of the run, so W&B records nothing about it.
_SETTINGS: dict[str, Any] = {
    "console": "off",
    "disable_code": True,
    "disable_git": True,
    "x_disable_machine_info": True,
    "x_disable_meta": True,
    "x_disable_stats": True,
}


def _run_id(status: Mapping[str, Any]) -> str:
    """Run numbers repeat between clusters, so the start time identifies the run."""
    return f"warpsmith-{status['started_at_ms']}-{status['run']}"


class WandbExporter(RunCurves):
    """Logs new points of runs to a project. It must be closed."""

    def __init__(self, client: Client, project: str, directory: Path) -> None:
        super().__init__(client)
        self._project, self._directory = project, directory
        self._open_runs: dict[str, Any] = {}

    def close(self) -> None:
        while self._open_runs:
            self._open_runs.popitem()[1].finish()

    def _progress_file(self, status: Mapping[str, Any]) -> Path:
        return self._directory / "wandb" / "warpsmith" / self._project / f"{_run_id(status)}.json"

    def _progress(self, status: Mapping[str, Any]) -> dict[str, int]:
        """Returns the last logged step of each section."""
        path = self._progress_file(status)
        try:
            progress = json.loads(path.read_bytes())
        except FileNotFoundError:
            return {}
        except ValueError:
            progress = None
        if not isinstance(progress, dict) or any(type(n) is not int for n in progress.values()):
            raise WarpsmithError(f"{path} is corrupt; delete it to log the whole run again")
        return progress

    def _begin(self, history: Mapping[str, Any]) -> int:
        return self._progress(history["status"]).get("evaluations", 0)

    def _write(self, history: Mapping[str, Any], points: Sequence[Point]) -> None:
        status = history["status"]
        progress = self._progress(status)
        rows: dict[tuple[str, int], dict[str, float | str]] = {}
        for tag, step, value in points:
            section = tag.partition("/")[0]
            if step > progress.get(section, -1):
                rows.setdefault((section, step), {_AXES[section]: step})[tag] = value
        if rows:
            run = self._open_runs.get(_run_id(status)) or self._open(history)
            for (section, step), row in sorted(rows.items()):
                run.log(row)
                progress[section] = step
            path = self._progress_file(status)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.with_suffix(".tmp").write_text(json.dumps(progress), encoding="utf-8")
            path.with_suffix(".tmp").replace(path)
        if has_ended(status) and (run := self._open_runs.pop(_run_id(status), None)):
            run.finish(exit_code=int(status["state"] == "failed"))

    def _open(self, history: Mapping[str, Any]) -> Any:
        import wandb

        status = history["status"]
        self._directory.mkdir(parents=True, exist_ok=True)
        try:
            run = wandb.init(
                project=self._project,
                dir=self._directory,
                id=_run_id(status),
                name=f"{status['run']}-{status['name']}",
                config=history.get("spec"),
                resume="allow",
                reinit="create_new",
                settings=wandb.Settings(**_SETTINGS),
            )
        except wandb.Error as error:
            raise WarpsmithError(f"wandb: {error}") from error
        for section, axis in _AXES.items():
            run.define_metric(f"{section}/*", step_metric=axis)
        self._open_runs[_run_id(status)] = run
        return run


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m warpsmith.wandb",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("runs", nargs="*", type=int, metavar="RUN", help="default: all runs")
    parser.add_argument(
        "--follow",
        action="store_true",
        help="keep adding points until the named runs have ended, or until Ctrl-C",
    )
    parser.add_argument(
        "--project",
        default=os.environ.get("WANDB_PROJECT") or "warpsmith",
        help="default: WANDB_PROJECT, or warpsmith",
    )
    parser.add_argument(
        "--directory",
        type=Path,
        default=Path(os.environ.get("WANDB_DIR") or "."),
        help="the parent of the folder `wandb`; default: WANDB_DIR, or the current folder",
    )
    given = parser.parse_intermixed_args()
    if importlib.util.find_spec("wandb") is None:
        print("warpsmith.wandb: wandb is missing; run `pip install wandb`", file=sys.stderr)
        return 2
    make = functools.partial(WandbExporter, project=given.project, directory=given.directory)
    return export_command("warpsmith.wandb", make, given.runs, follow=given.follow)


if __name__ == "__main__":
    sys.exit(main())
