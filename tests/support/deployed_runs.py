"""Reads what Helm and Slurm must both deploy: the model list's keys and the shipped run files."""

import shlex
import tomllib
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[2]
# A deployment sets these itself, and passes every other key of a model on.
OWN_KEYS = {"base", "model", "dialect", "url", "puller", "ranks", "train_device", "server_device"}
OWN_KEYS |= {"key_env", "key_file", "admin_key_env", "admin_key_file"}
OWN_KEYS |= {"train_hosts", "train_address", "remote_shell", "discover"}
# Each has a run file's name, the index of a command in its header, and that command's GPUs.
DEPLOYMENTS = [("qwen3_8b", 0, 8), ("qwen3_8b", 1, 32), ("dr_kernel", 0, 32), ("cuda_agent", 0, 32)]


def model_keys() -> set[str]:
    """Returns all keys of a model's entry. `tools/reference` compares them with the reader's."""
    text = (ROOT / "tools/reference_pages/descriptions/model_list.toml").read_text()
    tables = [group["keys"] for group in tomllib.loads(text)["group"]]
    return {key for keys in tables if not keys.keys() & {"agent", "function"} for key in keys}


def run_file(name: str) -> dict[str, Any]:
    spec: dict[str, Any] = yaml.safe_load((ROOT / f"suites/runs/{name}.yaml").read_text())
    return spec


def header_command(name: str, program: str, index: int) -> list[str]:
    """Returns the words of one of a program's commands in a run file's header."""
    lines = (ROOT / f"suites/runs/{name}.yaml").read_text().replace("\\\n#", "").splitlines()
    return [shlex.split(line[1:]) for line in lines if line.startswith(f"#     {program} ")][index]
