"""The chart in a namespace of the cluster that KUBECONFIG names."""

import base64
import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

from rendering import CHART, Object, helm_path

from processes import await_, die_with_parent, free_port

TIMEOUT_S = 1800  # This only guards against hangs.
COORDINATOR, LEARNER = "warpsmith-coordinator-0", "warpsmith-learner-0"
SMALL = {"resources": {"requests": {"cpu": "20m", "memory": "64Mi"}}}  # All pods fit one node.
_STORAGE = {"storage": {"size": "1Gi", "whenDeleted": "Delete"}}
SMALL_VALUES = {
    "training": {"settings": {"backoff_s": 0.1}, "servers": SMALL},
    "redis": SMALL,
    "coordinator": SMALL | _STORAGE,
    "learner": SMALL | _STORAGE,
    "gateway": SMALL,
    "workerDefaults": SMALL | {"drainSeconds": 5},
}
MODELS_CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "models"},
    "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}},
}


class Release:
    def __init__(self, namespace: str, chart: Path = CHART):
        self.namespace, self._chart = namespace, chart

    def kubectl(self, *words: str, stdin: bytes = b"") -> bytes:
        command = ["kubectl", "--namespace", self.namespace, *words]
        return subprocess.check_output(command, input=stdin, timeout=TIMEOUT_S)

    def get(self, name: str) -> Object:
        found: Object = json.loads(self.kubectl("get", name, "--output=json"))
        return found

    def apply(self, manifest: Object) -> None:
        self.kubectl("apply", "--filename=-", stdin=json.dumps(manifest).encode())

    def helm(self, verb: str, *words: str, values: Object) -> None:
        command = [helm_path(), verb, "warpsmith", str(self._chart), "--namespace", self.namespace]
        command += [*words, "--values=-"]
        subprocess.run(command, input=json.dumps(values), text=True, check=True)

    def shell(self, pod: str, script: str, stdin: bytes = b"") -> bytes:
        words = ["exec", "--quiet", "--stdin", pod, "--", "bash", "-ec", script]
        return self.kubectl(*words, stdin=stdin)

    def pods(self, component: str = "") -> list[Object]:
        selector = f"app.kubernetes.io/component={component}" if component else ""
        listed = json.loads(self.kubectl("get", "pods", "--output=json", f"--selector={selector}"))
        return [pod for pod in listed["items"] if pod["status"]["phase"] != "Succeeded"]

    def await_pods(self, *workloads: str) -> None:
        """Waits for these workloads, or else for all."""
        names = workloads or ["statefulset,deployment"]
        self.kubectl("rollout", "status", *names, f"--timeout={TIMEOUT_S}s")

    def secret(self, name: str) -> bytes:
        return base64.b64decode(self.get("secret/warpsmith-keys")["data"][name])

    @contextlib.contextmanager
    def gateway(self, folder: Path) -> Iterator[dict[str, str]]:
        """Forwards the gateway's port, and yields the variables of a submitter's laptop."""
        port = free_port()
        command = ["kubectl", "--namespace", self.namespace, "port-forward"]
        command += ["service/warpsmith-gateway", f"{port}:443"]
        log = folder / "port-forward.log"
        (folder / "gateway.crt").write_bytes(self.secret("tls.crt"))
        tokens = [line.split() for line in self.secret("tokens").decode().splitlines()]
        with (
            log.open("w") as output,
            subprocess.Popen(
                command, stdout=output, stderr=output, preexec_fn=die_with_parent
            ) as p,
        ):
            try:
                await_("the forwarded port", lambda: "Forwarding from" in log.read_text())
                yield {
                    "WARPSMITH_URL": f"https://localhost:{port}",
                    "WARPSMITH_TOKEN": next(one[2] for one in tokens if one[0] == "submitter"),
                    "SSL_CERT_FILE": str(folder / "gateway.crt"),
                }
            finally:
                p.terminate()

    def copy_results(self, folder: Path) -> None:
        """Copies the store and the checkpoints' manifests into the layout of a local cluster."""
        for name in ("coordinator", "learner"):
            (folder / name).mkdir(parents=True, exist_ok=True)
        backup = "rm -f /tmp/copy; warpsmith backup /tmp/copy --directory /data >&2; cat /tmp/copy"
        (folder / "coordinator/store.sqlite").write_bytes(self.shell(COORDINATOR, backup))
        manifests = self.shell(LEARNER, "cd /data; tar -c run-*/*.json")
        subprocess.run(["tar", "-xC", folder / "learner"], input=manifests, check=True)
