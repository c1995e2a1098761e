"""Weights reach replicas and SGLang through their pullers, and a failed update holds the run."""

import re
import shutil
import subprocess
from pathlib import Path

import psutil
import yaml
from conftest import PROGRAM, TINY, local_cluster
from fake_sglang import ADMIN_KEY, NO_ADMIN_KEY
from transformers import AutoTokenizer

from processes import await_

SGLANG = {"model": "sglang", "max_sampler_gap": 100}  # The fake's log-probabilities are made up.


def test_a_refused_adapter_holds_the_run_until_sglang_takes_it(cluster, sglang):
    sglang.most_loads = 1
    run = cluster.submit(12, SGLANG, turns=1, staleness=0)
    await_("the hold", lambda: "--max-lora-rank" in cluster.call("status", run))
    held = cluster.client.run(run)
    assert (held["state"], held["finished_evaluations"]) == ("running", 4)

    with sglang.lock:
        sglang.most_loads = None
        sglang.adapters.clear()  # The server has restarted.
    history = cluster.finish(run)
    assert history["status"]["infrastructure_evaluations"] == 0
    assert [point["step"] for point in history["evaluations"]] == sorted([*range(3)] * 4)
    assert None not in sglang.sampled_with
    assert len(set(sglang.sampled_with)) == 3
    tokenizer = AutoTokenizer.from_pretrained(cluster.folder / "tiny")
    assert tokenizer.convert_ids_to_tokens(sglang.stop_ids) == ["<|user|>"]
    await_("older adapters to be unloaded", lambda: len(sglang.adapters) == 1)


def test_a_run_completes_after_the_socket_folder_was_cleaned_out(tmp_path, cluster):
    models = {"tiny": TINY | {"base": str(cluster.folder / "tiny")}}
    models["tiny"]["prompts"] = str(cluster.folder / "tiny/prompts")
    with local_cluster(tmp_path, models) as own:
        children = psutil.Process(own.pid).children()
        learner = next(child for child in children if "learner" in child.name())
        folder = Path(learner.environ()["WARPSMITH_MODEL_SOCKETS"])
        run = own.submit(12, turns=1, staleness=0)
        await_("an evaluation", lambda: own.client.run(run)["finished_evaluations"], 600)
        shutil.rmtree(folder)
        assert own.finish(run)["status"]["trajectories_consumed"] == 12
        assert folder.stat().st_mode & 0o777 == 0o700


def test_full_sglang_takes_full_weights_once_it_has_an_admin_key(cluster, sglang):
    sglang.admin_key = None
    run = cluster.submit(24, {**SGLANG, "tuning": "full"}, turns=1, staleness=0)
    await_("the hold", lambda: "--admin-api-key" in cluster.call("status", run))
    command = [PROGRAM, "run", "--follow", str(run)]
    with subprocess.Popen(command, cwd=cluster.folder, stdout=subprocess.PIPE, text=True) as follow:
        line = follow.stdout.readline()
        sglang.admin_key = ADMIN_KEY
        summary = follow.stdout.read()
    assert "start SGLang with --admin-api-key" in line and NO_ADMIN_KEY in line
    assert "24 trajectories trained, 0 stale, 0 dropped" in summary
    assert f"warpsmith-model-{run}-" in sglang.weight_version

    plain = {"run": "plain", "suites": ["two.yaml"], "budget": {"evaluations": 2}, "device": "host"}
    [run] = cluster.submit_recipe(plain | {"policy": {"kind": "llm", "model": "sglang"}})
    assert cluster.finish(run)["status"]["infrastructure_evaluations"] == 0
    assert sglang.weight_version.endswith("/tiny"), "a run without training samples the base"


def test_full_doctor_reports_each_servers_problem(cluster, sglang):
    external = f"base = './tiny'\ndialect = 'sglang'\nurl = '{sglang.url}'\n"
    (cluster.folder / "doctor.toml").write_text(
        "[embedded]\nbase = './tiny'\ntrain_device = 'cpu'\nserver_device = 'cpu'\n"
        f"[locked]\n{external}key_file = 'admin_key'\n"
        f"[keyless]\n{external}key_file = 'absent'\n"
        f"[followed]\ndialect = 'sglang'\nurl = '{sglang.url}'\n"
        "key_file = 'key'\ncheckpoints = '.'\n"
    )
    table = cluster.call("doctor", "--models", "doctor.toml", status=3)
    for row in [
        "ok +embedded token ids",
        "ok +embedded sampler gap",
        "ok +embedded tuning: lora",
        "ok +embedded tuning: full",
        "LACKS +locked key .*--api-key",
        "LACKS +keyless key .*key_file",
        "note +followed tools .*--tool-call-parser",
        "LACKS +followed admin key .*--admin-api-key",
    ]:
        assert re.search(row, table), table
    assert "absent.toml" in cluster.call("doctor", "--models", "absent.toml", status=2)


def test_full_a_stage_without_usable_data_stops_the_recipe(cluster, sglang, recipe):
    sglang.rewards_differ = False
    recipe["policy"].update(SGLANG)
    runs = cluster.submit_recipe(recipe, "--stages", "single_turn,ppo")
    said = cluster.call("run", "--follow", runs[1], status=1)
    sglang.rewards_differ = True
    assert f"an earlier stage (run {runs[0]}) failed" in said
    assert "no usable data: the episodes of every group had equal rewards" in said
    assert cluster.client.run(runs[1])["admitted_evaluations"] == 0


def test_full_all_weights_are_trained_and_pushed_to_both_replicas(cluster):
    policy = {"model": "replicated", "tuning": "full"}
    run = cluster.submit(40, policy, learning_rate=1e-4, staleness=0)
    steps = cluster.finish(run)["steps"]
    assert sum(step["gradient_norm"] > 0 for step in steps) >= 2
    assert all(step["sampler_gap"] < 1e-4 for step in steps), "each batch had the newest weights"
    for puller in ("puller-replicated", "puller-replicated.1"):
        assert (cluster.state / f"logs/{puller}.log").read_text().count("weights_loaded") >= 4
    trained, base = cluster.export_error(run, **policy)
    assert trained < 1e-3 < base


def test_full_an_adapter_run_gets_the_base_model_back(cluster):
    cluster.finish(
        cluster.submit(32, {"model": "replicated", "tuning": "full"}, learning_rate=1e-4)
    )
    first = cluster.finish(cluster.submit(32, {"model": "replicated"}))["steps"][0]
    assert first["sampler_gap"] < 1e-4
    assert "base_restored" in (cluster.state / "logs/puller-replicated.log").read_text()


def test_an_adapter_run_trains_on_while_two_rounds_sample_their_own_versions(cluster, sglang):
    suite = yaml.safe_load((cluster.folder / "two.yaml").read_text())
    suite["suite"] = "unseen"
    for task in suite["tasks"]:
        task["reference"] = task["reference"].replace("return ", "return 1.0 * ")
    (cluster.folder / "unseen.yaml").write_text(yaml.safe_dump(suite, sort_keys=False))
    spec = yaml.safe_load((cluster.folder / cluster.run_file(24, SGLANG, turns=2)).read_text())
    spec["validation"] = {"suites": ["unseen.yaml"], "every_steps": 100, "samples": 1}
    with sglang.holding("1.0 * ") as held:
        [run] = cluster.submit_recipe(spec)
        await_("the last step", lambda: cluster.client.run(run)["version"]["step"] == 3)
        await_("the requests of both rounds", lambda: len(set(sglang.delayed)) == 2)
        assert cluster.client.run(run)["validation"]["running"]["version"]["step"] == 0
        with sglang.lock:
            sglang.adapters.clear()  # The server has restarted.
    rounds = cluster.finish(run)["validations"]
    assert [(one["version"]["step"], one["evaluations"]) for one in rounds] == [(0, 4), (3, 4)]
    steps = [int(name.rpartition(".")[2]) for name in held]
    assert sorted(steps) == [0] * 4 + [3] * 4
