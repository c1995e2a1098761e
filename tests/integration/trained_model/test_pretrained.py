"""A pretrained model, loaded by its name on the hub, goes through every stage and is exported."""

import json

import huggingface_hub
import pytest


def test_full_smollm2_is_updated_by_every_stage_and_its_export_matches(cluster, recipe):
    try:
        huggingface_hub.hf_hub_download("HuggingFaceTB/SmolLM2-135M-Instruct", "config.json")
    except OSError as error:
        pytest.skip(f"HuggingFaceTB/SmolLM2-135M-Instruct cannot be downloaded: {error}")
    # A CPU has time for the model to learn one first answer and one improvement of each task.
    lines = (cluster.folder / "tiny/demonstrations.jsonl").read_text().splitlines()
    few = {episode["task"]: episode for episode in map(json.loads, lines)}
    (cluster.folder / "few.jsonl").write_text("\n".join(map(json.dumps, few.values())))

    policy = {"model": "smol", "max_tokens": 192}
    recipe["policy"].update(policy, max_grad_norm=1)
    recipe["algorithm"].update(learning_rate=2e-5, critic_learning_rate=1e-4)
    recipe["budget"]["evaluations"] = 8
    supervised, single_turn, _, value, _ = recipe["stages"]
    supervised.update(demonstrations="few.jsonl", budget={"evaluations": 24})
    supervised["algorithm"].update(group=2, batch_episodes=2, epochs=6, learning_rate=2e-3)
    single_turn["algorithm"].pop("learning_rate")
    value["algorithm"].pop("epochs")
    runs = cluster.submit_recipe(recipe)
    for run in runs:
        history = cluster.finish(run)
        assert any(step["gradient_norm"] > 0 for step in history["steps"]), history["status"]
        assert history["steps"][0]["sampler_gap"] < 1e-3
    with_adapter, without = cluster.export_error(runs[-1], **policy)
    assert with_adapter < 1e-3 < without
