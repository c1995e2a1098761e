"""Checks the packages' metadata, the client's distributions, and `cmake --install`."""

import os
import re
import shutil
import subprocess
import sys
import tomllib
import zipfile
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ["WARPSMITH_BIN"]).parent
WHOLE = tomllib.loads((ROOT / "pyproject.toml").read_text())
CLIENT = tomllib.loads((ROOT / "python/pyproject.toml").read_text())


def output(*command: str | Path, cwd: Path | None = None) -> str:
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("WARPSMITH_", "PYTHONPATH"))
    }
    done = subprocess.run(
        command, cwd=cwd, env=inherited, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_wheel_replaces_the_client():
    whole, client = WHOLE["project"], CLIENT["project"]
    assert (whole["name"], whole["version"]) == (client["name"], client["version"])
    assert f"VERSION {whole['version']} " in (ROOT / "CMakeLists.txt").read_text()
    assert set(client["dependencies"]) <= set(whole["dependencies"])
    assert whole["entry-points"] == client["entry-points"]
    for extra, requirements in client["optional-dependencies"].items():
        assert whole["optional-dependencies"][extra] == ([] if extra == "torch" else requirements)


def test_wheel_accepts_the_tested_versions():
    lines = re.findall(r"(?m)^(\S+)==(\S+)", (ROOT / "tools/requirements.txt").read_text())
    # These packages are tested in environments of their own.
    lines += re.findall(r'"([\w-]+)==([\w.]+)"', (ROOT / "tests/full/trainers.py").read_text())
    pins = {canonicalize_name(name): version for name, version in reversed(lines)}
    wanted = WHOLE["build-system"]["requires"] + WHOLE["project"]["dependencies"]
    for extra in WHOLE["project"]["optional-dependencies"].values():
        wanted += extra
    for requirement in map(Requirement, wanted):
        assert pins[canonicalize_name(requirement.name)] in requirement.specifier, requirement


def test_manual_lists_the_libraries_that_setup_installs():
    listed = re.findall(r"apt-get install (.*)", (ROOT / "docs/install.md").read_text())
    to_build, to_run = (set(line.split()) for line in listed)
    setup = re.search(r"packages=\((.*?)\)", (ROOT / "tools/setup").read_text(), re.S)
    assert setup
    libraries = {name for name in setup[1].split() if name.endswith("-dev")}
    assert libraries <= to_build
    assert to_run - {"libcurl4"} <= to_build


def test_clients_sdist_builds_a_wheel_with_the_linked_texts(tmp_path: Path):
    # `build` makes the sdist first, and the wheel from the unpacked sdist.
    flags = ["--no-isolation", "--skip-dependency-check", "--outdir", str(tmp_path)]
    output(sys.executable, "-m", "build", *flags, cwd=ROOT / "python")
    texts = list((ROOT / "python/src/warpsmith/texts").iterdir())
    assert any(text.is_symlink() for text in texts)
    with zipfile.ZipFile(next(tmp_path.glob("*-py3-none-any.whl"))) as wheel:
        for text in texts:
            assert wheel.read(f"warpsmith/texts/{text.name}") == text.read_bytes()


def test_moved_cmake_installation_uses_only_its_own_files(prefix: Path, tmp_path: Path):
    # A program that the build makes but the rules omit would be missing only after a release.
    built = {path.name for path in BUILD.glob("bin/warpsmith*")} - {"warpsmith-simulate"}
    scripts = {path.name for path in ROOT.glob("slurm/warpsmith-*")}
    assert {path.name for path in prefix.glob("bin/*")} == built | scripts
    loaded = output("ldd", *(prefix / "bin" / name for name in built))
    assert "not found" not in loaded and str(ROOT) not in loaded
    for library in ("libtorch_cpu", "libcapnp", "libzmq", "libsodium"):
        assert re.search(rf"{library}\S* => {prefix}/", loaded), library
    for library in prefix.glob("lib/warpsmith/*.so*"):
        assert (library.parent / "licenses" / f"{library.name}.txt").exists(), library

    doctor = output(prefix / "bin/warpsmith", "doctor", cwd=tmp_path)
    assert str(ROOT) not in doctor
    assert re.search(rf"CUDA headers +{prefix}/", doctor), doctor
    assert re.search(rf"report +{prefix}/", doctor), doctor

    script = "from warpsmith import installation; print(installation.share())"
    share = output(prefix / "lib/warpsmith/venv/bin/python3", "-c", script, cwd=tmp_path)
    assert share.strip() == str(prefix / "share/warpsmith")
    links = [path for path in prefix.rglob("*") if path.is_symlink()]
    assert not [link for link in links if link.resolve().is_relative_to(ROOT)]


def test_quickstart_shows_three_verdicts_without_the_services(tmp_path: Path):
    needed = ["", "-compiler", "-oracle", "-runner"]
    (tmp_path / "bin").mkdir()
    (tmp_path / "share").symlink_to(BUILD / "share")
    for name in (f"warpsmith{suffix}" for suffix in needed):
        shutil.copy(BUILD / "bin" / name, tmp_path / "bin")
    flags = ["--verdict", "--device", "host", "--bin", str(tmp_path / "bin")]
    shown = output(ROOT / "tools/quickstart", *flags)
    assert re.search(r"three verdicts +about \d+ min", shown)
    labels = re.findall(r"(?m)^\$ warpsmith eval .*\n(\w+)", shown)
    assert labels[0] in ("correct", "infrastructure") and labels[1:] == ["wrong_output"] * 2
    other = subprocess.run([tmp_path / "bin/warpsmith", "status"], capture_output=True, check=False)
    assert other.returncode == 3 and b"only `eval` works" in other.stderr
