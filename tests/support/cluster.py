"""A cluster of real programs on one machine, for tests that replace, kill and measure them one by one."""
import json
import os
import shutil
import signal
import subprocess

from processes import await_, die_with_parent

PROGRAMS = ("coordinator", "worker", "learner")
PATIENCE_S = 180  # only a guard against hanging


class Cluster:
    """The programs on one machine, in a folder `house`, with a Redis of their own. Each is started from the
    folder of binaries that is named, so that releases can be mixed. As a context: nothing outlives it, and an
    error shows the logs."""

    def __init__(self, house, settings, device="simulated", redis=True):
        """`settings`: a program's name -> the text of its configuration file. The workers use `device`.
        Without `redis`, no server listens at the coordinator's Redis address."""
        self.house, self.address, self.device = house, "tcp://127.0.0.1:*", device
        self.processes = {}
        for folder in ("logs", "redis"):
            (house / folder).mkdir()
        for name, text in settings.items():
            (house / f"{name}.toml").write_text(text)
        self.redis = house / "redis.sock"
        self.redis_address = f"unix:{self.redis}"
        if redis:
            self.start_redis()

    def start_redis(self, *more):
        """`more`: words for its command line."""
        self.redis.unlink(missing_ok=True)
        self.run("redis", [shutil.which("redis-server"), "--port", "0", "--unixsocket", str(self.redis),
                           "--save", "", "--appendonly", "no", "--dir", str(self.house / "redis"), *more])
        await_("Redis", self.redis.exists)

    def run(self, name, words, environment=None):
        log = open(self.house / "logs" / f"{name}.log", "a", encoding="utf-8")
        self.processes[name] = subprocess.Popen(words, cwd=self.house, stdout=log, stderr=log,
                                                env={**os.environ, **(environment or {})},
                                                preexec_fn=die_with_parent)
        log.close()

    def start(self, binaries, name, address=None, environment=None, flags=()):
        """`name`: a program's, with a number behind a dash where there are several. `address`: where it
        finds the coordinator. `flags` are appended to its command line."""
        program, address = name.partition("-")[0], address or self.address
        self.run(name, [
            str(binaries / f"warpsmith-{program}"), "--directory", str(self.house / name),
            "--config", str(self.house / f"{program}.toml"),
            *{"coordinator": ["--listen", self.address, "--redis", self.redis_address],
              "worker": ["--coordinator", address, "--device", self.device],
              "learner": ["--coordinator", address]}[program], *flags], environment)
        if name == "coordinator" and self.address.endswith("*"):
            self.address = self._await_address(name)

    def start_gateway(self, binaries, *flags, name="gateway"):
        """Starts a gateway on a port that the kernel chooses, and returns its URL."""
        (self.house / name / "address").unlink(missing_ok=True)
        self.run(name, [str(binaries / "warpsmith-gateway"), "--coordinator", self.address,
                        "--listen", "127.0.0.1:0", "--directory", str(self.house / name), *flags])
        return self._await_address(name)

    def _await_address(self, name):
        """Returns the address that a server has bound, and fails at once if the server exits."""
        file, process = self.house / name / "address", self.processes[name]

        def address():
            assert process.poll() is None, f"the {name} exited with status {process.returncode}: {self.log(name)}"
            return file.exists() and file.read_text().strip()

        return await_(f"the {name}", address)

    def log(self, name):
        return (self.house / "logs" / f"{name}.log").read_text(encoding="utf-8", errors="replace")

    def kill(self, name):
        process = self.processes.pop(name)
        assert process.poll() is None, f"the {name} has ended by itself"
        process.kill()
        process.wait()

    def stop(self):
        last = ("learner", "coordinator", "redis")  # workers first
        for name in sorted(self.processes, key=lambda name: last.index(kind) if (kind := name.partition("-")[0]) in last else -1):
            process = self.processes.pop(name)
            assert process.poll() is None, f"the {name} has ended by itself"
            process.send_signal(signal.SIGTERM)
            assert process.wait(PATIENCE_S) == 0, f"the {name} did not end well"

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        if error:
            for log in sorted((self.house / "logs").glob("*.log")):
                print(f"== {log.name}\n{log.read_text(errors='replace')[-2500:]}")
        for process in self.processes.values():
            process.kill()
            process.wait()

    def command(self, binaries, *words):
        return subprocess.run([str(binaries / "warpsmith"), *words, "--coordinator", self.address],
                              cwd=self.house, capture_output=True, text=True, timeout=PATIENCE_S)

    def status(self, binaries, *run):
        """None while the coordinator is away."""
        done = self.command(binaries, "status", "--json", *run)
        return json.loads(done.stdout) if done.returncode == 0 else None
