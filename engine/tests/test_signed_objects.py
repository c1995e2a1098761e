"""Ranks load only the objects that carry their launch's signature."""

import os
import pickle
from pathlib import Path

import pytest
import torch
from torch.distributed import distributed_c10d

from warpsmith_engine.train.signed_objects import require_signatures


class MakesFolder:
    def __init__(self, path: Path) -> None:
        self.path = path

    def __reduce__(self) -> tuple[object, tuple[Path]]:
        return os.mkdir, (self.path,)


def sent(value: object) -> tuple[torch.Tensor, torch.Tensor]:
    return distributed_c10d._object_to_tensor(value, torch.device("cpu"), None)


def received(message: tuple[torch.Tensor, torch.Tensor]) -> object:
    return distributed_c10d._tensor_to_object(*message, None)


def test_an_object_without_the_signature_is_not_loaded(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(distributed_c10d, "_pickler", pickle.Pickler)
    monkeypatch.setattr(distributed_c10d, "_unpickler", pickle.Unpickler)
    foreign = [sent(MakesFolder(tmp_path / "made"))]
    require_signatures(b"another launch")
    foreign.append(sent(MakesFolder(tmp_path / "made")))
    require_signatures(b"this launch")
    for message in foreign:
        with pytest.raises(pickle.UnpicklingError, match="not one of the ranks"):
            received(message)
    assert not (tmp_path / "made").exists()
    assert received(sent({"loss": 0.5})) == {"loss": 0.5}
