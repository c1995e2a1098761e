"""A release with a training run, and the means by which its operator acts on it."""

import contextlib
import json
import shlex
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TypeVar

import yaml
from cluster_images import image_name, services_image_name
from helm_release import TIMEOUT_S, Release
from laptop import report
from rendering import CHART, ROOT, RUNBOOKS, Object, helm_path
from service_pods import Bucket, Database, start_pod

import manual
from processes import await_

NAMESPACES = "warpsmith-operations", "warpsmith-operations-outside"
RUN = 1
_TENANT = "training"
_BATCH = 4
_T = TypeVar("_T")


def poll(what: str, condition: Callable[[], _T | None]) -> _T:
    """Returns the condition's first true value. The pause keeps kubectl from occupying a core."""

    def paced() -> _T | None:
        if not (value := condition()):
            time.sleep(2)
        return value

    value: _T = await_(what, paced, TIMEOUT_S)
    return value


def runbook(section: str) -> list[str]:
    """Returns the blocks of commands in a section of the chart's README."""
    return manual.commands(RUNBOOKS, section, "Kubernetes")


class Installation:
    """All state lies in the cluster, so a later process can continue with the next step."""

    def __init__(self, registry: str, evaluations: int) -> None:
        self.registry, self.evaluations = registry, evaluations
        self.release, self.outside = (Release(name) for name in NAMESPACES)
        self.database, self.bucket = Database(self.release), Bucket(self.outside)
        self.gateway_host = f"warpsmith-gateway.{self.release.namespace}.svc.cluster.local"
        self.figures: Object = {}

    def start_outside(self) -> None:
        """Starts the bucket, and the pod from which a client uses the gateway's Service."""
        self.outside.kubectl("create", "namespace", self.outside.namespace)
        self.bucket.start(services_image_name(self.registry))
        variables = {
            "WARPSMITH_URL": f"https://{self.gateway_host}",
            "WARPSMITH_TOKEN_FILE": "/tmp/token",
            "SSL_CERT_FILE": "/tmp/gateway.crt",
        }
        env = [{"name": name, "value": value} for name, value in variables.items()]
        image = image_name(self.registry, "gateway")
        start_pod(self.outside, "client", {"image": image, "args": ["sleep", "1d"], "env": env})

    def install(self, values: Object) -> None:
        """Creates the release's namespace with an empty database, and installs the chart."""
        self.release.kubectl("create", "namespace", self.release.namespace)
        self.bucket.offer_to(self.release)
        self.database.start(services_image_name(self.registry))
        claim = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
        kind = {"apiVersion": "v1", "kind": "PersistentVolumeClaim"}
        self.release.apply(kind | {"metadata": {"name": "baselines"}, "spec": claim})
        self.type(f"helm install warpsmith {CHART} --values=-", json.dumps(values))
        self.await_keys()
        self.client("cat >$SSL_CERT_FILE", self.release.secret("tls.crt").decode())
        self.client("cat >$WARPSMITH_TOKEN_FILE", self.tokens()["operator"])

    def type(self, commands: str, stdin: str = "") -> str:
        """Runs an operator's commands in the release's namespace, and returns what they print."""
        namespace = f"--namespace={self.release.namespace}"
        script = f'kubectl() {{ command kubectl {namespace} "$@"; }}\n'
        script += f'helm() {{ command {shlex.quote(helm_path())} {namespace} "$@"; }}\n'
        done = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", f"exec 2>&1\n{script}{commands}"],
            cwd=ROOT,
            input=stdin,
            stdout=subprocess.PIPE,
            text=True,
            check=False,
            timeout=TIMEOUT_S,
        )
        if done.returncode != 0:
            raise RuntimeError(f"{commands}\n{done.stdout}")
        return done.stdout

    def upgrade(self, flags: str = "", values: Object | None = None) -> None:
        command = f"helm upgrade warpsmith {CHART} --reuse-values {flags} --values=-"
        self.type(command, json.dumps(values or {}))

    def await_keys(self) -> None:
        selector = "--selector=app.kubernetes.io/component=keys"
        self.type(f"kubectl wait job {selector} --for=condition=Complete --timeout={TIMEOUT_S}s")

    def tokens(self) -> dict[str, str]:
        lines = self.release.secret("tokens").decode().splitlines()
        return {words[1]: words[2] for words in map(str.split, lines)}

    def client(self, script: str, stdin: str = "") -> str:
        return self.outside.shell("client", script, stdin.encode()).decode()

    def http_status(self, token: str, flags: str = "") -> int:
        """Returns the gateway's answer to a token, or 0 if there is none."""
        curl = f"curl -s -m 20 -o /dev/null -w '%{{http_code}}' --cacert $SSL_CERT_FILE {flags}"
        header = f"-H 'Authorization: Bearer {token}'"
        return int(self.client(f"{curl} {header} $WARPSMITH_URL/v1/identity || true"))

    def status(self) -> Object:
        """Waits for an answer, because status 4 means that the coordinator is restarting."""
        script = "warpsmith status --json 2>/tmp/error || [ $? = 4 ] || ! cat /tmp/error >&2"
        status: Object = json.loads(poll("the status", lambda: self.client(script)))
        assert status["conservation_error"] == 0, status
        return status

    def run(self) -> Object:
        """Returns the status of the run, which must be the cluster's only one."""
        runs: list[Object] = self.status()["runs"]
        assert [(each["run"], each["name"]) for each in runs] == [(RUN, "operations")], runs
        return runs[0]

    def submit(self) -> None:
        suite = yaml.safe_load((ROOT / "suites/tiny/train.yaml").read_text())
        suite["tasks"] = [task for task in suite["tasks"] if task["id"] in ("scale", "relu")]
        spec = {
            "run": "operations",
            "tenant": _TENANT,
            "suites": ["two.yaml"],
            "policy": {"kind": "grammar"},
            "algorithm": {"turns": 1, "group": 2, "batch_episodes": _BATCH},
            "budget": {"evaluations": self.evaluations},
            "device": "host",
            "seed": 1,
        }
        self.allow(0)
        self.client("cat >two.yaml", yaml.safe_dump(suite, sort_keys=False))
        self.client("cat >run.yaml; warpsmith run run.yaml --detach", yaml.safe_dump(spec))

    def allow(self, evaluations: int | str = _BATCH) -> None:
        """Lets the run start so many evaluations. This quota makes it last through all steps."""
        command = f"warpsmith quota {_TENANT} --evaluations {evaluations} || [ $? = 4 ]"
        poll("the quota", lambda: self.client(command))

    def train(self) -> Object:
        """Waits until the run is idle after one more training step, which the bucket holds."""
        before, idle_polls = self.run()["version"]["step"], 0

        def stepped() -> Object | None:
            nonlocal idle_polls
            status = self.status()
            (run,) = status["runs"]
            assert run["state"] == "running", run
            (tenant,) = (each for each in status["tenants"] if each["name"] == _TENANT)
            untrained = run["trajectories_accepted"] - run["trajectories_consumed"]
            if run["jobs_leased"] or tenant["quota"]["evaluations"]:
                return None
            # The learner is probably training, unless a masked episode has left its batch short.
            if untrained >= _BATCH and (idle_polls := idle_polls + 1) % 4:
                return None
            if run["version"]["step"] <= before:
                self.allow()
            elif checkpoint_of(run) <= self.bucket.objects("learner"):
                return dict(run)
            return None

        run = poll("a training step in the bucket", stepped)
        step, evaluations = run["version"]["step"], run["finished_evaluations"]
        report(f"  the run is at step {step} after {evaluations} evaluations, and has uploaded it")
        return run

    def await_backup(self) -> None:
        """Waits for a backup that has begun after this call. The first new one may not have."""
        for _ in range(2):
            newest = max(self.bucket.objects("backups"), default="")
            poll("a backup", lambda old=newest: max(self.bucket.objects("backups") | {old}) != old)

    @contextlib.contextmanager
    def counting_requests(self) -> Iterator[dict[str, dict[str, int]]]:
        """Yields a dictionary that gets the counts of request_probe.py at the context's end."""
        source = Path(__file__).with_name("request_probe.py").read_text()
        self.client("warpsmith quota held --cap 0; rm -f started stop; cat >probe.py", source)
        command = ["kubectl", f"--namespace={self.outside.namespace}", "exec", "client", "--"]
        counts: dict[str, dict[str, int]] = {}
        command += ["python3", "probe.py", str(RUN)]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as probe:
            try:
                poll("a request", lambda: probe.poll() or self.client("find . -name started"))
                yield counts
            finally:
                self.client("touch stop")
            counts |= json.loads(probe.communicate(timeout=TIMEOUT_S)[0])


def checkpoint_of(run: Object) -> set[str]:
    """Returns the objects of a run's newest checkpoint."""
    stem = "run-{run}/{incarnation}.{step}".format(run=run["run"], **run["version"])
    return {f"{stem}.json", f"{stem}.safetensors"}
