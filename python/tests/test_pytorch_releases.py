"""Patches of PyTorch's internals apply only to the releases on which they are tested."""

import ast
from pathlib import Path

import pytest
import torch
from declared_releases import RELEASES

import warpsmith
from warpsmith.importer.instance import without_gpu


@pytest.fixture
def untested_release(monkeypatch):
    import warpsmith.optimizer.pipeline  # noqa: F401  # PyTorch reads its version during imports.

    monkeypatch.setattr(torch, "__version__", type(torch.__version__)("2.9.0+cu130"))


def test_patches_name_exactly_the_declared_releases():
    named = set()
    for path in Path(warpsmith.__file__).parent.rglob("*.py"):
        if "pytorch_releases." in (text := path.read_text()):
            for node in ast.walk(ast.parse(text)):
                if isinstance(node, ast.Call) and ast.unparse(node).startswith("pytorch_releases."):
                    constants = [one.value for one in node.args if isinstance(one, ast.Constant)]
                    named |= {value for value in constants if value[0].isdigit()}
    assert {RELEASES[0], RELEASES[-1]} <= named <= set(RELEASES)


def test_the_back_end_refuses_an_untested_release(untested_release, tmp_path):
    function = torch.compile(
        lambda x: x.relu() * 2, backend="warpsmith", options={"store": tmp_path}
    )
    with pytest.raises(RuntimeError, match="untested on PyTorch 2.9; install PyTorch 2.11 to"):
        function(torch.randn(4))


def test_optimize_refuses_an_untested_release(untested_release, tmp_path):
    with pytest.raises(ValueError, match="untested on PyTorch 2.9; install PyTorch 2.11 to"):
        warpsmith.optimize(torch.nn.ReLU(), (torch.randn(4),), device="host", store=tmp_path)


def test_the_importer_works_unpatched_on_an_untested_release(untested_release):
    initialize = torch.cuda._lazy_init
    with without_gpu():
        assert torch.cuda._lazy_init is initialize
    assert "torch.relu" in warpsmith.task_from(lambda x: x.relu() * 2, (torch.randn(8, 64),))
