"""Conversations go to the learner, and exports come from it, through the gateway."""

import json
import subprocess

import pytest
import yaml
from conftest import PROGRAM
from peft import AutoPeftModelForCausalLM
from test_papers import conversations


@pytest.fixture
def laptop(cluster, tmp_path):
    """Returns a function that calls the command in a folder of its own."""
    url = (cluster.state / "gateway/address").read_text().strip()

    def call(*words, status=0):
        command = [PROGRAM, *map(str, words), f"--coordinator={url}"]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr

    return call


def test_uploaded_conversations_train_a_model_that_is_downloaded(cluster, laptop, tmp_path):
    (tmp_path / "chats.jsonl").write_text("\n".join(map(json.dumps, conversations(4))))
    spec = yaml.safe_load((cluster.folder / cluster.run_file(4)).read_text())
    spec["algorithm"]["objective"] = "supervised"
    spec |= {"suites": [str(cluster.folder / "two.yaml")], "demonstrations": "chats.jsonl"}
    (tmp_path / "run.yaml").write_text(yaml.safe_dump(spec))
    run = int(laptop("run", "--detach", "run.yaml").partition("run ")[2].split()[0])
    (tmp_path / "chats.jsonl").unlink()
    assert cluster.finish(run)["status"]["conversations_trained"] == 4

    laptop("export", run, "-o", "downloaded")
    adapter = AutoPeftModelForCausalLM.from_pretrained(tmp_path / "downloaded")
    assert any(weight.any() for name, weight in adapter.named_parameters() if "lora_B" in name)
    assert "999" in laptop("export", 999, "-o", "absent", status=2)
    assert not (tmp_path / "absent").exists()
