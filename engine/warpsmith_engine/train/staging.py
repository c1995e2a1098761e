"""Creates files and folders atomically and durably."""

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from warpsmith_engine.train.errors import BadRequestError


@contextmanager
def new_file(path: Path) -> Iterator[Path]:
    """Yields the path of a file that replaces `path` if the block succeeds."""
    if path.is_dir():
        raise BadRequestError(f"{path} is a folder; a checkpoint is one file")
    with _staged(path) as staging:
        yield staging


@contextmanager
def new_folder(path: Path) -> Iterator[Path]:
    """Yields an empty folder that becomes `path` if the block succeeds.

    Its files get the permissions that the umask allows. safetensors creates files that only their
    owner can read, and a model server may run under another user.
    """
    if path.exists() and (not path.is_dir() or any(path.iterdir())):
        raise BadRequestError(f"{path} exists and is not an empty folder; choose another path")
    with _staged(path) as staging:
        staging.mkdir()
        yield staging
        file_mode = staging.stat().st_mode & 0o666
        for each in staging.rglob("*"):
            if each.is_file():
                each.chmod(file_mode)


@contextmanager
def _staged(path: Path) -> Iterator[Path]:
    """Yields a temporary path, and then syncs it and renames it to `path`."""
    path = path.resolve()
    staging = path.with_name(f".{path.name}.{os.getpid()}.partial")
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        yield staging
        for each in (*staging.rglob("*"), staging):
            _sync(each)
        staging.replace(path)
        _sync(path.parent)
    except (PermissionError, NotADirectoryError, FileExistsError) as error:
        raise BadRequestError(f"cannot write {path}: {error}") from error
    finally:
        if staging.is_dir():
            shutil.rmtree(staging)
        elif staging.exists():
            staging.unlink()


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
