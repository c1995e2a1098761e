"""Checks a reply that spans updates of full weights. tests/servers checks real servers with it."""

from collections.abc import Mapping
from typing import Any

import torch
from transformers import DynamicCache, PreTrainedModel

TOLERANCE = 1e-3


def perturb(model: PreTrainedModel, seed: int) -> PreTrainedModel:
    """Changes every weight, so that keys and values change too."""
    noise = torch.Generator().manual_seed(seed)
    for weight in model.parameters():
        weight.data += 0.05 * torch.randn(weight.shape, generator=noise)
    return model


def spans_of(reply: Any) -> Any:
    """vLLM has the spans in the choice, and SGLang in `metadata`."""
    return reply["choices"][0].get("weight_versions") or reply["metadata"]["weight_versions"]


@torch.no_grad()
def largest_error(
    reply: Any, spans: Any, models: Mapping[str, PreTrainedModel], *, keeps_cache: bool
) -> float:
    """Returns how far a log-probability is from what its span's weights give to the token.

    With `keeps_cache`, a span attends to the keys and values that earlier weights computed.
    """
    choice = reply["choices"][0]
    prompt = reply.get("prompt_token_ids") or choice["prompt_token_ids"]
    sampled = choice.get("token_ids") or choice["response_token_ids"]
    ids, cache, expected = torch.tensor([prompt + sampled]), DynamicCache(), []
    for span in spans:
        cache = cache if keeps_cache else DynamicCache()
        inputs = ids[:, cache.get_seq_length() : len(prompt) + span["end"] - 1]
        logits = models[span["version"]](input_ids=inputs, past_key_values=cache).logits[0]
        tokens = torch.tensor(sampled[span["start"] : span["end"]])
        expected.append(logits[-len(tokens) :].log_softmax(-1).gather(1, tokens[:, None])[:, 0])
    reported = torch.tensor([entry["logprob"] for entry in choice["logprobs"]["content"]])
    return float((torch.cat(expected) - reported).abs().max())


def assert_one_update(
    reply: Any, old: str, new: str, models: Mapping[str, PreTrainedModel], *, keeps_cache: bool
) -> None:
    """Asserts that the reported boundary between the two versions is right to the token."""
    first, second = spans_of(reply)
    assert (first["version"], second["version"]) == (old, new)
    assert (first["start"], first["end"]) == (0, second["start"])
    assert second["end"] == reply["usage"]["completion_tokens"]
    assert largest_error(reply, [first, second], models, keeps_cache=keeps_cache) < TOLERANCE
    later = second["start"] + 1
    shifted = [first | {"end": later}, second | {"start": later}]
    assert largest_error(reply, shifted, models, keeps_cache=keeps_cache) > TOLERANCE
