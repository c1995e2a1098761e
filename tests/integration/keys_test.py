#!/usr/bin/env python3
"""A cluster that other machines can reach, on the simulated device: whoever has a key of it works, learns and
asks; whoever has none, or one of another role, is nobody.

    keys_test.py WARPSMITH SUITE
"""
import os
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from cluster_up import cluster_up  # noqa: E402
from processes import await_  # noqa: E402

WARPSMITH, SUITE = sys.argv[1], sys.argv[2]
DEADLINE = 120  # seconds; only a guard against hanging


def warpsmith(folder, *arguments, key=None, expect=0):
    environment = {name: value for name, value in os.environ.items() if name != "WARPSMITH_KEYS"}
    if key:
        environment["WARPSMITH_KEYS"] = f"keys/{key}.key"
    done = subprocess.run([WARPSMITH, *arguments], cwd=folder, capture_output=True, text=True,
                          timeout=DEADLINE, env=environment)
    assert done.returncode == expect, (arguments, done.returncode, done.stdout, done.stderr)
    return done.stdout + done.stderr


def test(folder):
    assert "requires encryption" in warpsmith(folder, "up", "--listen", "tcp://0.0.0.0:*", "--device",
                                        "simulated", "--directory", "open", expect=2)
    warpsmith(folder, "keys", "create", "keys")
    assert "has keys already" in warpsmith(folder, "keys", "create", "keys", expect=2)
    warpsmith(folder, "keys", "add", "keys", "alice", "--role", "client")
    (folder / "keys/peers.toml").rename(folder / "peers.toml")
    assert "has keys already" in warpsmith(folder, "keys", "create", "keys", expect=2)
    assert "copy it" in warpsmith(folder, "keys", "add", "keys", "bob", expect=2)
    (folder / "peers.toml").rename(folder / "keys/peers.toml")
    with cluster_up(WARPSMITH, folder, "--listen", "tcp://0.0.0.0:*", "--keys", "keys", "--device=simulated",
                    directory="house", log=folder / "up.log"):
        port = (folder / "house/address").read_text().strip().rsplit(":", 1)[1]
        at = ["--coordinator", f"tcp://127.0.0.1:{port}"]
        await_("a worker", lambda: "(simulated)" in warpsmith(folder, "status", *at, key="alice"))
        assert "WARPSMITH_KEYS" in warpsmith(folder, "status", *at, expect=4)
        assert "key of a worker" in warpsmith(folder, "status", *at, key="worker", expect=2)

        (folder / "run.yaml").write_text(
            f"run: keyed\nsuites: ['{SUITE}']\npolicy: {{kind: grammar}}\n"
            "algorithm: {turns: 2, group: 4, batch_episodes: 16}\nbudget: {evaluations: 200}\n"
            "device: simulated\n")
        out = warpsmith(folder, "run", "run.yaml", *at, key="alice")
        assert "policy version 1." in out, out  # weights were pulled, too
        started = next(line for line in (folder / "house/logs/learner.log").read_text().splitlines()
                       if "weights" in line)
        assert "127.0.0.1" not in started.split("weights")[1], "other machines pull them as well"

        (folder / "keys/former.key").write_bytes((folder / "keys/alice.key").read_bytes())
        warpsmith(folder, "keys", "remove", "keys", "alice")
        assert "WARPSMITH_KEYS" in warpsmith(folder, "status", *at, key="former", expect=4)
        assert "there is no key named alice" in warpsmith(folder, "keys", "rotate", "keys", "alice", expect=2)


with tempfile.TemporaryDirectory() as name:
    test(pathlib.Path(name))
    print("ok")
