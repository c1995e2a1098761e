"""Creates folders atomically and durably."""

import os
import shutil
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.group import Group


@dataclass(frozen=True)
class GroupFolder:
    """A new folder of rank 0's host. `writers` lists the ranks that can write to it."""

    path: Path
    writers: list[int]


@contextmanager
def new_group_folder(path: Path, group: Group) -> Iterator[GroupFolder]:
    """Does `new_folder` on rank 0. Entering is a collective operation, but leaving is not."""
    with ExitStack() as stack:
        own = stack.enter_context(new_folder(path)) if group.rank == 0 else path
        # The name is random, so a rank that finds it shares the file system with rank 0.
        staging = group.gather(own)[0]
        writable = group.gather(os.access(staging, os.W_OK))
        yield GroupFolder(staging, [rank for rank, can in enumerate(writable) if can])


def write_durably(path: Path, content: bytes | memoryview) -> None:
    """Syncs the file, which rank 0 cannot do for another host."""
    with path.open("wb") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())


@contextmanager
def new_folder(path: Path) -> Iterator[Path]:
    """Yields an empty folder that becomes `path` if the block succeeds.

    Its files get the permissions that the umask allows. safetensors creates files that only their
    owner can read, and a model server may run under another user.
    """
    if path.exists() and (not path.is_dir() or any(path.iterdir())):
        raise BadRequestError(f"{path} exists and is not an empty folder; choose another path")
    path = path.resolve()
    # The learner removes folders with this suffix that a killed engine has left.
    staging = path.with_name(f".{path.name}.{uuid.uuid4().hex}.partial")
    try:
        staging.mkdir(parents=True)
        yield staging
        file_mode = staging.stat().st_mode & 0o666
        for each in staging.rglob("*"):
            if each.is_file() and each.stat().st_mode & file_mode != file_mode:
                each.chmod(file_mode)
            _sync(each)
        _sync(staging)
        staging.replace(path)
        _sync(path.parent)
    except (PermissionError, NotADirectoryError, FileExistsError) as error:
        raise BadRequestError(f"cannot write {path}: {error}") from error
    finally:
        shutil.rmtree(staging, ignore_errors=True)


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
