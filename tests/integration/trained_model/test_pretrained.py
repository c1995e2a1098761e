"""A pretrained model, loaded by its name on the hub, is sampled, updated and exported."""

import huggingface_hub
import pytest


def test_full_smollm2_is_updated_and_its_export_matches_the_sampler(cluster):
    try:
        huggingface_hub.hf_hub_download("HuggingFaceTB/SmolLM2-135M-Instruct", "config.json")
    except OSError as error:
        pytest.skip(f"HuggingFaceTB/SmolLM2-135M-Instruct cannot be downloaded: {error}")
    policy = {"model": "smol", "max_tokens": 24}
    # This model writes no kernels, so its rewards are all equal and the entropy bonus drives it.
    # The update is so large that the second, stale batch exceeds max_sampler_gap without harm.
    run = cluster.submit(16, policy, advantage="trloo", entropy=0.1, learning_rate=1e-3)
    first = cluster.finish(run)["steps"][0]
    assert first["gradient_norm"] > 0
    assert first["sampler_gap"] < 1e-3
    with_adapter, without = cluster.export_error(run, **policy)
    assert with_adapter < 1e-3 < without
