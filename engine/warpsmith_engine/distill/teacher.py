"""Writes a compact kernel for each task with the fusion generator, and has it judged."""

import contextlib
import hashlib
import json
import os
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from warpsmith_engine.distill.alignment import pattern_of, probe_task, steps_of
from warpsmith_engine.distill.compact import compact
from warpsmith_engine.distill.expressions import UnsupportedError
from warpsmith_engine.distill.tasks import Task, write_suite
from warpsmith_engine.errors import InputError

# These decisions give the shortest kernels: each thread computes whole results one at a time,
# products are library steps, and no rewrite changes the order of the reference's operators.
_SCALAR_SCHEDULE = {
    "elements": ["vector=1", "indexing=flat"],
    "columns": ["vector=1", "indexing=flat", "online_softmax=no"],
    "reduction": ["threads=per_column"],
    "reduce": ["parts=1"],
    "reused": ["stored=no"],
    "transpose": ["tiled=no"],
    "matmul": ["method=library"],
    "convolution": ["method=library"],
    "fold_constants": ["apply=no"],
    "fold_into_weights": ["apply=no"],
    "sum_through_matmul": ["apply=no"],
    "sum_through_convolution": ["apply=no"],
}
_SCOPES_PER_KIND = 6
_TASKS_PER_GENERATION = 1000
_TASKS_PER_BATCH = 40  # `warpsmith batch` polls one job per task, so a large batch wastes CPU time.
_JUDGING_ATTEMPTS = 3


class CommandError(Exception):
    """A `warpsmith` command failed and has printed the reason."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


@dataclass(frozen=True)
class Verdict:
    outcome: str
    """This is the evaluator's outcome, `refused` by the generator, or `no_compact_form`."""
    source: str = ""


@dataclass(frozen=True)
class Teacher:
    program: str
    device: str
    coordinator: str

    def write(self, tasks: Sequence[Task], scratch: Path) -> dict[str, Verdict]:
        """Returns each task's compact kernel with an empty outcome, or why it has none."""
        operators = {step.operator for task in tasks for step in steps_of(task).values()}
        probes = {f"probe{i}": one for i, one in enumerate(sorted(filter(None, operators)))}
        everything = [*tasks, *(probe_task(name, one) for name, one in probes.items())]
        sources = self._generate(everything, scratch)
        patterns = {
            operator: pattern
            for name, operator in probes.items()
            if name in sources and (pattern := pattern_of(sources[name]))
        }
        drafts = {}
        for task in tasks:
            name = task["id"]
            drafts[name] = Verdict("no_compact_form" if name in sources else "refused")
            if name in sources:
                with contextlib.suppress(UnsupportedError):
                    drafts[name] = Verdict("", compact(sources[name], task, patterns))
        return drafts

    def verdicts(self, tasks: Sequence[Task], log: Path) -> dict[str, Verdict]:
        """Returns a verdict for each task. A kernel that is in `log` is not judged again."""
        known, verdicts = _read_log(log), {}
        for first in range(0, len(tasks), _TASKS_PER_GENERATION):
            print(f"writing and judging kernels: {first} of {len(tasks)} done", flush=True)
            some = tasks[first : first + _TASKS_PER_GENERATION]
            with tempfile.TemporaryDirectory(prefix="warpsmith-distill-") as scratch:
                drafts = self.write(some, Path(scratch))
                keys = {task["id"]: self._key(task, drafts[task["id"]]) for task in some}
                missing = [task for task in some if keys[task["id"]] not in known]
                for name, verdict in self._judge_all(missing, drafts, Path(scratch)):
                    known[keys[name]] = verdict
                    row = {"key": keys[name], "task": name, **asdict(verdict)}
                    with log.open("a", encoding="utf-8") as file:
                        file.write(json.dumps(row) + "\n")
            masked = Verdict("infrastructure")
            verdicts.update({name: known.get(key, masked) for name, key in keys.items()})
        return verdicts

    def _key(self, task: Task, draft: Verdict) -> str:
        return hashlib.sha256(json.dumps([self.device, task, asdict(draft)]).encode()).hexdigest()

    def _generate(self, tasks: Sequence[Task], scratch: Path) -> dict[str, str]:
        suite, folder = scratch / "generate.yaml", scratch / "kernels"
        write_suite(suite, tasks)
        folder.mkdir()
        command = [self.program, "generate", str(suite), f"--device={self.device}"]
        command += [f"--out={folder}", "--choice=math.fast=no"] + [
            f"--choice={scope}{ordinal}.{choice}"
            for scope, choices in _SCALAR_SCHEDULE.items()
            for ordinal in range(_SCOPES_PER_KIND)
            for choice in choices
        ]
        done = subprocess.run(command, stderr=subprocess.PIPE, text=True, check=False)
        sources = {path.stem: path.read_text(encoding="utf-8") for path in folder.glob("*.cu")}
        # Status 2 also reports a refused task or an unused choice. The other files are complete.
        if done.returncode not in (0, 2) or not sources:
            raise CommandError(done.returncode, f"the generator failed: {done.stderr.strip()}")
        return sources

    def _judge_all(
        self, tasks: Sequence[Task], drafts: Mapping[str, Verdict], scratch: Path
    ) -> Iterator[tuple[str, Verdict]]:
        """Yields the tasks' ids with their verdicts. It retries evaluations that were masked."""
        left = {}
        for task in tasks:
            if (draft := drafts[task["id"]]).outcome:
                yield task["id"], draft
            else:
                left[task["id"]] = task
        for _ in range(_JUDGING_ATTEMPTS):
            pending = list(left.values())
            for first in range(0, len(pending), _TASKS_PER_BATCH):
                batch = pending[first : first + _TASKS_PER_BATCH]
                for name, outcome in self._judge(batch, drafts, scratch).items():
                    if outcome != "infrastructure":
                        del left[name]
                        yield name, Verdict(outcome, drafts[name].source)

    def _judge(
        self, tasks: Sequence[Task], drafts: Mapping[str, Verdict], scratch: Path
    ) -> dict[str, str]:
        suite, names = scratch / "teacher.yaml", [task["id"] for task in tasks]
        write_suite(suite, tasks)
        command = [self.program, "batch", "-", f"--suite={suite}", "--depth=verify"]
        command += [f"--device={self.device}"]
        command += [f"--coordinator={self.coordinator}"] if self.coordinator else []
        lines = (json.dumps({"task": name, "candidate": drafts[name].source}) for name in names)
        done = subprocess.run(
            command, input="\n".join(lines), stdout=subprocess.PIPE, text=True, check=False
        )
        results = [one for one in map(json.loads, done.stdout.splitlines()) if "outcome" in one]
        if not results:
            raise CommandError(done.returncode or 4, "no kernel was judged")
        return {names[result["index"]]: next(iter(result["outcome"])) for result in results}


def _read_log(log: Path) -> dict[str, Verdict]:
    """Returns the verdicts by key, and removes a last line that an interruption has cut off."""
    data = log.read_bytes() if log.exists() else b""
    whole = data[: data.rfind(b"\n") + 1]
    if whole != data:
        os.truncate(log, len(whole))
    try:
        rows = map(json.loads, whole.splitlines())
        return {row["key"]: Verdict(row["outcome"], row["source"]) for row in rows}
    except (ValueError, KeyError, TypeError) as error:
        raise InputError(f"{log} is corrupt; delete it to judge the kernels again") from error
