"""The least time in which any scheduler could sample and evaluate replies, and train episodes."""

from collections.abc import Sequence

from scenarios import Hardware
from workload import Reply


def least_seconds(hardware: Hardware, replies: Sequence[Reply], episodes: int) -> dict[str, float]:
    """Returns the time that each role needs if it is always busy.

    A decode step samples at most one token per slot, and the contexts of its sequences fit in the
    KV cache. Both facts limit the number of steps from below. Only the prompt tokens that no
    earlier request contained need a prefill, so the bound assumes a perfect prefix cache.
    """
    tokens = sum(reply.tokens for reply in replies)
    context_reads = sum(one.tokens * (one.prompt_tokens + one.tokens / 2) for one in replies)
    steps = max(tokens / hardware.slots, context_reads / hardware.kv_tokens)
    decode_s = steps * hardware.empty_step_s + tokens * hardware.sequence_step_s
    prefill_s = sum(reply.new_tokens for reply in replies) / hardware.prefill_tokens_per_s
    return {
        "servers": (decode_s + prefill_s) / hardware.replicas,
        "evaluators": len(replies) * hardware.evaluation_s / hardware.evaluators,
        "trainer": episodes * hardware.train_s_per_episode,
    }
