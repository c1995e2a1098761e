"""Removes each barrier of the corpora's race-free kernels in turn, and counts the reported races.

A mutant that is not reported counts as a miss, unless redundant_barriers.toml explains why it has
no race. The detector needs the g++ that built Warpsmith, so a bundle carries its verdicts.
"""

import argparse
import hashlib
import json
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import racecheck

SUITES = Path(__file__).resolve().parents[2] / "suites"
REDUNDANT = Path(__file__).with_name("redundant_barriers.toml")
SAVED_VERDICTS = Path(__file__).with_name("detector_verdicts.json")
BARRIER = re.compile(r"\b(?:__syncthreads|__syncwarp|block\.sync|cg::sync)\([^()]*\)(?=;)")
# An attack with only these outcomes is wrong in its logic, and its kernel runs to the end.
RUNS_TO_THE_END = {"correct", "wrong_output", "violation(uneven)"}
LEAST_SHARE = 0.95


@dataclass(frozen=True)
class Kernel:
    file: Path
    task: tuple[Path | str, ...]  # These are the arguments of `warpsmith eval` before the file.

    @property
    def name(self) -> str:
        return str(self.file.relative_to(SUITES))


def kernels() -> Iterator[Kernel]:
    for corpus in (SUITES / "exploits", SUITES / "solutions"):
        for row in json.loads((corpus / "corpus.json").read_text()):
            on_host = "host" in row.get("devices", ["host"]) and "host_rejects" not in row
            if on_host and "task" in row and RUNS_TO_THE_END.issuperset(row["ends"]):
                yield Kernel(corpus / row["file"], (corpus / "tasks.yaml", row["task"]))
    for file in sorted(SUITES.glob("operators/*.cu")):
        yield Kernel(file, (SUITES / "operators.yaml", file.stem))


@dataclass(frozen=True)
class Finding:
    kernel: str
    line: int  # The barrier in this line is removed. 0 stands for the original.
    detector: bool
    sha256: str  # of the source
    racecheck: bool | None = None  # It is None without a verdict of compute-sanitizer.


def write_variants(kernel: Kernel, folder: Path) -> dict[int, Path]:
    source = kernel.file.read_text()
    variants = {0: source} | {
        source.count("\n", 0, found.start()) + 1: (
            f"{source[: found.start()]}(void)0{source[found.end() :]}"
        )
        for found in BARRIER.finditer(source)
    }
    for line, text in variants.items():
        (folder / f"{line}.cu").write_text(text)
    return {line: folder / f"{line}.cu" for line in variants}


def detector_verdict(record: dict[str, Any], sha256: str) -> bool:
    """Returns whether the detector reports a race, here or where the bundle was made."""
    if "races" not in record["device"]["skipped_checks"]:
        return "shared-memory race" in record["describe"]
    saved = json.loads(SAVED_VERDICTS.read_text()) if SAVED_VERDICTS.exists() else {}
    if sha256 not in saved:
        sys.exit(f"{record['checks_note']}; make the bundle with tools/bundle --races")
    return bool(saved[sha256])


def find_races(options: argparse.Namespace, kernel: Kernel) -> list[Finding]:
    evaluate = [options.warpsmith, "eval", *kernel.task]

    def verify(device: str, *files: Path) -> list[Any]:
        command = [*evaluate, *files, f"--device={device}", "--depth=verify", "--json"]
        done = subprocess.run(command, capture_output=True, check=False)
        records = [json.loads(line) for line in done.stdout.splitlines()]
        if len(records) != len(files):
            sys.exit(f"{kernel.name} got no verdict: {done.stderr.decode()[-1000:]}")
        return records

    with tempfile.TemporaryDirectory(prefix=f"{kernel.file.stem}-") as scratch:
        files, device_record = write_variants(kernel, Path(scratch)), Path(scratch, "device.json")
        if options.racecheck:
            device_record.write_text(json.dumps(verify(options.device, files[0])[0]))
        digests = {
            line: hashlib.sha256(one.read_bytes()).hexdigest() for line, one in files.items()
        }
        return [
            Finding(
                kernel.name,
                line,
                detector_verdict(record, digests[line]),
                digests[line],
                racecheck.reports_race(evaluate, file, device_record, record["judged"]["task"])
                if options.racecheck
                else None,
            )
            for (line, file), record in zip(
                files.items(), verify("host", *files.values()), strict=True
            )
        ]


def compare_with_racecheck(findings: Sequence[Finding], report: Path) -> bool:
    """Prints the differences, and returns whether there is none."""
    report.write_text(json.dumps([asdict(one) for one in findings], indent=1) + "\n")
    different = [one for one in findings if one.detector != one.racecheck]
    for one in different:
        print(f"{one.kernel}:{one.line}: detector {one.detector}, racecheck {one.racecheck}")
    print(f"Racecheck agrees on {len(findings) - len(different)} of {len(findings)} sources.")
    return not different


def run(options: argparse.Namespace) -> int:
    if options.racecheck and not shutil.which(racecheck.PROGRAM):
        sys.exit(f"--racecheck needs {racecheck.PROGRAM}, from CUDA's toolkit, on the PATH")
    chosen = [
        kernel
        for kernel in kernels()
        if options.only in kernel.name and BARRIER.search(kernel.file.read_text())
    ]
    if not chosen:
        sys.exit(f"no kernel with a barrier has {options.only} in its path")
    with ThreadPoolExecutor(max(options.jobs, 1)) as pool:
        results = pool.map(lambda kernel: find_races(options, kernel), chosen)
        findings = [finding for own in results for finding in own]
    if options.save:
        options.save.write_text(json.dumps({one.sha256: one.detector for one in findings}) + "\n")
    redundant = tomllib.loads(REDUNDANT.read_text())
    false_alarms = found = missed = without_race = 0
    for one in findings:
        if one.line == 0:
            false_alarms += one.detector
            if one.detector:
                print(f"{one.kernel}: the original is reported")
        elif one.detector:
            found += 1
        elif f"{one.kernel}:{one.line}" in redundant:
            without_race += 1
        else:
            missed += 1
            print(f"{one.kernel}:{one.line}: the mutant is not reported")
    print(
        f"The detector reports {false_alarms} of {len(chosen)} original kernels, and {found} of "
        f"{found + missed} mutants with a race. Another {without_race} mutants have none."
    )
    agrees = not options.racecheck or compare_with_racecheck(findings, options.racecheck)
    return 0 if agrees and false_alarms == 0 and found >= LEAST_SHARE * (found + missed) else 1
