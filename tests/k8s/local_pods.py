"""Runs the rendered pods as local processes, with the chart's own commands, files and variables.

Each pod gets a loopback address and a folder per volume. These replace the DNS names, the wildcard
address and the mount paths. Only the Service of the replicas is a real name, which nss_wrapper
resolves to the running servers. Images, probes and network policies play no part.
"""

import contextlib
import os
import random
import re
import secrets
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path

from rendering import Object

from processes import die_with_parent

BIN = Path(os.environ["WARPSMITH_BIN"]).resolve()


class LocalPods:
    """`secrets` holds a folder of files per Secret, and `claims` a folder per volume claim."""

    def __init__(self, objects: dict[tuple[str, str], Object], folder: Path) -> None:
        self._objects, self._folder = objects, folder
        self.secrets, self.claims = folder / "secrets", folder / "claims"
        self._running: dict[str, list[subprocess.Popen[bytes]]] = {}
        self._specs: dict[str, Object] = {}
        self.address: dict[str, str] = {}
        self._hosts: dict[str, str] = {}
        network = f"127.{random.randrange(1, 255)}.{random.randrange(255)}"
        services = {name: each for (kind, name), each in objects.items() if kind == "Service"}
        services.pop("replicas", None)
        for (kind, name), each in objects.items():
            if kind not in ("StatefulSet", "Deployment"):
                continue
            template = each["spec"]["template"]
            for index in range(each["spec"]["replicas"]):
                pod = f"{name}-{index}"
                self._specs[pod] = template["spec"]
                self.address[pod] = f"{network}.{len(self._specs)}"
                for service, found in services.items():
                    if found["spec"]["selector"].items() <= template["metadata"]["labels"].items():
                        self._hosts[f"warpsmith-{service}"] = self.address[pod]
                        if found["spec"].get("clusterIP") == "None":
                            self._hosts[f"warpsmith-{pod}.warpsmith-{service}"] = self.address[pod]

    def _volume(self, pod: str, name: str) -> Path:
        """Returns a volume's folder. A volume that the pod does not list has a claim template."""
        volume = next((each for each in self._specs[pod]["volumes"] if each["name"] == name), {})
        if claim := volume.get("persistentVolumeClaim"):
            return self.claims / str(claim["claimName"])
        return self._folder / "pods" / pod / name if volume else self.claims / f"{name}-{pod}"

    def _localize(self, text: str, pod: str, container: Object) -> str:
        names = self._hosts | {"0.0.0.0": self.address[pod], "127.0.0.1": self.address[pod]}
        for mount in container.get("volumeMounts", []):
            names[mount["mountPath"]] = str(self._volume(pod, mount["name"]))
        choices = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
        return re.sub(rf"(?<![\w.-])({choices})(?![\w.-])", lambda found: names[found[1]], text)

    def _mount(self, pod: str, container: Object) -> None:
        volumes = {each["name"]: each for each in self._specs[pod].get("volumes", [])}
        for mount in container.get("volumeMounts", []):
            folder, volume = self._volume(pod, mount["name"]), volumes.get(mount["name"], {})
            folder.mkdir(parents=True, exist_ok=True)
            if secret := volume.get("secret"):
                source = self.secrets / secret["secretName"]
                keys = [each["key"] for each in secret.get("items", [])] or os.listdir(source)
                for key in keys:
                    shutil.copy(source / key, folder)
            if config := volume.get("configMap"):
                files = self._objects["ConfigMap", config["name"].removeprefix("warpsmith-")]
                # An init container only copies these files. The pod's last container reads them.
                reader = self._specs[pod]["containers"][-1]
                for name, text in files["data"].items():
                    (folder / name).write_text(self._localize(text, pod, reader))

    def _invocation(
        self, pod: str, image: str, words: list[str], variables: dict[str, str]
    ) -> tuple[list[str], dict[str, str]]:
        """Returns the command and the environment of a container. The build replaces its image."""
        python = Path(os.environ.get("WARPSMITH_PYTHON", sys.executable))
        return words, {
            "PATH": os.pathsep.join([str(BIN), str(python.parent), os.environ["PATH"]]),
            "PYTHONPATH": str(BIN.parent / "share/warpsmith/engine"),
            "WARPSMITH_PYTHON": str(python),
            **variables,
        }

    def _launch(self, pod: str, container: Object) -> subprocess.Popen[bytes]:
        self._mount(pod, container)
        fields = {"metadata.name": f"warpsmith-{pod}", "spec.nodeName": socket.gethostname()}
        env = {}
        for each in container.get("env", []):
            if secret := each.get("valueFrom", {}).get("secretKeyRef"):
                env[each["name"]] = (self.secrets / secret["name"] / secret["key"]).read_text()
            elif field := each.get("valueFrom", {}).get("fieldRef"):
                env[each["name"]] = fields[field["fieldPath"]]
            else:
                env[each["name"]] = self._localize(each["value"], pod, container)
        # A program has the same name as its Service, so only the arguments are localized.
        program, *arguments = container.get("command", []) + container["args"]
        arguments = [re.sub(r"\$\((\w+)\)", lambda found: env[found[1]], a) for a in arguments]
        words = [program, *(self._localize(word, pod, container) for word in arguments)]
        command, env = self._invocation(pod, container["image"], words, env)
        if pod.startswith("worker-"):
            env |= {"LD_PRELOAD": "libnss_wrapper.so", "NSS_WRAPPER_HOSTS": str(self._publish())}
        with (self._folder / f"{pod}.log").open("a") as log:
            return subprocess.Popen(
                command,
                cwd=self._folder,
                env=env,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                preexec_fn=die_with_parent,
            )

    def _publish(self) -> Path:
        """Writes the addresses of the running servers, and returns that file."""
        servers = [self.address[pod] for pod in self._running if pod.startswith("server-")]
        text = "".join(f"{address} warpsmith-replicas\n" for address in servers)
        (self._folder / "hosts.new").write_text(text)
        return (self._folder / "hosts.new").replace(self._folder / "hosts")

    def create_keys(self) -> Path:
        """Creates the Secret that the chart's Job would, and returns its folder."""
        keys = self.secrets / "warpsmith-keys"
        subprocess.check_call([BIN / "warpsmith", "keys", "create", keys])
        for name in ("redis-password", "model-key", "model-admin-key", "trainer-token"):
            (keys / name).write_text(secrets.token_hex())
        (keys / "tokens").write_text(f"submitter submitter {secrets.token_hex()}\n")
        for stem, pod in (("redis", "redis-0"), ("tls", "gateway-0")):
            if pod in self.address:
                request = f"req -x509 -newkey ed25519 -nodes -keyout {stem}.key -out {stem}.crt"
                names = f"-subj /CN={stem} -addext subjectAltName=IP:{self.address[pod]}"
                subprocess.check_call(["openssl", *request.split(), *names.split()], cwd=keys)
        return keys

    def start(self, pod: str) -> None:
        for container in self._specs[pod].get("initContainers", []):
            assert self._launch(pod, {"env": []} | container).wait() == 0, container["name"]
        self._running[pod] = [self._launch(pod, each) for each in self._specs[pod]["containers"]]
        self._publish()

    def kill(self, pod: str) -> None:
        """Kills a pod's containers. Its volumes remain for their restart."""
        for process in self._running.pop(pod, []):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        self._publish()

    def delete(self, pod: str) -> None:
        """Kills a pod without a grace period. Only its claims remain."""
        self.kill(pod)
        shutil.rmtree(self._folder / "pods" / pod, ignore_errors=True)

    def check_running(self) -> None:
        for pod, processes in self._running.items():
            log = self._folder / f"{pod}.log"
            assert all(each.poll() is None for each in processes), log.read_text()[-3000:]
