"""A vLLM platform plugin that runs the CUDA wheel on a CPU. The .dist-info folder registers it.

vLLM's CPU backend needs compiled operators that the wheel lacks. This module supplies those of a
decoder-only model in plain PyTorch, with the positional arguments of the pinned version. It does
not support speculative decoding, allowed or minimum tokens, prompt log-probabilities, sliding
windows, attention sinks, ALiBi or soft caps.
"""

from collections.abc import Callable, Iterator

import torch
from torch import Tensor
from vllm.platforms.cpu import CpuPlatform
from vllm.platforms.interface import CpuArchEnum

_OPERATORS: list[Callable[..., object]] = []


def platform() -> str:
    return f"{__name__}.TorchCpuPlatform"


class TorchCpuPlatform(CpuPlatform):
    simple_compile_backend = "eager"

    @classmethod
    def get_cpu_architecture(cls) -> CpuArchEnum:
        # On x86, vLLM requires triton-cpu. Elsewhere it has a model runner without Triton.
        return CpuArchEnum.OTHER

    @classmethod
    def import_kernels(cls) -> None:
        for function in _OPERATORS:
            setattr(torch.ops._C, function.__name__, function)


def _operator(function: Callable[..., object]) -> Callable[..., object]:
    _OPERATORS.append(function)
    return function


def _requests(rows: Tensor, query_starts: Tensor) -> Iterator[tuple[int, int, int]]:
    """Yields each request's row in the runner's state and the bounds of its tokens in the batch."""
    bounds = query_starts.tolist()
    return zip(rows.tolist(), bounds, bounds[1:], strict=False)


@_operator
def init_cpu_memory_env(*_: object) -> None:
    """The tests bind no memory to NUMA nodes."""


@_operator
def get_scheduler_metadata(*_: object) -> None:
    """The attention below needs no schedule."""


@_operator
def prepare_prefill_inputs_cpu(
    input_ids: Tensor,
    _next_tokens: Tensor,
    rows: Tensor,
    query_starts: Tensor,
    all_tokens: Tensor,
    prefill_lengths: Tensor,
    computed: Tensor,
) -> None:
    for row, start, end in _requests(rows, query_starts):
        done = int(computed[row])
        if done < prefill_lengths[row]:
            input_ids[start:end] = all_tokens[row, done : done + end - start]


@_operator
def prepare_pos_seq_lens_cpu(
    rows: Tensor, query_starts: Tensor, computed: Tensor, positions: Tensor, lengths: Tensor
) -> None:
    lengths.zero_()
    for index, (row, start, end) in enumerate(_requests(rows, query_starts)):
        done = int(computed[row])
        lengths[index] = done + end - start
        positions[start:end] = torch.arange(done, done + end - start)


@_operator
def combine_sampled_and_draft_tokens_cpu(
    input_ids: Tensor,
    rows: Tensor,
    last_sampled: Tensor,
    query_starts: Tensor,
    lengths: Tensor,
    prefill_lengths: Tensor,
    _drafts: Tensor,
    _logit_starts: Tensor,
    logit_count: int,
    new_tokens: int,
) -> Tensor:
    """Feeds each decoding request its last token. Returns the positions that need logits."""
    count = len(rows)
    if logit_count != count or new_tokens != 1:
        raise NotImplementedError("the CPU shim does not support speculative decoding")
    last = query_starts[1 : count + 1].long() - 1
    decoding = lengths[:count] > prefill_lengths[rows]
    input_ids[last[decoding]] = last_sampled.view(-1)[rows[decoding]].to(input_ids.dtype)
    return last


@_operator
def post_update_cpu(
    rows: Tensor,
    computed: Tensor,
    last_sampled: Tensor,
    token_counts: Tensor | None,
    sampled: Tensor,
    sampled_counts: Tensor,
    rejected_counts: Tensor,
    query_starts: Tensor,
    all_tokens: Tensor,
    total_lengths: Tensor,
) -> None:
    """Appends each sampled token to its request's state."""
    for index, (row, start, end) in enumerate(_requests(rows, query_starts)):
        if row < 0:
            continue
        computed[row] += end - start - int(rejected_counts[index])
        if sampled_counts[index] > 0:
            token = int(sampled[index, 0])
            last_sampled[row] = token
            all_tokens[row, int(total_lengths[row])] = token
            total_lengths[row] += 1
            if token_counts is not None:
                token_counts[row, token] += 1


@_operator
def gather_block_table_cpu(
    table: Tensor, output: Tensor, rows: Tensor, block_counts: Tensor, _row_count: int
) -> None:
    for index, row in enumerate(rows.tolist()):
        count = int(block_counts[row])
        output[index, :count] = table[row, :count]


@_operator
def compute_slot_mapping_cpu(
    table: Tensor,
    slots: Tensor,
    rows: Tensor,
    query_starts: Tensor,
    positions: Tensor,
    block_size: int,
    enabled: bool,
    padding: int,
) -> None:
    slots.fill_(padding)
    if not enabled:
        return
    for row, start, end in _requests(rows, query_starts):
        own = positions[start:end]
        slots[start:end] = table[row, own // block_size].long() * block_size + own % block_size


@_operator
def apply_logit_bias_cpu(
    logits: Tensor,
    rows: Tensor,
    _positions: Tensor,
    _allowed_counts: Tensor,
    _allowed_tokens: Tensor,
    counts: Tensor,
    tokens: Tensor,
    biases: Tensor,
    *_: object,
) -> None:
    for scores, row in zip(logits, rows.tolist(), strict=False):
        count = int(counts[row])
        scores[tokens[row, :count].long()] += biases[row, :count]


@_operator
def gumbel_sample_cpu(
    logits: Tensor,
    rows: Tensor,
    temperatures: Tensor,
    seeds: Tensor,
    positions: Tensor,
    apply_temperature: bool,
    *_: object,
) -> Tensor:
    """Samples with the Gumbel-max trick. The noise depends on the seed and the position."""
    scores = logits.to(torch.float64, copy=True)
    generator = torch.Generator()
    for score, row, position in zip(scores, rows.tolist(), positions.tolist(), strict=False):
        if temperatures[row] == 0:
            continue
        if apply_temperature:
            score /= temperatures[row]
        generator.manual_seed(hash((int(seeds[row]), position)))
        score -= torch.empty_like(score).exponential_(generator=generator).log()
    return scores.argmax(-1)


@_operator
def cpu_attn_reshape_and_cache(
    key: Tensor, value: Tensor, key_cache: Tensor, value_cache: Tensor, slots: Tensor, *_: object
) -> None:
    """Writes to the paged caches, whose shape is [blocks, heads, block size, head size]."""
    used = (slots >= 0).nonzero().squeeze(1)
    block, offset = slots[used] // key_cache.shape[2], slots[used] % key_cache.shape[2]
    key_cache[block, :, offset] = key[used]
    value_cache[block, :, offset] = value[used]


@_operator
def cpu_attention_with_kv_cache(
    query: Tensor,
    key_cache: Tensor,
    value_cache: Tensor,
    output: Tensor,
    query_starts: Tensor,
    lengths: Tensor,
    scale: float,
    causal: bool,
    alibi: Tensor | None,
    window: int,
    table: Tensor,
    soft_cap: float,
    _schedule: None,
    sinks: Tensor | None,
    *_: object,
) -> None:
    if not causal or alibi is not None or sinks is not None or soft_cap or window != -1:
        raise NotImplementedError("the CPU shim supports only plain causal attention")
    for blocks, (length, start, end) in zip(table, _requests(lengths, query_starts), strict=False):
        used = blocks[: -(-length // key_cache.shape[2])]
        key, value = (
            cache[used].transpose(0, 1).flatten(1, 2)[None, :, :length]
            for cache in (key_cache, value_cache)
        )
        visible = torch.ones(end - start, length, dtype=torch.bool).tril(length - (end - start))
        attended = torch.nn.functional.scaled_dot_product_attention(
            query[None, start:end].transpose(1, 2),
            key,
            value,
            visible,
            scale=scale,
            enable_gqa=True,
        )
        output[start:end] = attended[0].transpose(0, 1)
