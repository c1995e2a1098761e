"""Runs the release's images with podman, on the host's network."""

import os
import subprocess
from pathlib import Path

from local_pods import LocalPods
from rendering import Object
from tiny_training import TIMEOUT_S

# These flags let podman run inside a container, where it has no systemd and can raise no limit.
_PODMAN = ["podman", "--runtime=runc", "--cgroup-manager=cgroupfs", "--events-backend=file"]
_RUN = ["run", "--network=host", "--pull=never", "--health-interval=disable"]
_RUN += ["--ulimit=nofile=8192:8192", "--ulimit=nproc=8192:8192"]


def podman(verb: str, *words: str, stdin: str = "") -> str:
    command = [*_PODMAN, *(_RUN if verb == "run" else [verb]), *words]
    done = subprocess.run(
        command, input=stdin, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout


def remove(*containers: str) -> None:
    podman("rm", "--force", "--volumes", "--time=0", *containers)


class ContainerPods(LocalPods):
    """Runs each container of the chart's pods in its own image, as the owner of the folder."""

    def __init__(self, objects: dict[tuple[str, str], Object], folder: Path) -> None:
        super().__init__(objects, folder)
        self._flags = ["--rm", f"--user={os.getuid()}", f"--volume={folder}:{folder}"]
        self._flags.append(f"--workdir={folder}")

    def _label(self, pod: str) -> str:
        return f"pod={self._folder}/{pod}"

    def _arguments(self, image: str, words: list[str], variables: dict[str, str]) -> list[str]:
        settings = [f"--env={name}={value}" for name, value in variables.items()]
        return [*self._flags, *settings, image, *words]

    def _invocation(
        self, pod: str, image: str, words: list[str], variables: dict[str, str]
    ) -> tuple[list[str], dict[str, str]]:
        arguments = self._arguments(image, words, variables)
        return [*_PODMAN, *_RUN, f"--label={self._label(pod)}", *arguments], dict(os.environ)

    def run(self, image: str, words: list[str], variables: dict[str, str]) -> str:
        """Runs a command in a container of its own, and returns its output."""
        return podman("run", *self._arguments(image, words, variables))

    def delete(self, pod: str) -> None:
        if containers := podman("ps", "--quiet", f"--filter=label={self._label(pod)}").split():
            remove(*containers)
        super().delete(pod)
