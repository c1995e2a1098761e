"""Runs a transformers model on packed batches."""

import torch
from torch import Tensor
from transformers import PreTrainedModel

from warpsmith_engine.architecture import attention_windows, model_limits, unsupported
from warpsmith_engine.fused_norm import fuse_rms_norms
from warpsmith_engine.models import attention_for_varying_lengths
from warpsmith_engine.serve.attention import IMPLEMENTATION, PackedBatch
from warpsmith_engine.serve.decode_graphs import DecodeGraphs, recorder_for
from warpsmith_engine.serve.kv_cache import KvCache, next_power_of_two, padded_length
from warpsmith_engine.serve.lora import Adapter, LoraLayers
from warpsmith_engine.serve.weights import copy_weights, read_weights

# The self-test rejects a larger mean error of log-probabilities. Rounding stays well below it.
_SELF_TEST_TOLERANCE = {torch.float32: 1e-3, torch.bfloat16: 0.5}


class ModelRunner:
    """Owns a model, whose attention, norms and linear layers it replaces, and its KV cache."""

    @torch.inference_mode()
    def __init__(self, model: PreTrainedModel) -> None:
        """Raises InputError unless packed decoding reproduces the model's plain forward pass."""
        self._windows = attention_windows(model)
        self.limits = model_limits(model)
        self.cache = KvCache()
        self._model = model
        self._device = model.device
        probe = [(7 * i + 3) % self.limits.vocabulary for i in range(8)]
        inputs = torch.tensor([probe], device=self._device)
        expected = model(input_ids=inputs, use_cache=False).logits[0, -2:].float().log_softmax(-1)
        model.set_attn_implementation(IMPLEMENTATION)
        fuse_rms_norms(model)
        self._lora = LoraLayers(model)
        self._graphs = DecodeGraphs(self._decode_padded, recorder_for(self._device))
        self._self_test(probe, expected)
        self.release()
        self.synchronize()

    def load_adapter(self, path: str) -> Adapter:
        """Reads a PEFT folder into device memory. Raises InputError unless it fits the model."""
        adapter = self._lora.load(path)
        self.synchronize()
        return adapter

    def read_weights(self, path: str) -> dict[str, Tensor]:
        """Returns a checkpoint's tensors, on the CPU. Raises InputError unless they fit."""
        return read_weights(path, self._model)

    def replace_weights(self, weights: dict[str, Tensor]) -> None:
        """Takes over the result of `read_weights`. Running sequences keep their KV cache."""
        # An adapter that is still selected may be merged with the old weights.
        self._drop_adapters()
        copy_weights(weights, self._model)
        self.synchronize()

    def forward(
        self,
        tokens: list[int],
        positions: list[int],
        prompts: list[list[int]],
        adapters: list[Adapter | None],
    ) -> Tensor:
        """Returns the next token's float32 log-probabilities for each row of the cache.

        Row i appends `tokens[i]` at `positions[i]`. Each prompt starts a further row. `adapters`
        has one entry per row. The caller must be in inference mode.
        """
        if prompts or not self._graphs.enabled:
            logits = self._run_eagerly(tokens, positions, prompts, adapters)
        else:
            logits = self._run_graph(tokens, positions, adapters)
        return logits.log_softmax(-1, dtype=torch.float32)

    def release(self) -> None:
        """Drops all adapters. On CUDA it also frees the cache, for programs that share the GPU."""
        self._drop_adapters()
        if self._device.type == "cuda":
            self.cache = KvCache()
            torch.cuda.empty_cache()

    def synchronize(self) -> None:
        """Waits until the device has finished all queued work."""
        if self._device.type == "cuda":
            torch.cuda.synchronize(self._device)

    def _drop_adapters(self) -> None:
        self._lora.select([])
        self._graphs.clear()

    def _run_eagerly(
        self,
        tokens: list[int],
        positions: list[int],
        prompts: list[list[int]],
        adapters: list[Adapter | None],
    ) -> Tensor:
        decoding = len(tokens)
        ids, places, owners = list(tokens), list(positions), adapters[:decoding]
        last = list(range(decoding))
        for prompt, adapter in zip(prompts, adapters[decoding:], strict=True):
            ids += prompt
            places += range(len(prompt))
            owners += [adapter] * len(prompt)
            last.append(len(ids) - 1)
        self._lora.select(owners)
        inputs = torch.tensor([ids, places], device=self._device)
        extent = range(min(positions, default=0), max(positions, default=0) + 1)
        batch = PackedBatch(self.cache, self._windows, inputs[1], extent, list(map(len, prompts)))
        kept = torch.tensor(last, device=self._device) if prompts else 0
        return self._logits(inputs[0], batch, kept)

    def _run_graph(
        self, tokens: list[int], positions: list[int], adapters: list[Adapter | None]
    ) -> Tensor:
        """Pads the batch to one of a few shapes, because each shape needs its own graph.

        A padding row writes position 0 of an unused cache row, which the next prompt overwrites.
        """
        rows, length = self._graphs.shape_for(
            next_power_of_two(len(tokens)), padded_length(max(positions) + 1), self._placement()
        )
        padding = [0] * (rows - len(tokens))
        self.cache.reserve(rows, length)
        self._lora.select(adapters + adapters[-1:] * len(padding))
        inputs = torch.tensor([tokens + padding, positions + padding], device=self._device)
        return self._graphs.run(inputs, length, self._placement())[: len(tokens)]

    def _placement(self) -> object:
        return self.cache.placement, self._lora.placement

    def _decode_padded(self, inputs: Tensor, length: int) -> Tensor:
        batch = PackedBatch(self.cache, self._windows, inputs[1], range(length), [])
        return self._logits(inputs[0], batch, 0)

    def _logits(self, ids: Tensor, batch: PackedBatch, kept: Tensor | int) -> Tensor:
        self._lora.rows.kept = kept if isinstance(kept, Tensor) else None
        with attention_for_varying_lengths():
            logits: Tensor = self._model(
                input_ids=ids[None],
                position_ids=batch.positions[None],
                use_cache=False,
                logits_to_keep=kept,
                packed_batch=batch,
            ).logits
        return logits[0]

    def _self_test(self, probe: list[int], expected: Tensor) -> None:
        """Prefills and decodes `probe` behind another sequence, which must not affect it."""
        other = probe[:2:-1]
        try:
            first = self.forward([], [], [other, probe[:-1]], [None, None])[1]
            second = self.forward(probe[-1:] * 2, [len(other), len(probe) - 1], [], [None, None])[1]
        except (TypeError, AttributeError, IndexError, ValueError) as error:
            raise unsupported(self._model, f"it cannot run on a packed batch ({error})") from error
        difference = float((torch.stack([first, second]) - expected).abs().mean())
        if not difference <= _SELF_TEST_TOLERANCE[self._model.dtype]:
            raise unsupported(
                self._model, f"packed decoding changes its log-probabilities by {difference:.2g}"
            )
