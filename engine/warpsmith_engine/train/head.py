"""The output head, applied to a chunk of hidden states at a time."""

from collections.abc import Iterator
from typing import Any

import torch

from warpsmith_engine.train.errors import BadRequestError

_CHUNK_LOGITS = 2**26
_CHUNK_TOKENS = 512


class Head:
    """Reproduces a model's logits from its decoder's output, with scaling and soft-capping."""

    def __init__(self, model: Any) -> None:
        config = model.config.get_text_config()
        self._linear = model.get_output_embeddings()
        self._scale = float(
            (getattr(config, "logit_scale", None) or 1)
            * (getattr(config, "lm_head_multiplier", None) or 1)
            / (getattr(config, "logits_scaling", None) or 1)
        )
        self._cap: float | None = getattr(config, "final_logit_softcapping", None)
        self.vocabulary: int = self._linear.out_features

    def chunks(self, tokens: int) -> Iterator[slice]:
        """Returns at least one chunk, so that the head gets a gradient on every rank."""
        size = min(_CHUNK_TOKENS, _CHUNK_LOGITS // self.vocabulary)
        return (slice(start, start + size) for start in range(0, max(tokens, 1), size))

    def log_softmax(self, hidden: torch.Tensor) -> torch.Tensor:
        """Returns float32 log-probabilities over the vocabulary."""
        logits = self._linear(hidden.to(self._linear.weight.dtype))
        return self._transform(logits.float()).log_softmax(dim=-1)

    @torch.no_grad()
    def verify(self, model: Any, device: torch.device) -> None:
        """Refuses a model whose own forward pass computes the logits in any other way."""
        seen: dict[str, torch.Tensor] = {}
        # Large logits reveal a soft cap that the model's real logits might not reach.
        probe = torch.linspace(-100, 100, self.vocabulary, device=device).expand(1, 2, -1)

        def record_decoder(_module: Any, _inputs: Any, output: Any) -> None:
            seen["decoder"] = output[0]

        def replace_logits(_module: Any, inputs: Any, _output: Any) -> torch.Tensor:
            seen["head"] = inputs[0]
            return probe.clone()

        with (
            model.base_model.register_forward_hook(record_decoder),
            self._linear.register_forward_hook(replace_logits),
        ):
            logits = model(input_ids=torch.tensor([[1, 2]], device=device), use_cache=False).logits
        if not (
            len(seen) == 2
            and torch.equal(seen["decoder"].to(seen["head"].dtype), seen["head"])
            and logits.shape == probe.shape
            and torch.allclose(logits.float(), self._transform(probe), rtol=1e-4, atol=1e-4)
        ):
            raise BadRequestError(
                f"{type(model).__name__} cannot be trained: it computes its logits in a way that "
                "the engine does not reproduce; choose another architecture"
            )

    def _transform(self, logits: torch.Tensor) -> torch.Tensor:
        if self._scale != 1:
            logits = logits * self._scale
        return torch.tanh(logits / self._cap) * self._cap if self._cap else logits
