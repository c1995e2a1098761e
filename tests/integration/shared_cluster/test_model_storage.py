"""A language model's checkpoints and exports on a real S3 server."""

import json
import shutil
import subprocess
import tarfile

from exactly_once import check_consumed_once
from lab import BIN, STARTER, run_file
from write_model_directory import FILES, MAX_TOKENS

from cluster_up import cluster_up
from processes import await_


def test_full_a_sharded_language_model_resumes_and_is_exported(server, tmp_path):
    with tarfile.open(STARTER.parents[1] / "tests/compatibility/0.3/model-directory.tar.xz") as tar:
        tar.extractall(tmp_path, [each for each in tar if each.name.startswith("base")])
    policy = {"kind": "trained_llm", "model": "golden", "tuning": "full"}
    policy |= {"max_tokens": MAX_TOKENS, "context_tokens": 1024}
    algorithm = {"turns": 1, "group": 4, "batch_episodes": 4, "objective": "ppo"}
    run = json.loads(run_file(64, suite="relu.yaml")) | {"policy": policy, "algorithm": algorithm}
    files = FILES | {"run.yaml": json.dumps(run)}
    files["models.toml"] += "ranks = 2\n"
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)

    def up():
        variables = {"WARPSMITH_OBJECT_STORE": "s3://kernels/model"}
        flags = ["--device=simulated", "--models=models.toml"]
        return cluster_up(BIN / "warpsmith", tmp_path, *flags, variables=variables)

    def call(*words):
        return subprocess.check_output([BIN / "warpsmith", *words], cwd=tmp_path, text=True)

    def status():
        return json.loads(call("status", "1", "--json"))

    with up() as cluster:
        call("run", "run.yaml", "--detach")
        await_("two steps", lambda: status()["version"]["step"] >= 2, 600)
        call("pause", "1")
    shutil.rmtree(cluster.directory / "learner")
    with up():
        call("resume", "1")
        await_("the run's end", lambda: status()["ended_at_ms"], 600)
        assert status()["state"] == "complete"
        for name in (".incomplete-export", "left-over"):  # An earlier export was interrupted.
            server.files.open_output_stream(f"kernels/exported/{name}").close()
        call("export", "1", "-o", "s3://kernels/exported")
    check_consumed_once(cluster.directory, 1, restored=True)
    exported = {file.name for file in server.download("exported", tmp_path / "exported")}
    assert {"config.json", "model.safetensors"} <= exported
    assert not exported & {".incomplete-export", "left-over"}
