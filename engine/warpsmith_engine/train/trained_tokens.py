"""Decides which tokens' rows a LoRA run trains (warpsmith_engine.token_rows)."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from warpsmith_engine.token_rows import is_untrained
from warpsmith_engine.train.chat import ChatEncoder
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.protocol import Load

_NAMED_TOKENS = 4  # in a note
_REMEDY = "fine-tune with the embedded server and `export --merge`, or set policy.tuning to full"


class TrainedTokens(NamedTuple):
    ids: list[int]
    note: str = ""


def choose_tokens(
    request: Load, chat: ChatEncoder, base: Any, inherited: Sequence[int], is_fixed: bool
) -> TrainedTokens:
    """Adds the request's tokens to the `inherited` ones, or else the template's untrained tokens.

    With `is_fixed`, a checkpoint has decided. Raises BadRequestError for a token that the run
    cannot train.
    """
    if request.full:
        return TrainedTokens([])
    vocabulary = len(base.get_input_embeddings().weight)
    wanted = chat.single_ids("train_tokens", request.train_tokens or ())
    if beyond := [token for token in wanted if token >= vocabulary]:
        raise BadRequestError(
            f"train_tokens: the model has no row for {_names(chat, beyond)}; call "
            "`resize_token_embeddings`, and save the model"
        )
    if is_fixed and request.weights_only and (missing := sorted({*wanted} - {*inherited})):
        raise BadRequestError(
            f"train_tokens: the checkpoint has no row for {_names(chat, missing)}; export it, and "
            "use the adapter as the base"
        )
    ids = list(inherited) if is_fixed else sorted({*inherited, *wanted})
    can_load = request.server in ("", "embedded")
    if ids and not can_load:
        raise BadRequestError(
            f"the server {request.server} loads no adapter with the rows of {_names(chat, ids)}; "
            f"{_REMEDY}"
        )
    if is_fixed or request.train_tokens is not None:
        return TrainedTokens(ids)
    used = (token for token in chat.template_ids(request.stop_tokens) if token < vocabulary)
    untrained = [token for token in used if token not in ids and is_untrained(base, token)]
    if not untrained:
        return TrainedTokens(ids)
    finding = f"the base model never trained {_names(chat, untrained)}"
    if not can_load:
        return TrainedTokens(ids, f"{finding}, and LoRA alone cannot teach such a token; {_REMEDY}")
    note = (
        f"{finding}, so the adapter also trains their rows; vLLM and SGLang need `export --merge`"
    )
    return TrainedTokens(sorted([*ids, *untrained]), note)


def _names(chat: ChatEncoder, ids: Sequence[int]) -> str:
    names = ", ".join(chat.text_of(token) for token in ids[:_NAMED_TOKENS])
    return names + (f" and {len(ids) - _NAMED_TOKENS} more" if len(ids) > _NAMED_TOKENS else "")
