"""Rows of the embedding matrix and the output head that an adapter replaces.

LoRA below the head cannot single out a token whose row equals another's, as the rows of new and
untrained tokens do. The files follow PEFT's `trainable_token_indices`, and hold whole rows.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any, NamedTuple

import torch
from torch import Tensor
from torch.nn.functional import linear

_PREFIX, _SUFFIX = "base_model.model.", ".token_adapter.trainable_tokens_delta"
_OPTION = "trainable_token_indices"
# A row is untrained if another one is this close, relative to its median distance from all rows.
_UNTRAINED_DISTANCE = 0.05
_CHUNK_ROWS = 8192


class RowUpdate(NamedTuple):
    ids: Tensor
    differences: Tensor
    """It has one row per id: the adapter's minus the base model's."""
    mask: Tensor | None = None
    """It is [token, id], and 1 where the token's adapter has that row. None stands for all ones."""


def token_tables(model: Any) -> dict[str, Any]:
    """Returns the embedding and the head by name. A head that is tied to the former is left out."""
    embedding, head = model.get_input_embeddings(), model.get_output_embeddings()
    tables = (embedding,) if head.weight is embedding.weight else (embedding, head)
    names = {module: name for name, module in model.named_modules()}
    return {names[table]: table for table in tables}


def rows_name(table: str) -> str:
    return f"{_PREFIX}{table}{_SUFFIX}"


def rows_config(tensors: Iterable[str], ids: Sequence[int], nested: bool) -> dict[str, Any]:
    """Returns the entry of adapter_config.json for any rows among these tensors.

    PEFT matches a table by its suffix, so a `nested` model's short names fit both of its classes.
    """
    tables = [name[len(_PREFIX) : -len(_SUFFIX)] for name in tensors if name.endswith(_SUFFIX)]
    if nested:
        tables = [table.rpartition(".")[2] for table in tables]
    return {_OPTION: dict.fromkeys(tables, list(ids))} if tables else {}


def configured_ids(config: dict[str, Any], table: str, shape: Sequence[int]) -> list[int]:
    """Returns the ids of an adapter's rows for a table. Raises ValueError for bad ones."""
    ids = config.get(_OPTION)
    if isinstance(ids, dict):
        ids = next((each for key, each in ids.items() if table.endswith(key)), None)
    if not isinstance(ids, list) or not all(type(i) is int and 0 <= i < shape[0] for i in ids):
        raise ValueError(f"{_OPTION} does not list tokens of {table}")
    return ids


@torch.no_grad()
def is_untrained(model: Any, token: int) -> bool:
    """Returns whether the token's row of the embedding or the head nearly equals another row."""
    for table in token_tables(model).values():
        row = table.weight[token].float()
        chunks = table.weight.split(_CHUNK_ROWS)
        distances = torch.cat([(chunk.float() - row).norm(dim=1) for chunk in chunks])
        if int((distances <= _UNTRAINED_DISTANCE * distances.median()).sum()) > 1:
            return True
    return False


def install_row_updates(model: Any, update_of: Callable[[str, bool], RowUpdate | None]) -> None:
    """Adds updates to the outputs of the embedding and the head.

    `update_of` takes the name of a table, and whether the head asks for it.
    """
    names = list(token_tables(model))
    embed, project = partial(update_of, names[0], False), partial(update_of, names[-1], True)
    model.get_input_embeddings().register_forward_hook(partial(_embed, embed))
    model.get_output_embeddings().register_forward_hook(partial(_project, project))


def _embed(
    update_of: Callable[[], RowUpdate | None], table: Any, inputs: Any, outputs: Tensor
) -> Tensor:
    if (update := update_of()) is None:
        return outputs
    chosen = (inputs[0][..., None] == update.ids).to(outputs.dtype)
    if update.mask is not None:
        chosen = chosen * update.mask
    # Gemma's embedding scales its rows.
    scale: float | Tensor = getattr(table, "embed_scale", 1.0)
    changes: Tensor = chosen @ (update.differences * scale).to(outputs.dtype)
    return outputs + changes


def _project(
    update_of: Callable[[], RowUpdate | None], _head: Any, inputs: Any, logits: Tensor
) -> Tensor:
    if (update := update_of()) is None:
        return logits
    changes = linear(inputs[0], update.differences.to(logits.dtype))
    return logits.index_add(
        -1, update.ids, changes if update.mask is None else changes * update.mask
    )
