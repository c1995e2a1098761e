#!/usr/bin/env python3
"""The examples of python/ with the libraries that they are for, each in an environment of its own, on this CPU.

    trainers.py WARPSMITH FOLDER LIBRARY...

The environments are made in FOLDER, the first time, of what PyPI had on one day. PyTorch is that of tools/setup.
Models come from Hugging Face. The scripts in adapters/ check the episodes with tools and the logging to W&B.
slime is on no package index: WARPSMITH_SLIME names a checkout of its release 0.3.1, and its parsers are those of the
SGLang that `tools/setup --servers` installs. Without them, its check exits with status 77.
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
from cluster_up import cluster_up  # noqa: E402

DAY = "2026-12-20"
NOT_HERE = "\n".join(f"{name}; sys_platform == 'never'" for name in ("torch", "torchaudio", "torchvision"))
# verl's agent loop expects two of vLLM's dependencies, and TRL ships the chat templates of many models.
VERL = ["verl==0.9.1", "cachetools", "fastapi", "trl==1.20.0"]
SLIME_COMMIT = "a6272da0d4f3d0a08520c99a2f3b4f6c887960dc"
CHECKS = {  # the environment, what to install in it, and the script in adapters/
    "verl_episodes": ("verl", VERL, "verl_episodes.py"),
    "chat_templates": ("verl", VERL, "chat_templates.py"),
    "slime": ("slime", ["ray==2.61.0", "pylatexenc==2.11", "trl==1.20.0"], "slime_episodes.py"),
    "transformers_4": ("transformers_4", ["transformers==4.57.6"], "transformers_4.py"),
    "flashinfer_bench": ("flashinfer_bench", ["flashinfer-bench==0.1.2"], "flashinfer_solutions.py"),
    "trl_losses": ("trl", ["trl==1.20.0"], "trl_losses.py"),
    "wandb": ("wandb", ["wandb==0.32.0"], "wandb_offline.py"),
}
LIBRARIES = {  # what to install, the example, and what it must say
    "trl": (["trl==1.20.0"], "trl_grpo.py", r"step 1: mean reward -\d"),
    "verl": (VERL, "verl_reward.py", r"'reward_score': 0\.\d+(?s:.)*'reward_score': -0\.9"),
    "areal": (["areal==1.0.4"], "areal_workflow.py", r"'loss_mask': \(1, \d+\).* reward -0\.(9|89)"),
    "openenv": (["openenv-core==0.3.0"], "openenv_episode.py", r"reward -0.900, done False(?s:.)*reward 0\.\d+, done True"),
    "verifiers": (["verifiers==0.4.0"], "verifiers_eval.py", r"rewards .*'score': 0\.\d+"),
}


def environment(folder, packages):
    """Its interpreter, with torch and the package as they lie here."""
    python = folder / "bin" / "python3"
    if not (folder / "made").exists() or (folder / "made").read_text() != " ".join(packages):
        subprocess.run([sys.executable, "-m", "venv", "--clear", folder], check=True)
        subprocess.run([python, "-m", "pip", "install", "--quiet", "uv==0.13.15"], check=True)
        (folder / "overrides").write_text(NOT_HERE)
        subprocess.run([folder / "bin" / "uv", "pip", "install", "--system-certs", "--quiet", "--python", python,
                        "--exclude-newer", DAY, "--override", folder / "overrides", *packages, "httpx", "pydantic",
                        "jinja2"], check=True)
        [site] = folder.glob("lib/python3*/site-packages")
        [torch] = pathlib.Path(sys.prefix).glob("lib/python3*/site-packages")
        (site / "here.pth").write_text(f"{torch}\n{ROOT / 'python' / 'src'}\n")
        (folder / "made").write_text(" ".join(packages))
    return python


def slime_path():
    """Returns the module search path with slime and SGLang, or exits."""
    checkout = os.environ.get("WARPSMITH_SLIME")
    sglang = list(pathlib.Path(sys.prefix).glob("servers/sglang/lib/python3*/site-packages"))
    if not checkout or not sglang:
        print("skipped: it needs WARPSMITH_SLIME and `tools/setup --servers`")
        sys.exit(77)
    commit = subprocess.check_output(["git", "-C", checkout, "rev-parse", "HEAD"], text=True).strip()
    assert commit == SLIME_COMMIT, f"{checkout} is at {commit}, not at {SLIME_COMMIT}"
    return f"{pathlib.Path(checkout).resolve()}:{sglang[0]}"


def main():
    warpsmith, folder, names = pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(sys.argv[2]).resolve(), sys.argv[3:]
    folder.mkdir(parents=True, exist_ok=True)
    variables = {"slime": {"PYTHONPATH": slime_path()}} if "slime" in names else {}
    ours = {"WARPSMITH_PYTHON": sys.executable, "WARPSMITH_BIN": str(warpsmith.parent)}
    variables |= {"transformers_4": ours, "flashinfer_bench": ours}
    variables["trl_losses"] = {"PYTHONPATH": f"{ROOT / 'engine'}:{ROOT / 'engine' / 'tests'}"}
    with tempfile.TemporaryDirectory() as scratch:
        house = pathlib.Path(scratch)
        with cluster_up(warpsmith, house, "--device=host", log=folder / "up.log"):
            for name in names:
                if name in CHECKS:
                    shared, packages, check = CHECKS[name]
                    script, expected = ROOT / "tests" / "full" / "adapters" / check, ""
                else:
                    shared, (packages, example, expected) = name, LIBRARIES[name]
                    script = ROOT / "python" / "examples" / example
                python = environment(folder / shared, packages)
                done = subprocess.run([python, script], cwd=house, text=True,
                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                      env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1", **variables.get(name, {}),
                                           "PATH": f"{python.parent}:{os.environ['PATH']}"})
                assert done.returncode == 0 and re.search(expected, done.stdout), f"{name}: {done.stdout[-5000:]}"
                print(f"{name}: {done.stdout.splitlines()[-1]}", flush=True)


if __name__ == "__main__":
    main()
