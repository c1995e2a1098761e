#!/usr/bin/env python3
"""Whatever the gateway's own description allows, and what it does not, has an answer of the kind that it promises.

    gateway_fuzz_test.py WARPSMITH
"""
import pathlib
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / "support"), str(ROOT / "python" / "src")]
import warpsmith  # noqa: E402
from cluster import Cluster  # noqa: E402
from processes import await_  # noqa: E402

# The same requests each time, as many as take some seconds.
FUZZ = ["--seed", "1", "--max-examples", "20", "--phases", "examples,coverage,fuzzing", "--generation-database", "none",
        "--checks", "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance",
        "--request-timeout", "120", "--no-shrink", "--no-color"]

# Things that are there, so that answers have something in them.
NAMES = """
[parameters]
"path.run" = 1
"path.group" = 0
"path.episode" = 0
"path.number" = 1
"path.suite" = "starter"
"path.task" = "softmax_rows"
"""


def main():
    binaries = pathlib.Path(sys.argv[1]).resolve().parent
    with tempfile.TemporaryDirectory() as folder, \
            Cluster(pathlib.Path(folder), {"coordinator": "", "worker": ""}) as cluster:
        cluster.start(binaries, "coordinator")
        cluster.start(binaries, "worker")
        address = cluster.start_gateway(binaries)
        client = warpsmith.Client(address)
        run = client.submit_run(ROOT / "suites" / "runs" / "random.yaml")
        await_("a run with its best kernels", lambda: client.run(run)["state"] == "complete")
        (cluster.house / "schemathesis.toml").write_text(NAMES)
        subprocess.run([sys.executable, "-m", "schemathesis.cli", "run", f"{address}/openapi.json", *FUZZ], cwd=folder,
                       check=True)
        assert cluster.processes["gateway"].poll() is None, "the gateway has ended"


if __name__ == "__main__":
    main()
