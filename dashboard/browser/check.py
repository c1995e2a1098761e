#!/usr/bin/env python3
"""The web page in a real Chromium, before an empty, a busy and a broken cluster of real programs.

    check.py BINARIES SCREENSHOTS

Each page at the size of a phone, a laptop and a wall, light and dark: no violation that axe knows, nothing in the
browser's console. Exit status 77: there is no chromium.
"""
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / "support")]
from cluster import Cluster  # noqa: E402
from processes import await_  # noqa: E402
from shared_cluster import check_shared_cluster  # noqa: E402

TOKENS = "".join(f"{role} {role[0]} {role * 6}\n" for role in ("reader", "operator"))
UNSEEN = "suite: unseen\ntasks:\n" + "".join(f"""\
  - id: {name}
    inputs: {{x: {{dtype: float32, shape: [n], init: normal}}}}
    outputs: {{y: {{dtype: float32, shape: [n], rtol: 1e-4}}}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.{name}(x * x - x)
    cases: {{train: [{{n: 65536}}], edge: [{{n: 1001}}]}}
""" for name in ("relu", "tanh", "sigmoid"))


class House(Cluster):
    def __init__(self, house, binaries):
        # Without the delay, the endless run would take the processors from the browser.
        super().__init__(house, {"coordinator": "heartbeat_ms = 500\ntorpid_ms = 2000\ndead_ms = 600000\n",
                                 "worker": "simulated_delay_ms = 100\n", "learner": ""})
        self.binaries = binaries
        self.start(binaries, "coordinator")

    def gateway(self, name, *flags):
        file = self.house / name / "address"
        self.run(name, [str(self.binaries / "warpsmith-gateway"), "--coordinator", self.address, "--listen", "127.0.0.1:0",
                        "--directory", str(file.parent), *flags])
        return await_("the gateway", lambda: file.exists() and file.read_text().strip())

    def submit(self, name, evaluations, device="auto", validated=False):
        text = (ROOT / "suites" / "runs" / f"{name}.yaml").read_text()
        if validated:
            (self.house / "unseen.yaml").write_text(UNSEEN)
            text += "validation: {suites: [unseen.yaml], every_steps: 4, samples: 2, baselines: [compile]}\n"
        file = self.house / f"{name}-{device}.yaml"
        file.write_text(text.replace("suites/", f"{ROOT}/suites/").replace("evaluations: 320", f"evaluations: {evaluations}")
                        .replace("device: auto", f"device: {device}"))
        done = self.command(self.binaries, "run", "--detach", str(file))
        assert done.returncode == 0, done.stderr


def look(address, state, folder, *words):
    subprocess.run(["node", str(ROOT / "dashboard" / "browser" / "look.mjs"), address, state, str(folder), *words], check=True)


def main():
    if not (shutil.which("chromium") or os.environ.get("CHROMIUM")):
        print("no chromium: install Debian's package chromium, or name yours in CHROMIUM")
        sys.exit(77)
    binaries, pictures = pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(sys.argv[2])
    pictures.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder, House(pathlib.Path(folder), binaries) as house:
        address = house.gateway("gateway")
        look(address, "empty", pictures)

        for name in ("learner", "worker-1", "worker-2"):
            house.start(binaries, name)
        house.submit("random", 200)
        await_("a run that ends", lambda: (house.status(binaries, "1") or {}).get("state") == "complete")
        done = house.command(binaries, "score", f"{ROOT}/suites/starter.yaml", "--answers", f"{ROOT}/suites/starter", "--out", "score")
        assert done.returncode == 0, done.stderr
        house.submit("grammar", 1_000_000, validated=True)
        await_("a run that learns", lambda: (house.status(binaries, "2") or {}).get("finished_evaluations", 0) > 600)
        look(address, "busy", pictures)
        subprocess.run(["node", ROOT / "dashboard" / "browser" / "views.mjs", address, pictures], check=True)

        report = house.house / "report.html"
        done = house.command(binaries, "report", "1", "2", "-o", str(report))
        assert done.returncode == 0, done.stderr
        look(report.as_uri(), "report", pictures)
        done = house.command(binaries, "leaderboard", "--html", str(report))
        assert done.returncode == 0, done.stderr
        look(report.as_uri(), "leaderboard", pictures)

        (house.house / "tokens").write_text(TOKENS)
        look(house.gateway("gateway-2", "--tokens", str(house.house / "tokens")), "token", pictures, "reader" * 6, "operator" * 6)
        # The page has drained this worker. Redis is reported as full only after it refuses a worker's episode.
        assert house.processes["worker-1"].wait(timeout=120) == 0
        house.start(binaries, "worker-1")

        house.submit("grammar", 100_000)
        house.submit("random", 100, device="cuda")
        house.kill("redis")
        house.processes["worker-2"].send_signal(signal.SIGSTOP)
        await_("trouble that is noticed", lambda: not (house.status(binaries) or {"redis_alive": True})["redis_alive"])
        look(address, "broken", pictures)

        house.start_redis("--maxmemory", "1")
        house.kill("coordinator")
        (house.house / "coordinator.toml").write_text("heartbeat_ms = 500\ntorpid_ms = 2000\ndead_ms = 3000\n")
        house.start(binaries, "coordinator")
        await_("a worker", lambda: (house.status(binaries) or {}).get("workers"))
        house.start(binaries, "worker-3")
        await_("another worker", lambda: any(one["place"].endswith("-3") for one in house.status(binaries)["workers"]))
        house.kill("worker-3")
        look(address, "full", pictures)
    check_shared_cluster(binaries, pictures)


if __name__ == "__main__":
    main()
