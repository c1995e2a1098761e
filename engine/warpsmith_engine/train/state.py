"""What a loaded engine holds: the policy, the optimizer and the step count."""

from pathlib import Path

import torch

from warpsmith_engine.train import resources
from warpsmith_engine.train.checkpoint import MOMENTS, Checkpoint, Metadata
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import Layout
from warpsmith_engine.train.policy import Policy
from warpsmith_engine.train.protocol import Load


class State:
    def __init__(self, request: Load, group: Group) -> None:
        """Checks the request before it loads any weight of the base model."""
        self.request = request
        # No rank may allocate the model while another rank still measures the free memory.
        with group.together():
            dtype = _dtype(request.dtype, group.device)
            self.layout = Layout.read(request.base)
            _check_context(request, self.layout)
            saved = _read_checkpoint(request, self.layout) if request.checkpoint else None
            resources.check_memory(request, self.layout, dtype, group)
            if group.rank == 0:
                resources.check_disk(request, self.layout)
        self.policy = Policy(request, self.layout, dtype, group)
        self.optimizer = torch.optim.AdamW(
            self.policy.adapter.values(), weight_decay=0.0, foreach=True
        )
        resumed = None if request.weights_only else saved
        self.step = resumed.metadata.step if resumed else 0
        for name, parameter in self.policy.adapter.items():
            if saved:
                parameter.detach().copy_(saved.adapter[name])
            adam = self.optimizer.state[parameter]
            adam["step"] = torch.tensor(float(resumed.metadata.adam_steps if resumed else 0))
            for moment in MOMENTS:
                adam[moment] = torch.zeros_like(parameter)
                if resumed:
                    adam[moment].copy_(resumed.moments[moment][name])

    def checkpoint(self) -> Checkpoint:
        """Returns the state on the CPU. Every rank holds the whole adapter."""
        adapter, adam, base = self.policy.adapter, self.optimizer.state, self.request.base
        metadata = Metadata(
            step=self.step,
            adam_steps=int(next(iter(adam.values()))["step"]),
            base=str(Path(base).absolute()) if Path(base).is_dir() else base,
            architecture=self.layout.architecture,
            lora_rank=self.request.lora_rank,
            lora_alpha=self.request.lora_alpha,
            target_modules=self.layout.target_modules,
        )
        return Checkpoint(
            metadata,
            {name: each.detach().cpu() for name, each in adapter.items()},
            {
                key: {name: adam[each][key].cpu() for name, each in adapter.items()}
                for key in MOMENTS
            },
        )


def _dtype(name: str, device: torch.device) -> torch.dtype:
    if name not in ("auto", "float32", "bfloat16"):
        raise BadRequestError(f"unknown dtype '{name}'; use auto, float32 or bfloat16")
    half = name == "bfloat16" or (name == "auto" and device.type == "cuda")
    return torch.bfloat16 if half else torch.float32


def _check_context(request: Load, layout: Layout) -> None:
    if layout.context_tokens is not None and request.context_tokens > layout.context_tokens:
        raise BadRequestError(
            f"context_tokens is {request.context_tokens}, but {request.base} has a context of "
            f"{layout.context_tokens} tokens; lower context_tokens or choose another model"
        )


def _read_checkpoint(request: Load, layout: Layout) -> Checkpoint:
    checkpoint = Checkpoint.read(Path(request.checkpoint))
    saved = checkpoint.metadata
    if (saved.lora_rank, saved.lora_alpha) != (request.lora_rank, request.lora_alpha):
        raise BadRequestError(
            f"the checkpoint has lora_rank {saved.lora_rank} and lora_alpha {saved.lora_alpha:g}, "
            f"not {request.lora_rank} and {request.lora_alpha:g}; use the checkpoint's values"
        )
    checkpoint.check_fits(layout.architecture, layout.adapter_shapes(request.lora_rank))
    return checkpoint
