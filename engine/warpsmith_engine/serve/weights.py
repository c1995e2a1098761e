"""Replaces all weights of the served model in place."""

import torch
from torch import Tensor
from transformers import PreTrainedModel

from warpsmith_engine.errors import InputError
from warpsmith_engine.models import load_model


def unmap_weights(model: PreTrainedModel) -> None:
    """Copies CPU weights out of their memory-mapped files, which may then be overwritten."""
    for tensor in (*model.parameters(), *model.buffers()):
        if tensor.is_cpu:
            tensor.data = tensor.data.clone()


def read_weights(path: str, served: PreTrainedModel) -> dict[str, Tensor]:
    """Returns the tensors of the model `path`, on the CPU. They may still map its files.

    Raises InputError unless they are finite and can replace those of `served` one for one.
    """
    model = load_model(path, str(served.dtype).removeprefix("torch."), torch.device("cpu"))
    remedy = "name a checkpoint of the served model"
    if type(model) is not type(served):
        raise InputError(
            f"'{path}' holds a {type(model).__name__}, not a {type(served).__name__}; {remedy}"
        )
    found, expected = _shapes(model), _shapes(served)
    for name in expected | found:
        if found.get(name) != expected.get(name):
            raise InputError(
                f"tensor {name} is {found.get(name, 'absent')} in '{path}', but "
                f"{expected.get(name, 'absent')} in the served model; {remedy}"
            )
    for name, parameter in model.named_parameters():
        if not parameter.isfinite().all():
            raise InputError(f"tensor {name} of '{path}' is not finite; use an earlier checkpoint")
    return dict(model.state_dict())


@torch.inference_mode()
def copy_weights(weights: dict[str, Tensor], served: PreTrainedModel) -> None:
    """Overwrites the tensors of `served`. It needs no further device memory."""
    for name, tensor in served.state_dict().items():
        tensor.copy_(weights[name])


def _shapes(model: PreTrainedModel) -> dict[str, list[int]]:
    """Returns the shapes by name. A tied tensor appears once, so a change of tying shows."""
    tensors = (*model.named_parameters(), *model.named_buffers())
    return {name: list(tensor.shape) for name, tensor in tensors}
