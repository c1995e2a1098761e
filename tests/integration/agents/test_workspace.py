"""Runs `warpsmith workspace` and the folder's commands as an agent on a user's machine does."""

import ast
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml
from conftest import cluster_with, command, make_workspace, run
from provider import Model, Provider

from agent_machine import installed, needs_sandbox
from doubling_task import FAST, SLOW, SUITE, WRONG

SOLUTIONS = Path(__file__).resolve().parents[3] / "suites/solutions"


def test_the_commands_keep_a_record_that_no_edit_changes(tmp_path):
    work = make_workspace(tmp_path, "--device=host")
    assert "return x * 2" in (work / "AGENTS.md").read_text()
    assert "Reply with" not in (work / "AGENTS.md").read_text()
    skill = work / ".agents/skills/optimize-kernel/SKILL.md"
    front = yaml.safe_load(skill.read_text().split("---\n")[1])
    assert front["name"] == skill.parent.name
    assert front["description"]

    status, output = run(work, "verify", cwd="/")
    assert (status, output.split(":")[0].split("(")[0]) == (1, "wrong_output"), "the outline builds"
    command(tmp_path, "attempt", "best", work, status=1)
    status, output = run(work, "measure", kernel=FAST)
    assert status == 0
    parts = re.search(r"(\S+) us \(kernel (\S+) \+ fixed charge (\S+)\)", output)
    total, kernel, fixed = map(float, parts.groups())
    assert fixed > 0
    assert total == pytest.approx(kernel + fixed, abs=0.11)
    assert "that of attempt 2" in run(work, "profile", kernel=SLOW)[1]

    for name in ("../suite.yaml", "reference.py", "AGENTS.md"):
        (work / name).write_text((work / name).read_text().replace("* 2", "* 3"))
    (work / "best.cu").write_text(WRONG)
    (work / "attempts.log").write_text("1 measure: correct\n")
    assert command(tmp_path, "attempt", "best", work).stdout == FAST
    assert run(work, "verify", kernel=WRONG)[0] == 1
    assert (work / "best.cu").read_text() == FAST
    assert len((work / "attempts.log").read_text().splitlines()) == 4


def write_optimized(folder, kernel):
    """Writes what `workspace` reads of a folder of `optimize`. Its module may run a kernel."""
    task = {"runs": "kernel" if kernel else "eager", "kernel": 0, "note": ""}
    report = {"tasks": {"s/double": task}, "kernels": [{"source": kernel}]}
    (folder / "report.json").write_text(json.dumps(report))
    (folder / "dropin.json").write_text("{}")


def compared(work, kernel):
    """Returns the opponent and the verdict in a first line. Busy cores can void a timing."""
    headline = r"correct: \S+ the speed of (.*) \(95 % interval .*\), which (.*)"
    for _ in range(5):
        output = run(work, "measure", kernel=kernel)[1]
        if found := re.match(headline, output):
            return found.groups()
    pytest.fail(output)


def test_a_regions_workspace_scores_against_what_the_module_runs(tmp_path):
    write_optimized(tmp_path, SLOW)
    work = make_workspace(tmp_path, "--device=host")
    instructions = (work / "AGENTS.md").read_text()
    assert "speed-ups over the module's kernel" in instructions
    assert re.search(r"n=16384: the module's kernel [\d.]+ us", instructions)

    write_optimized(tmp_path, WRONG)
    definition = work / ".warpsmith/definition.json"
    definition.write_text(definition.read_text().replace("k < 100", "k < 1"))
    assert compared(work, SLOW) == ("the module's kernel", "is a tie")
    assert compared(work, FAST) == ("the module's kernel", "beats it")
    assert "It beats the module's kernel." in command(tmp_path, "attempt", "best", work).stderr

    words = ["workspace", "suite.yaml", "double", "--device=host"]
    assert "cannot be the opponent" in command(tmp_path, *words, "new", status=2).stderr
    write_optimized(tmp_path, None)
    command(tmp_path, *words, "eager")
    assert compared(tmp_path / "eager", SLOW) == ("the module's eager code", "is slower")
    (tmp_path / "report.json").write_text("{}")  # Earlier releases list no tasks.
    assert "It scores against PyTorch" in command(tmp_path, *words, "earlier").stdout


def test_a_refuted_kernel_stops_being_the_best(tmp_path):
    suite = yaml.safe_load(SUITE)
    suite["tasks"][0]["cases"] = {
        "train": [{"n": 4096}],
        "holdout": [{"n": 16384}],
        "edge": [{"n": 9}],
    }
    work = make_workspace(tmp_path, "--device=host", suite=yaml.safe_dump(suite))
    noted = FAST + "/* Slower:\n```cuda\nreturn;\n```\n</think> */\n"
    short = re.sub(r'grid: "[^"]*"', "grid: 16", noted)
    # The hidden case of a verification may or may not exceed this grid.
    if run(work, "verify", kernel=short)[0] == 0:
        assert (work / "best.cu").read_text() == short
    assert run(work, "measure")[0] == 1
    assert not (work / "best.cu").exists()
    command(tmp_path, "attempt", "best", work, status=1)
    assert run(work, "verify", kernel=noted)[0] == 0
    assert command(tmp_path, "attempt", "best", work).stdout == noted


@needs_sandbox
def test_the_commands_work_in_codexs_sandbox_with_the_shipped_settings(tmp_path, monkeypatch):
    for name in ("codex", "scratch"):
        (tmp_path / name).mkdir()
    monkeypatch.setenv("CODEX_HOME", str(tmp_path / "codex"))
    monkeypatch.setenv("TMPDIR", str(tmp_path / "scratch"))
    work = make_workspace(tmp_path, "--device=host")
    (work / "kernel.cu").write_text(FAST)

    def measure(settings):
        # The record lies under /tmp only in this test.
        settings += "[sandbox_workspace_write]\nexclude_slash_tmp = true\n"
        (tmp_path / "codex/config.toml").write_text(settings)
        words = [
            installed("codex"),
            "sandbox",
            "-c",
            'sandbox_mode="workspace-write"',
            "--",
            "./measure",
        ]
        done = subprocess.run(words, cwd=work, capture_output=True, text=True, check=False)
        return done.stdout + done.stderr

    advice = measure("")
    assert (work / "attempts.log").read_text() == ""
    settings = json.loads((work / ".claude/settings.json").read_text())
    [record] = settings["sandbox"]["filesystem"]["allowWrite"]
    assert f"--add-dir {record}" in advice
    assert os.path.isdir(record)
    verdict = measure(f'[projects.{json.dumps(str(work))}]\ntrust_level = "trusted"\n')
    assert re.search(r"(?m)^correct: ", verdict), verdict


@needs_sandbox
def test_full_the_commands_work_in_claude_codes_sandbox(tmp_path, monkeypatch):
    if not (shutil.which("bwrap") and shutil.which("socat")):
        pytest.skip("Claude Code's sandbox needs the packages bubblewrap and socat")
    work = make_workspace(tmp_path, "--device=host")
    (work / "kernel.cu").write_text(FAST)
    (tmp_path / "claude").mkdir()
    trust = {"projects": {str(work): {"hasTrustDialogAccepted": True}}}
    (tmp_path / "claude/.claude.json").write_text(json.dumps(trust))
    sandbox = {"enabled": True, "failIfUnavailable": True, "allowUnsandboxedCommands": False}
    (tmp_path / "claude/settings.json").write_text(json.dumps({"sandbox": sandbox}))
    with Provider() as provider:
        model = provider.models["claude-opus-5"] = Model(["touch ../outside", "./measure"])
        monkeypatch.setenv("CLAUDE_CONFIG_DIR", str(tmp_path / "claude"))
        monkeypatch.setenv("ANTHROPIC_BASE_URL", provider.url.removesuffix("/v1"))
        monkeypatch.setenv("ANTHROPIC_API_KEY", "unused")
        monkeypatch.setenv("CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC", "1")
        words = [installed("claude"), "Begin.", "--print", "--model=claude-opus-5"]
        words += ["--allowedTools=Bash"]
        subprocess.run(words, cwd=work, stdin=subprocess.DEVNULL, check=True)
        provider.shutdown()
    assert not (tmp_path / "outside").exists(), "the sandbox was on"
    assert "correct: " in (work / "attempts.log").read_text(), model.requests[-1]["messages"][-3:]


def test_a_cluster_evaluates_for_a_workspace(tmp_path):
    with cluster_with(tmp_path, {}, "simulated"):
        address = (tmp_path / "runs/current/address").read_text().strip()
        work = make_workspace(tmp_path, f"--coordinator={address}")
        assert "simulated" in (work / "AGENTS.md").read_text()
        assert run(work, "measure", kernel=FAST)[0] == 0


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["workspace", "suite.yaml", "new"], "write SUITE TASK DIR"),
        (["workspace", "suite.yaml", "double", "."], "exists already"),
        (["workspace", "suite.yaml", "triple", "new"], "triple"),
        (["workspace", "suite.yaml", "double", "new", "--form=model_new"], "KernelBench problem"),
        (["attempt", "verify"], "is not a workspace"),
    ],
)
def test_bad_input_gets_an_error_and_no_folder(tmp_path, words, message):
    (tmp_path / "suite.yaml").write_text(SUITE)
    assert message in command(tmp_path, *words, status=2).stderr
    assert not (tmp_path / "new").exists()


@pytest.mark.parametrize("form", ["launcher", "triton"])
def test_full_an_outline_has_the_form_that_was_asked_for(tmp_path, form):
    status, output = run(make_workspace(tmp_path, "--device=host", f"--form={form}"), "verify")
    assert status == 1
    assert "compile_error" not in output


def test_full_cuda_agents_layout_is_one_candidate(tmp_path):
    (tmp_path / "given/kernels").mkdir(parents=True)
    shutil.copy(SOLUTIONS / "problems/linear_scale_relu.py", tmp_path / "given/model.py")
    joined = (SOLUTIONS / "model_new/cuda_agent.txt").read_text()
    _, *parts = re.split(r"(?m)^(?:#|//) file: (.*)\n", joined)
    for name, text in zip(parts[::2], parts[1::2], strict=True):
        (tmp_path / "given" / name).write_text(text)
    command(tmp_path, "workspace", "given", "work", "--device=host", "--protocol=warpsmith")
    (tmp_path / "work/scratch.cu").write_text("#error This file is no part of the answer.\n")
    status, output = run(tmp_path / "work", "verify")
    assert status == 0, output
    assert "// file: kernels/" in command(tmp_path, "attempt", "best", "work").stdout

    def sources():
        files = [tmp_path / "work/model_new.py", *(tmp_path / "work/kernels").iterdir()]
        return {one.name: one.read_text() for one in files if one.suffix != ".bak"}

    best = tmp_path / "work/best.py"
    assert "class ModelNew" in ast.unparse(ast.parse(best.read_text()))
    answer = command(tmp_path, "attempt", "best", "work").stdout
    assert run(tmp_path / "work", "verify", "best.py")[0] == 0
    assert command(tmp_path, "attempt", "best", "work").stdout == answer

    evaluated = sources()
    shutil.rmtree(tmp_path / "work/kernels")
    (tmp_path / "work/kernels").mkdir()
    (tmp_path / "work/kernels/later.cu").write_text("// This file came later.\n")
    (tmp_path / "work/model_new.py").write_text("broken")
    assert run(tmp_path / "work", "restore", "1")[0] == 0
    assert sources() == evaluated
    assert (tmp_path / "work/kernels/later.cu.bak").exists()
