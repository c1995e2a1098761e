"""Streams the rows of JSON Lines and Parquet files in a seeded order.

A pass visits each row once. It reads the files' blocks in a random order, and shuffles each window
of consecutive rows. A block is a Parquet row group or a few lines, so memory holds one window and a
few bytes per block. The row at a position depends only on the files and the seed, which lets a run
resume from any step.
"""

from array import array
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any

import numpy as np

from warpsmith_engine.errors import InputError
from warpsmith_engine.json_limits import MAX_JSON_BYTES, parse_json
from warpsmith_engine.train.conversation_formats import OTHER_FORMATS, used_columns
from warpsmith_engine.train.data_splits import training_files, validation_files

WINDOW_ROWS = 1024
_BLOCK_LINES = 8
_PARQUET_BATCH_ROWS = 32


@dataclass(frozen=True)
class Row:
    place: str  # the file and the number of the line or row, for messages
    data: bytes | dict[str, Any]
    arrow_type: Any = None  # It describes the data of a Parquet row.
    problem: str = ""  # If it is set, the row could not be read and has no data.

    def parse(self) -> dict[str, Any]:
        """Returns the row's columns. Raises InputError unless it is an object."""
        if self.problem:
            raise InputError(self.problem)
        if isinstance(self.data, bytes):
            row = parse_json(self.data, "the line")
        else:
            row = _from_arrow(self.data, self.arrow_type)
        if not isinstance(row, dict):
            raise InputError("the line is not a JSON object")
        return row


class _LinesFile:
    def __init__(self, path: Path) -> None:
        self._path = path
        self._offsets, self._first_lines, self.block_rows = array("q"), array("q"), array("q")
        for offset, number, _ in self._lines(0, 1):
            if not self.block_rows or self.block_rows[-1] == _BLOCK_LINES:
                self._offsets.append(offset)
                self._first_lines.append(number)
                self.block_rows.append(0)
            self.block_rows[-1] += 1

    def read(self, block: int) -> Iterator[Row]:
        lines = self._lines(self._offsets[block], self._first_lines[block])
        for _, number, line in islice(lines, self.block_rows[block]):
            if len(line) <= MAX_JSON_BYTES:
                yield Row(f"{self._path}:{number}", line)
            else:
                problem = f"the line exceeds {MAX_JSON_BYTES >> 20} MiB"
                advice = "write one conversation per line"
                yield Row(f"{self._path}:{number}", b"", problem=f"{problem}; {advice}")

    def _lines(self, offset: int, number: int) -> Iterator[tuple[int, int, bytes]]:
        """Yields the offset, the number and the text of each line that is not blank.

        The text of an oversized line is cut off one byte after the limit.
        """
        with self._path.open("rb") as file:
            file.seek(offset)
            while line := file.readline(MAX_JSON_BYTES + 1):
                end, size = line, len(line)
                while end and not end.endswith(b"\n"):
                    end = file.readline(MAX_JSON_BYTES)
                    size += len(end)
                if line.decode("utf-8-sig", "replace").strip():
                    yield offset, number, line
                offset, number = offset + size, number + 1


class _ParquetFile:
    def __init__(self, path: Path) -> None:
        self._path = path
        with self._open() as file:
            self._columns = used_columns(file.schema_arrow.names)
            groups = range(file.num_row_groups)
            self.block_rows = array("q", (file.metadata.row_group(i).num_rows for i in groups))
        if not self._columns:
            raise InputError(f"{path}: the file has no column `messages`, and no {OTHER_FORMATS}")

    def read(self, block: int) -> Iterator[Row]:
        number = sum(self.block_rows[:block])
        with self._open() as file:
            for batch in file.iter_batches(
                _PARQUET_BATCH_ROWS, [block], self._columns, use_threads=False
            ):
                rows = batch.to_struct_array()
                for row in rows:
                    number += 1
                    place = f"{self._path}: row {number}"
                    try:
                        yield Row(place, row.as_py(), rows.type)
                    except (ValueError, OverflowError) as error:
                        yield Row(place, b"", problem=f"the row cannot be decoded ({error})")

    def _open(self) -> Any:
        try:
            import pyarrow.parquet
        except ImportError as error:
            raise InputError(
                f"{self._path}: Parquet needs pyarrow on the learner; install warpsmith[parquet]"
            ) from error
        # With a buffer, pyarrow reads a column page by page instead of a whole row group.
        return pyarrow.parquet.ParquetFile(self._path, buffer_size=1 << 20, pre_buffer=False)


def _from_arrow(value: Any, kind: Any) -> Any:
    """Removes the null members that Parquet adds to give all rows the same structure.

    It also decodes the type JSON, which `datasets` gives to values of varying structure.
    """
    if isinstance(value, dict):
        return {
            key: _from_arrow(each, kind[key].type)
            for key, each in value.items()
            if each is not None
        }
    if isinstance(value, list) and hasattr(kind, "value_type"):
        return [_from_arrow(each, kind.value_type) for each in value]
    is_json = getattr(kind, "extension_name", "") == "arrow.json"
    return parse_json(value.encode(), "a value") if is_json and value is not None else value


def _open_file(path: Path) -> _LinesFile | _ParquetFile:
    with path.open("rb") as file:
        is_parquet = file.read(4) == b"PAR1"
    return _ParquetFile(path) if is_parquet else _LinesFile(path)


def _file_paths(path: Path, validation: bool) -> list[Path]:
    if validation:
        return validation_files(path) if path.is_dir() else []
    if not path.is_dir():
        if path.exists() and not path.is_file():
            raise InputError(f"{path} is neither a regular file nor a folder")
        return [path]
    return training_files(path)


class ConversationFiles:
    """One file, or the files of a folder's split. Methods raise InputError."""

    def __init__(self, path: Path, seed: int, validation: bool = False) -> None:
        self.path, self.seed = path, seed
        self._position = 0
        self._stream: Iterator[Row] | None = None  # It yields the row at `_position` next.
        try:
            self._paths = _file_paths(path, validation)
            self._stamps = self._read_stamps()
            self._files = [_open_file(each) for each in self._paths]
        except (OSError, ValueError) as error:  # pyarrow's errors derive from these.
            raise self._unreadable(error) from error
        self.rows = sum(sum(file.block_rows) for file in self._files)
        if self.rows == 0:
            raise InputError(f"{path} has no conversation in a .jsonl or .parquet file")
        self._block_rows = np.concatenate([file.block_rows for file in self._files])
        self._file_starts = np.cumsum([0, *(len(file.block_rows) for file in self._files)])

    def read(self, first: int, count: int) -> list[Row]:
        """Returns the rows at these positions. Positions beyond `rows` belong to later passes."""
        stream, self._stream = self._stream, None
        if stream is None or first != self._position:
            stream = self._rows_from(first)
        try:
            if self._read_stamps() != self._stamps:
                raise InputError(f"{self.path} changed during the run; submit the run again")
            rows = list(islice(stream, count))
        except (OSError, ValueError) as error:
            raise self._unreadable(error) from error
        self._stream, self._position = stream, first + count
        return rows

    def _rows_from(self, position: int) -> Iterator[Row]:
        number, offset = divmod(position, self.rows)
        while True:
            window, skipped = divmod(offset, WINDOW_ROWS)
            unshuffled = self._blocks_from(number, window * WINDOW_ROWS)
            while rows := list(islice(unshuffled, WINDOW_ROWS)):
                order = np.random.default_rng([self.seed, number, window + 1]).permutation(
                    len(rows)
                )
                yield from (rows[index] for index in order[skipped:])
                window, skipped = window + 1, 0
            number, offset = number + 1, 0

    def _blocks_from(self, pass_number: int, offset: int) -> Iterator[Row]:
        """Yields the rows of the pass's blocks in their random order, from row `offset` on."""
        order = np.random.default_rng([self.seed, pass_number, 0]).permutation(
            len(self._block_rows)
        )
        ends = np.cumsum(self._block_rows[order])
        first = int(np.searchsorted(ends, offset, side="right"))
        skipped = offset - (int(ends[first - 1]) if first else 0)
        for block in order[first:]:
            file = int(np.searchsorted(self._file_starts, block, side="right")) - 1
            rows = self._files[file].read(int(block - self._file_starts[file]))
            yield from islice(rows, skipped, None)
            skipped = 0

    def _read_stamps(self) -> list[tuple[int, int]]:
        return [(stat.st_size, stat.st_mtime_ns) for stat in map(Path.stat, self._paths)]

    def _unreadable(self, error: Exception) -> InputError:
        return InputError(
            f"the learner cannot read the demonstrations in {self.path} ({error}); they must be "
            "JSON Lines or Parquet, at the same path on the learner's machine"
        )
