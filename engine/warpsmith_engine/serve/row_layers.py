"""Applies the token rows of a batch's adapters to the embedding and the output head."""

from collections.abc import Sequence
from typing import Any

import torch
from torch import Tensor

from warpsmith_engine.token_rows import (
    RowUpdate,
    configured_ids,
    install_row_updates,
    rows_name,
    token_tables,
)


class RowLayers:
    def __init__(self, model: Any) -> None:
        self._tables = token_tables(model)
        # Each table has its adapters' rows, and for each row its adapter's first column in `mask`.
        self._stacked: dict[str, tuple[RowUpdate, Tensor]] = {}
        self.mask: Tensor | None = None
        """It is [token, stacked rank], as for the LoRA layers."""
        self.kept: Tensor | None = None
        """The head computes only these tokens, or all of them."""
        install_row_updates(model, self._update)

    def take(self, tensors: dict[str, Tensor], config: dict[str, Any]) -> dict[str, RowUpdate]:
        """Removes an adapter's rows from its tensors. Raises ValueError unless they fit."""
        updates = {}
        for name, table in self._tables.items():
            if (rows := tensors.pop(rows_name(name), None)) is None:
                continue
            listed = configured_ids(config, name, table.weight.shape)
            ids = torch.tensor(listed, dtype=torch.int64, device=table.weight.device)
            original = table.weight[ids].detach().float()
            if rows.shape != original.shape or not rows.isfinite().all():
                raise ValueError(f"{name} needs finite rows of shape {tuple(original.shape)}")
            updates[name] = RowUpdate(ids, rows.to(original) - original)
        return updates

    def use(self, adapters: Sequence[tuple[int, dict[str, RowUpdate]]]) -> None:
        """Takes the rank and the rows of each adapter, in the order of the mask's columns."""
        self._stacked = {}
        for name in self._tables:
            parts, column = [], 0
            for rank, rows in adapters:
                if update := rows.get(name):
                    parts.append((*update[:2], torch.full_like(update.ids, column)))
                column += rank
            if parts:
                ids, differences, columns = (torch.cat(each) for each in zip(*parts, strict=True))
                self._stacked[name] = (RowUpdate(ids, differences), columns)

    def _update(self, table: str, for_head: bool) -> RowUpdate | None:
        if table not in self._stacked:
            return None
        update, columns = self._stacked[table]
        if self.mask is None:
            return update
        mask = self.mask[self.kept] if for_head and self.kept is not None else self.mask
        return update._replace(mask=mask[:, columns])
