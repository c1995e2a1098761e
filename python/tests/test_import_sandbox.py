"""Commands execute a problem's or a reference's Python only in the sandbox."""

import json
import pathlib

import pytest
from test_problem_sets import RELU, command

SUITE = """suite: mine
tasks:
  - id: relu
    inputs: {{x: {{dtype: float32, shape: [n], init: normal}}}}
    outputs: {{y: {{dtype: float32, shape: [n], rtol: 1e-4}}}}
    reference: |
      {}
      def reference(x):
          return F.relu(x)
    cases: {{train: [{{n: 64}}]}}
"""


@pytest.fixture
def marker(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> pathlib.Path:
    """Writes inputs whose code creates the returned file."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    line = f"import os; open({str(tmp_path / 'marker')!r}, 'w').close()"
    (tmp_path / "problem.py").write_text(f"{line}\n{RELU}")
    (tmp_path / "rows.jsonl").write_text(json.dumps({"code": f"{line}\n{RELU}"}))
    (tmp_path / "suite.yaml").write_text(SUITE.format(line))
    (tmp_path / "kernel.cu").write_text("__global__ void kernel() {}\n")
    return tmp_path / "marker"


@pytest.mark.parametrize(
    "words", ["import kernelbench rows.jsonl", "eval problem.py kernel.cu", "lint suite.yaml"]
)
def test_the_code_cannot_write_a_file(marker: pathlib.Path, words: str) -> None:
    done = command(marker.parent, *words.split(), status=2)
    assert "PermissionError" in done.stdout + done.stderr
    assert not marker.exists()


def test_the_code_can_start_a_thread_but_no_process(marker: pathlib.Path) -> None:
    thread = "import os, threading; threading.Thread().start()"
    for line, status in ((thread, 0), (f"{thread}; os.fork()", 2)):
        (marker.parent / "suite.yaml").write_text(SUITE.format(line))
        command(
            marker.parent, "import", "suite", "suite.yaml", f"--out={status}.yaml", status=status
        )


def test_trusted_code_runs_with_the_users_rights(
    marker: pathlib.Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("WARPSMITH_TRUST_TASKS", "1")
    command(marker.parent, "import", "suite", "suite.yaml", "--out=lowered.yaml")
    assert marker.exists()
