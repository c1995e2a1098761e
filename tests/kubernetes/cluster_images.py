"""Builds the images that a test on a cluster needs, and brings them to the nodes."""

import argparse
import os
import shlex
import subprocess
from pathlib import Path

from laptop import report
from rendering import ROOT

from services import installed

_BUILD = ROOT / "images/build"


def add_image_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--registry", default=os.environ.get("WARPSMITH_TEST_REGISTRY"), help="the images' prefix")
    add("--push", default="buildah push", help="the command that brings an image to the nodes")
    add("--no-build", action="store_true", help="use the registry's images")
    add("--bin", type=Path, default=ROOT / "build/release/bin", help="the programs")


def image_name(registry: str, name: str) -> str:
    command = [_BUILD, "--registry", registry, "--list", name]
    return subprocess.check_output(command, text=True).strip()


def services_image_name(registry: str) -> str:
    return image_name(registry, "tools").replace("/warpsmith-tools:", "/warpsmith-test-services:")


def build_images(options: argparse.Namespace, names: tuple[str, ...]) -> None:
    command = [_BUILD, "--registry", options.registry, "--bin", options.bin.resolve()]
    subprocess.run([*command, *names], check=True)
    for name in names:
        subprocess.run([*shlex.split(options.push), image_name(options.registry, name)], check=True)
    report("the images are built")


def build_services_image(options: argparse.Namespace) -> None:
    """Adds PostgreSQL and SeaweedFS to the image `tools`, which must be built."""
    image = services_image_name(options.registry)
    command = "buildah bud --quiet --layers --format docker --isolation chroot --network host"
    flags = [f"--build-arg=BASE={image_name(options.registry, 'tools')}", f"--tag={image}"]
    flags += [f"--file={Path(__file__).with_name('Containerfile')}"]
    subprocess.run([*command.split(), *flags, Path(installed("weed")).resolve().parent], check=True)
    subprocess.run([*shlex.split(options.push), image], check=True)
