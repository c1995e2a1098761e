"""Reads what the embedded server must know of an architecture, and rejects unsupported ones."""

from dataclasses import dataclass

from transformers import PreTrainedModel

from warpsmith_engine.errors import InputError


@dataclass(frozen=True)
class ModelLimits:
    """The longest sequence, the number of embeddings, and the model's end-of-sequence ids."""

    context: int
    vocabulary: int
    eos_ids: frozenset[int]


def unsupported(model: PreTrainedModel, reason: str) -> InputError:
    """Returns the error that rejects the architecture of `model` by name."""
    return InputError(
        f"the embedded server does not support {type(model).__name__}: {reason}; serve this model "
        "with vLLM or SGLang"
    )


def attention_windows(model: PreTrainedModel) -> list[int | None]:
    """Returns each layer's sliding window, or None for full attention.

    Raises InputError for layers of any other kind, such as recurrent ones.
    """
    if not model.is_backend_compatible() or not model._supports_sdpa:
        raise unsupported(model, "it does not use transformers' standard attention interface")
    config = model.config.get_text_config()
    window = getattr(config, "sliding_window", None)
    kinds = getattr(config, "layer_types", None)
    if kinds is None:
        return [window] * int(config.num_hidden_layers)
    if other := set(kinds) - {"full_attention", "sliding_attention"}:
        raise unsupported(model, f"it has layers of type {min(other)}")
    return [window if kind == "sliding_attention" else None for kind in kinds]


def model_limits(model: PreTrainedModel) -> ModelLimits:
    """Returns the limits of `model`. Raises InputError if it states no context length."""
    config = model.config.get_text_config()
    context = getattr(config, "max_position_embeddings", None)
    if context is None:
        raise unsupported(model, "its configuration has no max_position_embeddings")
    rope = getattr(config, "rope_parameters", None) or {}
    if rope.get("rope_type") == "longrope":
        # Past this length, LongRoPE would switch frequencies for every sequence of the batch.
        context = rope["original_max_position_embeddings"]
    eos = model.generation_config.eos_token_id
    eos_ids = [] if eos is None else [eos] if isinstance(eos, int) else eos
    return ModelLimits(context, config.vocab_size, frozenset(eos_ids))
