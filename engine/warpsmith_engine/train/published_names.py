"""Translates between the trained model's module names and those of its published architecture.

The engine trains the causal language model. A base such as Qwen3.5 names a larger architecture in
its configuration, which nests that model beside a vision encoder. PEFT and vLLM skip an adapter's
tensors whose names are not those of the model that they have loaded.
"""

import functools
from dataclasses import dataclass

import torch
import transformers

from warpsmith_engine.models import load_config, load_structure

_ADAPTER_PREFIX = "base_model.model."


@dataclass(frozen=True)
class PublishedNames:
    # The published path of the decoder and of the head, by their trained path, where they differ.
    paths: dict[str, str]

    def published(self, tensor: str) -> str:
        """Returns the name of an adapter's tensor in the published architecture."""
        return _renamed(tensor, self.paths)

    def trained(self, tensor: str) -> str:
        """Is the inverse of `published`, and keeps a name that is already the trained one."""
        return _renamed(tensor, {published: own for own, published in self.paths.items()})


def _renamed(tensor: str, paths: dict[str, str]) -> str:
    for old, new in paths.items():
        if tensor.startswith(prefix := f"{_ADAPTER_PREFIX}{old}."):
            return f"{_ADAPTER_PREFIX}{new}.{tensor.removeprefix(prefix)}"
    return tensor


def _paths(model: transformers.PreTrainedModel) -> tuple[str, str]:
    names = {module: name for name, module in model.named_modules()}
    return names[model.get_decoder()], names[model.get_output_embeddings()]


@functools.cache
def published_names(base: str) -> PublishedNames:
    config, trained = load_config(base), load_structure(base)
    named = getattr(transformers, (config.architectures or [""])[0], None)
    if named in (None, type(trained)) or config.get_text_config() is config:
        return PublishedNames({})
    with torch.device("meta"):
        pairs = zip(_paths(trained), _paths(named._from_config(config)), strict=True)
    return PublishedNames({own: published for own, published in pairs if own != published})
