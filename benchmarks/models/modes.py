"""The ways in which a model is called, and the comparison of their results."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

import torch
from architectures import RandomModel

Inputs = dict[str, torch.Tensor]
# A call sets the module's mode, runs it, and returns the tensors that are compared with eager's.
Call = Callable[[Any], list[torch.Tensor]]

MODES = ("inference", "training", "autocast", "generate")
_BATCH_SIZES = (4, 2, 8)
_NEW_TOKENS = 4
# Some gradients are zero apart from rounding, so each error is relative to at least this share of
# the largest result.
_NEGLIGIBLE_SHARE = 1e-2


@dataclass(frozen=True)
class Mode:
    """`calls` has one call per batch size. `warpsmith.optimize` sees only the first."""

    calls: dict[int, Call]
    tolerance: float


def _set_training(module: Any, training: bool) -> None:
    if module.training != training:
        module.train(training)


def _infer(inputs: Inputs, module: Any) -> list[torch.Tensor]:
    _set_training(module, False)
    with torch.no_grad():
        return [module(**inputs).logits]


def _autocast(inputs: Inputs, module: Any) -> list[torch.Tensor]:
    with torch.autocast(module.device.type, torch.bfloat16):
        return _infer(inputs, module)


def _train(inputs: Inputs, module: Any) -> list[torch.Tensor]:
    _set_training(module, True)
    module.zero_grad()
    loss = module(**inputs).loss
    loss.backward()
    return [loss.detach(), *(each.grad for each in module.parameters() if each.grad is not None)]


def _generate(inputs: Inputs, module: Any) -> list[torch.Tensor]:
    _set_training(module, False)
    result = module.generate(
        **inputs,
        min_new_tokens=_NEW_TOKENS,
        max_new_tokens=_NEW_TOKENS,
        do_sample=False,
        use_cache=True,
        output_logits=True,
        return_dict_in_generate=True,
    )
    return list(result.logits)


def modes_of(model: RandomModel) -> dict[str, Mode]:
    batch = _BATCH_SIZES[0]
    inputs = model.inputs(batch)
    modes = {
        "inference": Mode({n: partial(_infer, model.inputs(n)) for n in _BATCH_SIZES}, 1e-3),
        "training": Mode({batch: partial(_train, model.inputs(batch, with_labels=True))}, 1e-3),
        "autocast": Mode({batch: partial(_autocast, inputs)}, 3e-2),
    }
    if model.module.can_generate():
        modes["generate"] = Mode({batch: partial(_generate, inputs)}, 1e-3)
    return modes


def relative_error(got: list[torch.Tensor], expected: list[torch.Tensor]) -> float:
    """Returns the largest error of a tensor in the Euclidean norm. A NaN counts as infinite."""
    if [(each.shape, each.dtype) for each in got] != [
        (each.shape, each.dtype) for each in expected
    ]:
        return torch.inf
    norms = torch.stack([each.float().norm() for each in expected])
    errors = torch.stack(
        [(a.float() - b.float()).norm() for a, b in zip(got, expected, strict=True)]
    )
    ratios = errors / norms.clamp(min=_NEGLIGIBLE_SHARE * norms.max())
    return float(ratios.nan_to_num(torch.inf, torch.inf).max())
