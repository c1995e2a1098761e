"""A pretrained model, loaded by its name on the hub, goes through every stage and is exported."""

import json

import huggingface_hub
import pytest


def kernel(expression, count):
    """The tiny model's kernels would take a general tokenizer twice as many tokens."""
    launch = f'kernel: k, block: 128, grid: "ceil_div(n, 128 * {count})", args: "x, y, n"'
    return (
        f"/* warpsmith\nlaunches: [{{{launch}}}]\n*/\n"
        "__global__ void k(const float* x, float* y, int n) {\n"
        "  for (int i = blockIdx.x * 128 + threadIdx.x; i < n; i += gridDim.x * 128)\n"
        f"    y[i] = {expression};\n}}\n"
    )


def test_full_smollm2_is_updated_by_every_stage_and_its_export_matches(cluster, recipe):
    try:
        huggingface_hub.hf_hub_download("HuggingFaceTB/SmolLM2-135M-Instruct", "config.json")
    except OSError as error:
        pytest.skip(f"HuggingFaceTB/SmolLM2-135M-Instruct cannot be downloaded: {error}")
    # A CPU has time for the model to learn one first answer and one improvement of each task.
    few = [
        {"task": task, "candidates": [kernel(expression, 1), kernel(expression, 64)]}
        for task, expression in (("scale", "x[i] * 3.0f"), ("relu", "fmaxf(x[i], 0.0f)"))
    ]
    (cluster.folder / "few.jsonl").write_text("\n".join(map(json.dumps, few)))

    policy = {"model": "smol", "max_tokens": 192}
    recipe["policy"].update(policy, max_grad_norm=1)
    recipe["algorithm"].update(learning_rate=2e-5, critic_learning_rate=1e-4)
    recipe["budget"]["evaluations"] = 8
    supervised, single_turn, _, value, _ = recipe["stages"]
    supervised.update(demonstrations="few.jsonl", budget={"evaluations": 24})
    supervised["algorithm"].update(group=2, batch_episodes=2, epochs=6, learning_rate=2e-3)
    value["algorithm"].pop("epochs")
    runs = cluster.submit_recipe(recipe)
    for run in runs:
        history = cluster.finish(run)
        assert any(step["gradient_norm"] > 0 for step in history["steps"]), history["status"]
        assert history["steps"][0]["sampler_gap"] < 1e-3
    with_adapter, without = cluster.export_error(runs[-1], **policy)
    assert with_adapter < 1e-3 < without
