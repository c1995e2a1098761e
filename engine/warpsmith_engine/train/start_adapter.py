"""Starts training from the PEFT adapter that a request names as its `base`.

A LoRA run continues that adapter, so its exports and servers need only the adapter's base model.
Full training merges it.
"""

import re
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

import torch
from peft import LoraConfig, PeftModel
from peft.tuners.lora import LoraLayer
from peft.tuners.tuners_utils import check_target_module_exists
from peft.utils import ModulesToSaveWrapper
from safetensors import SafetensorError
from safetensors.torch import load_file

from warpsmith_engine.models import adapter_tokenizer, load_tokenizer
from warpsmith_engine.peft_folder import WEIGHTS_FILE, PeftFolder, changed_base_problem, lora_size
from warpsmith_engine.token_rows import configured_ids, rows_name, token_tables
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.layout import Layout, factor_names
from warpsmith_engine.train.protocol import Load
from warpsmith_engine.train.published_names import published_names

_WHOLE_TABLE_ADAPTERS = (LoraLayer, ModulesToSaveWrapper)


@dataclass(frozen=True)
class StartAdapter:
    """Methods raise BadRequestError for an adapter that the engine cannot continue."""

    source: PeftFolder

    def adopted(self, request: Load) -> Load:
        """Returns the request with the adapter's base model, chat template, rank and alpha."""
        own, base = adapter_tokenizer(self.source), self.source.base
        plain = load_tokenizer(base, needs_template=False)
        if own.get_vocab() != plain.get_vocab():
            raise self._refusal("its tokenizer has other tokens than its base model's")
        template = own.chat_template
        if isinstance(template, str) and template != plain.chat_template:
            request = replace(request, chat_template=request.chat_template or template)
        if request.full:
            return replace(request, base=base)
        try:
            rank, scale = lora_size(self.source.config)
        except ValueError as error:
            raise self._refusal(str(error)) from error
        return replace(request, base=base, lora_rank=rank, lora_alpha=round(scale * rank, 9))

    def targets(self, layout: Layout) -> list[str]:
        """Returns the short names of the adapted layers."""
        adapted = [name for name in layout.linears if factor_names(name)[0] in self._tensors]
        if not adapted:
            raise self._refusal(f"it adapts no linear layer of {self.source.base}")
        config = LoraConfig.from_peft_type(**self.source.config)
        if config.target_modules not in (None, "all-linear"):
            for name in adapted:
                if not check_target_module_exists(config, name):
                    raise self._refusal(
                        f"it has tensors for {name}, which target_modules, exclude_modules or "
                        "layers_to_transform leaves out"
                    )
        return sorted({name.rpartition(".")[2] for name in adapted})

    def token_ids(self, layout: Layout) -> list[int]:
        return sorted({i for ids in self._ids_of_rows(layout).values() for i in ids})

    @torch.no_grad()
    def copy_to(self, trainable: dict[str, torch.nn.Parameter], layout: Layout) -> None:
        """Sets the policy's adapter. A layer or row that this one lacks keeps its neutral start."""
        ids_of_rows = self._ids_of_rows(layout)
        for name, tensor in self._tensors.items():
            if name not in trainable:
                option = "bias" if name.endswith(".bias") else "target_modules"
                raise self._refusal(f"it has the tensor {name}, so its {option} is not supported")
            own = trainable[name]
            rows = torch.arange(len(own))
            if name in ids_of_rows:
                rows = torch.tensor([layout.token_ids.index(i) for i in ids_of_rows[name]])
            if tensor.shape != own[rows].shape or not tensor.isfinite().all():
                raise BadRequestError(
                    f"the tensor {name} of the adapter '{self.source.name}' is not finite, or does "
                    f"not fit {self.source.base}; check base_model_name_or_path"
                )
            own[rows] = tensor.to(own)

    def merged_into(self, base: Any) -> Any:
        """Returns the merged model, which has the parameters that the base model's files list."""
        config = self.source.config
        if config.get("layer_replication"):
            raise self._refusal("layer_replication changes the model's layers")
        if config.get("init_lora_weights") == "lora_ga":
            # PEFT loads such an adapter without restoring its base weights.
            problem = changed_base_problem("lora_ga")
            raise BadRequestError(f"cannot merge the adapter '{self.source.name}': {problem}")
        is_tied = len(token_tables(base)) == 1
        paths = published_names(self.source.base).paths
        renamed = {rf"^{re.escape(published)}\.": f"{own}." for own, published in paths.items()}
        try:
            adapted = PeftModel.from_pretrained(
                base, self.source.name, torch_device="cpu", key_mapping=renamed or None
            )
            tables = base.get_input_embeddings(), base.get_output_embeddings()
            if is_tied and any(isinstance(each, _WHOLE_TABLE_ADAPTERS) for each in tables):
                raise self._refusal(
                    "its target_modules or modules_to_save cover an embedding that the base model "
                    "ties to its head"
                )
            return adapted.merge_and_unload()
        except (OSError, ValueError, RuntimeError, AttributeError, SafetensorError) as error:
            raise BadRequestError(
                f"PEFT cannot merge '{self.source.name}' into {self.source.base}: {error}"
            ) from error

    @cached_property
    def _tensors(self) -> dict[str, torch.Tensor]:
        try:
            tensors = load_file(self.source.folder() / WEIGHTS_FILE)
        except (OSError, SafetensorError) as error:
            raise BadRequestError(
                f"cannot read the adapter '{self.source.name}': {error}"
            ) from error
        names = published_names(self.source.base)
        return {names.trained(name): tensor for name, tensor in tensors.items()}

    def _ids_of_rows(self, layout: Layout) -> dict[str, list[int]]:
        try:
            return {
                rows_name(table): configured_ids(self.source.config, table, shape)
                for table, shape in layout.token_tables.items()
                if rows_name(table) in self._tensors
            }
        except ValueError as error:
            raise self._refusal(str(error)) from error

    def _refusal(self, why: str) -> BadRequestError:
        return BadRequestError(
            f"cannot continue the adapter '{self.source.name}': {why}; merge it with PEFT's "
            "`merge_and_unload` or `warpsmith export --merge`, and use the result as the base"
        )
