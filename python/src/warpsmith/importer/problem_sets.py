"""Reads the problems of a data set, and names them like the files of a KernelBench clone.

A data set is a Parquet or JSON Lines file, a folder of them, a name on the Hugging Face hub, or
a folder with problems of flashinfer-bench, SOL-ExecBench or GPU MODE. One row is in memory at a
time, or one batch of a Parquet file. This module does not import PyTorch.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import hashlib
import json
import pathlib
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from warpsmith.importer import gpu_mode
from warpsmith.importer.definition_files import DefinitionFiles, definitions_in
from warpsmith.importer.definition_problem import problem_source
from warpsmith.importer.paths import located
from warpsmith.importer.problem import Unusable

REPEATED = "repeated"
_ROW_FILES = (".parquet", ".jsonl")
_HUB_NAME = re.compile(r"\w[\w.-]*/\w[\w.-]*")
_BATCH_ROWS = 64
_MAX_STEM = 200


@dataclass(frozen=True)
class Entry:
    """A problem's place in its data set, and its file. `why` says why it is unusable."""

    place: str
    folder: str
    stem: str
    source: str = ""
    why: Unusable | None = None


def is_data_set(text: str) -> bool:
    """Returns False for Python problems and their folders. `IsDataSet` in C++ follows this rule."""
    path = pathlib.Path(text)
    if not path.exists():
        is_file_name = path.suffix.lower() in (".py", ".yaml", ".yml", ".json", *_ROW_FILES)
        return bool(_HUB_NAME.fullmatch(text)) and not is_file_name and not path.parent.exists()
    if not path.is_dir():
        return path.suffix.lower() in (".json", *_ROW_FILES)
    if gpu_mode.problems_in(path):
        return True
    return bool(_definition_files(path)) or (
        not any(path.rglob("*.[pP][yY]")) and bool(_row_files(path))
    )


@contextlib.contextmanager
def reading(text: str) -> Iterator[None]:
    """Turns the errors of reading a data set into an ImportError or a ValueError that name it."""
    try:
        yield
    except ImportError as why:
        advice = "install warpsmith[parquet]"
        raise ImportError(f"{text} needs the Python package {why.name}: {advice}") from None
    except (OSError, ValueError) as why:
        raise ValueError(f"{text}: {why}") from None


def named_entries(text: str) -> Iterator[tuple[pathlib.Path, Entry]]:
    """Yields every row with the relative path of its file. Only a REPEATED row shares its path.

    Raises Unusable if the data set cannot be read at all, and ImportError if a package is missing.
    """
    places: dict[tuple[pathlib.Path, bytes], str] = {}
    taken: set[pathlib.Path] = set()
    clashes = collections.Counter[pathlib.Path]()
    for entry in _entries(text):
        stem = re.sub(r"[/\0]|^[._]", "-", entry.stem)[:_MAX_STEM]
        file = first = pathlib.Path(entry.folder, f"{stem}.py")
        identity = first, hashlib.sha256(entry.source.encode(errors="replace")).digest()
        if entry.source and identity in places:
            why = Unusable(REPEATED, f"it has the name and the code of {places[identity]}")
            yield file, dataclasses.replace(entry, why=why)
            continue
        places[identity] = entry.place
        while file in taken:
            clashes[first] += 1
            file = first.with_stem(f"{stem}-again{clashes[first] if clashes[first] > 1 else ''}")
        taken.add(file)
        yield file, entry


def unpack(text: str, out: pathlib.Path) -> Iterator[tuple[pathlib.Path, Entry]]:
    """Yields each file of `named_entries` once it is written. An unusable problem's is empty."""
    for name, entry in named_entries(text):
        if entry.why is None or entry.why.kind != REPEATED:
            (out / name).parent.mkdir(parents=True, exist_ok=True)
            (out / name).write_bytes(entry.source.encode(errors="replace"))
            yield out / name, entry


def _entries(text: str) -> Iterator[Entry]:
    path = pathlib.Path(text) if pathlib.Path(text).exists() else _downloaded(text)
    if path.is_dir() and (folders := gpu_mode.problems_in(path)):
        yield from map(_gpu_mode_problem, folders)
        return
    definitions = (
        _definition_files(path) if path.is_dir() else [path] * (path.suffix.lower() == ".json")
    )
    yield from map(_definition, definitions)
    if definitions:
        return
    files = _row_files(path) if path.is_dir() else [path]
    if not files:
        raise Unusable("no problem", "it has no Parquet or JSON Lines file")
    counts = collections.Counter[str]()
    for file in files:
        split = re.sub(r"-\d+-of-\d+.*|[^\w-]", "", file.stem) or "rows"
        for place, row in _rows(file):
            counts[split] += 1
            yield _problem(place, row, split, counts[split])


def _gpu_mode_problem(folder: pathlib.Path) -> Entry:
    whole = located(folder / "task.yml").parent
    names = str(folder), whole.parent.name, whole.name
    try:
        return Entry(*names, gpu_mode.problem_source(folder))
    except (ValueError, TypeError, KeyError, OSError) as error:
        why = error if isinstance(error, Unusable) else Unusable("no problem", repr(error))
        return Entry(*names, why=why)


def _definition_files(folder: pathlib.Path) -> list[pathlib.Path]:
    return sorted(definitions_in(folder, not (folder / "definitions").is_dir()))


def _definition(file: pathlib.Path) -> Entry:
    stem = located(file).parent.name if file.name == "definition.json" else file.stem
    try:
        files = DefinitionFiles(file, varies_scalars=True)
        name = str(files.record.get("name") or stem)
        return Entry(str(file), "definitions", name, problem_source(files))
    except (ValueError, TypeError, KeyError, AttributeError, OSError) as error:
        why = error if isinstance(error, Unusable) else Unusable("no definition", repr(error))
        return Entry(str(file), "definitions", stem, why=why)


def _row_files(folder: pathlib.Path) -> list[pathlib.Path]:
    """Returns only the training split, if the folder has one."""
    names = sorted(
        one.relative_to(folder) for one in folder.rglob("*") if one.suffix.lower() in _ROW_FILES
    )
    names = [name for name in names if not any(part.startswith(".") for part in name.parts)]
    training = [name for name in names if re.search(r"(?<![a-z])train(ing)?(?![a-z])", str(name))]
    return [folder / name for name in training or names]


def _downloaded(name: str) -> pathlib.Path:
    from huggingface_hub import snapshot_download

    patterns = [f"*{suffix}" for suffix in _ROW_FILES] + ["definitions/*.json"]
    try:
        return pathlib.Path(snapshot_download(name, repo_type="dataset", allow_patterns=patterns))
    except Exception as error:  # The client has many errors for a missing name or network.
        cause = next(iter(str(error).strip().splitlines()), type(error).__name__)
        text = f"it does not exist here, and the Hugging Face hub has no such data set ({cause})"
        raise Unusable("no problem", text) from None


def _rows(file: pathlib.Path) -> Iterator[tuple[str, Any]]:
    """Yields None for a line that is not JSON."""
    if file.suffix.lower() == ".parquet":
        yield from _parquet_rows(file)
        return
    with file.open("rb") as lines:
        for number, line in enumerate(lines, 1):
            if line.decode("utf-8-sig", "replace").strip():
                yield f"{file}:{number}", _decoded(line)


def _parquet_rows(file: pathlib.Path) -> Iterator[tuple[str, Any]]:
    import pyarrow as pa
    import pyarrow.parquet as pq

    try:
        batches = pq.ParquetFile(file).iter_batches(_BATCH_ROWS)
        for number, row in enumerate((row for one in batches for row in one.to_pylist()), 1):
            yield f"{file}, row {number}", row
    except (pa.ArrowException, OSError) as error:
        raise Unusable("no problem", f"{file} is not a whole Parquet file: {error}") from None


def _decoded(text: Any) -> Any:
    try:
        return json.loads(text) if isinstance(text, (str, bytes)) else text
    except (ValueError, RecursionError):
        return None


def _problem(place: str, row: Any, split: str, number: int) -> Entry:
    """Takes KernelBench's columns, CUDA-Agent-Ops-6K's, or those of a data set for verl."""
    if not isinstance(row, dict):
        return Entry(place, split, f"{number}_row", why=Unusable("no problem", "it is not JSON"))
    # pandas stores integers as floats if their column has a gap.
    level, known = (str(row.get(key)).strip().removesuffix(".0") for key in ("level", "problem_id"))
    folder = f"level{level}" if re.fullmatch(r"[1-9]\d{0,3}", level) else split
    stem = str(row.get("name") or "").strip().removesuffix(".py")
    if not re.match(r"\d+_", stem):
        stem = f"{known if known.isdigit() else number}_{stem or 'row'}"
    reward = _decoded(row.get("reward_model"))
    source = row.get("code") or (reward if isinstance(reward, dict) else row).get("ground_truth")
    if isinstance(source, str) and source:
        return Entry(place, folder, stem, source)
    text = f"it has no text in `code` or `ground_truth`; its columns are {', '.join(row)}"
    return Entry(place, folder, stem, why=Unusable("no problem", text))
