"""The files that write and resume the golden agent run and the golden workspace."""

import hashlib
import json
import shlex
from pathlib import Path

import score_folders

KERNEL = score_folders.KERNEL.replace("= x[i]", "= 2 * x[i]")
SUITE = """\
suite: s
tasks:
  - id: double
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 2
    cases: {train: [{n: 512}]}
"""
EPISODES = 2
RUN = f"""\
run: agent
suites: [suite.yaml]
policy: {{kind: llm, agent: scripted}}
algorithm: {{group: {EPISODES}, turns: 1}}
budget: {{evaluations: {EPISODES}}}
"""
BROKEN = KERNEL + "#error\n"


def write_model_list(folder: Path, kernel: str, then: str) -> None:
    """Lists an agent that measures one kernel, and then runs a command."""
    script = f"printf %s {shlex.quote(kernel)} > kernel.cu; ./measure; {then}"
    command = json.dumps(["bash", "-c", script])
    (folder / "models.toml").write_text(f'[scripted]\napi = "none"\ncommand = {command}\n')


def record_of(workspace: Path, state: Path) -> Path:
    """Returns the folder of a workspace's record, where XDG_STATE_HOME is `state`."""
    digest = hashlib.sha256(bytes(workspace.resolve())).hexdigest()
    return state / "warpsmith/workspaces" / digest[:16]
