"""Tests that base models load, and that unusable ones are rejected with a remedy."""

import json
import shutil
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file, save_file

from warpsmith_engine.errors import InputError
from warpsmith_engine.models import load_model, load_tokenizer, pick_device

CPU = torch.device("cpu")


@pytest.fixture
def base(tiny_base: Path, tmp_path: Path) -> Path:
    """Returns a copy of the tiny model that a test may damage."""
    return shutil.copytree(tiny_base, tmp_path / "base")


def assert_both_reject(base: Path, message: str) -> None:
    with pytest.raises(InputError, match=message):
        load_tokenizer(str(base))
    with pytest.raises(InputError, match=message):
        load_model(str(base), "auto", CPU)


def test_rejects_missing_folder(tmp_path: Path) -> None:
    assert_both_reject(tmp_path / "absent", "folder .* does not exist")


def test_rejects_folder_without_configuration(tmp_path: Path) -> None:
    assert_both_reject(tmp_path, "no config.json")


def test_rejects_corrupt_configuration(base: Path) -> None:
    (base / "config.json").write_text("{")
    assert_both_reject(base, "cannot read the configuration")


@pytest.mark.parametrize(
    "config",
    [
        {"model_type": "invented"},
        {"model_type": "t5"},
        {"model_type": "bert", "architectures": ["BertForMaskedLM"]},
    ],
)
def test_rejects_unknown_and_non_causal_architectures(base: Path, config: dict[str, str]) -> None:
    (base / "config.json").write_text(json.dumps(config))
    assert_both_reject(base, f"architecture '{config['model_type']}'")


def test_rejects_incomplete_corrupt_and_missing_weights(base: Path) -> None:
    path = base / "model.safetensors"
    save_file({name: t for name, t in load_file(path).items() if "lm_head" not in name}, path)
    with pytest.raises(InputError, match="lack 1 tensors, such as lm_head.weight"):
        load_model(str(base), "auto", CPU)
    path.write_bytes(b"truncated")
    with pytest.raises(InputError, match="cannot load the weights"):
        load_model(str(base), "auto", CPU)
    path.unlink()
    with pytest.raises(InputError, match="cannot load the weights"):
        load_model(str(base), "auto", CPU)


def test_rejects_missing_chat_template_and_tokenizer(base: Path) -> None:
    (base / "chat_template.jinja").unlink()
    with pytest.raises(InputError, match="no chat template"):
        load_tokenizer(str(base))
    for path in base.glob("tokenizer*"):
        path.unlink()
    with pytest.raises(InputError, match="has no (usable )?tokenizer"):
        load_tokenizer(str(base))


def test_rejects_unknown_dtype_and_device(tiny_base: Path) -> None:
    with pytest.raises(InputError, match="unknown dtype 'int4'"):
        load_model(str(tiny_base), "int4", CPU)
    with pytest.raises(InputError, match="unknown device 'tpu'"):
        pick_device("tpu")
    with pytest.raises(InputError, match="'cuda:99' is not available"):
        pick_device("cuda:99")


@pytest.mark.parametrize(("name", "dtype"), [("auto", torch.float32), ("bfloat16", torch.bfloat16)])
def test_loads_model_in_requested_dtype(tiny_base: Path, name: str, dtype: torch.dtype) -> None:
    model = load_model(str(tiny_base), name, pick_device("cpu"))
    assert model.dtype == dtype
    assert not model.training


def test_tokenizer_round_trips_any_text(tiny_base: Path) -> None:
    tokenizer = load_tokenizer(str(tiny_base))
    assert tokenizer.decode(tokenizer.encode("y[i] = π;\n")) == "y[i] = π;\n"
