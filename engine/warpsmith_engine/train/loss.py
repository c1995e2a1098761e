"""The binding to the loss library. The formula and the structs are in learner/loss/loss.h."""

import ctypes
from pathlib import Path
from typing import NamedTuple

import torch

from warpsmith_engine.train.protocol import POLICY_LOSSES, Settings

TOTALS = ("loss", "entropy", "approx_kl", "clip_fraction", "reference_kl")
_COEFFICIENTS = ("clip_low", "clip_high", "importance_cap", "kl", "entropy")


class _Settings(ctypes.Structure):
    _fields_ = (
        *((name, ctypes.c_double) for name in _COEFFICIENTS),
        ("batch_tokens", ctypes.c_int64),
        ("likelihood", ctypes.c_int64),
        ("policy_loss", ctypes.c_int64),
        ("batch_replies", ctypes.c_int64),
    )


class _Totals(ctypes.Structure):
    _fields_ = tuple((name, ctypes.c_double) for name in TOTALS)


class Tokens(NamedTuple):
    """Vectors with one entry per reply token, in the order of `WarpsmithLossToken`."""

    now: torch.Tensor
    proximal: torch.Tensor
    behaviour: torch.Tensor
    reference: torch.Tensor
    advantage: torch.Tensor
    entropy: torch.Tensor


class Replies(NamedTuple):
    """What GSPO needs beside the tokens."""

    rows: torch.Tensor  # Each token has a row of `reply_rows`.
    in_batch: int


def reply_rows(
    settings: Settings,
    lengths: torch.Tensor,
    now: torch.Tensor,
    proximal: torch.Tensor,
    behaviour: torch.Tensor,
) -> torch.Tensor:
    """Returns a `WarpsmithLossReply` for each token of consecutive whole replies."""
    now, proximal, behaviour = (each.detach().double() for each in (now, proximal, behaviour))
    weight = (proximal - behaviour).exp().clamp(max=settings.importance_cap)
    terms = torch.stack([torch.ones_like(now), now - proximal, weight], dim=1)
    reply = torch.repeat_interleave(lengths)
    rows = terms.new_zeros(len(lengths), 3).index_add_(0, reply, terms)[reply]
    rows[:, 1:] /= rows[:, :1]
    return rows


class Loss:
    def __init__(self, library: Path) -> None:
        """Raises OSError or AttributeError if the file is not the loss library."""
        functions = ctypes.CDLL(str(library.absolute()))
        pointer, count = ctypes.c_void_p, ctypes.c_int64
        self._function = functions.WarpsmithLoss
        self._function.restype = _Totals
        self._function.argtypes = (ctypes.POINTER(_Settings), pointer, count, pointer, pointer)
        self._value_function = functions.WarpsmithValueLoss
        self._value_function.restype = ctypes.c_double
        self._value_function.argtypes = (pointer, pointer, count, count, pointer)

    def backward(
        self, settings: Settings, batch_tokens: int, tokens: Tokens, replies: Replies | None = None
    ) -> torch.Tensor:
        """Backpropagates the loss through `now` and `entropy`, and returns the `TOTALS`."""
        rows = torch.stack([column.detach().to("cpu", torch.float64) for column in tokens], dim=1)
        slopes = torch.empty(len(rows), 2, dtype=torch.float64)
        coefficients = (getattr(settings, name) for name in _COEFFICIENTS)
        kind = POLICY_LOSSES.index(settings.loss)
        packed = _Settings(*coefficients, batch_tokens, settings.likelihood, kind)
        reply_address = None
        if settings.loss == "gspo":
            assert replies and replies.rows.is_contiguous() and len(replies.rows) == len(rows)
            packed.batch_replies, reply_address = replies.in_batch, replies.rows.data_ptr()
        totals = self._function(
            packed, rows.data_ptr(), len(rows), slopes.data_ptr(), reply_address
        )
        slopes = slopes.to(tokens.now)
        surrogate = tokens.now @ slopes[:, 0] + tokens.entropy @ slopes[:, 1]
        torch.autograd.backward(surrogate)
        return torch.tensor([getattr(totals, name) for name in TOTALS], dtype=torch.float64)

    def value_backward(self, values: torch.Tensor, targets: list[float], batch_count: int) -> float:
        """Backpropagates the critic's loss through `values`, and returns that loss."""
        predicted = values.detach().to("cpu", torch.float64).contiguous()
        wanted, slopes = torch.tensor(targets, dtype=torch.float64), torch.empty_like(predicted)
        assert predicted.shape == wanted.shape
        loss: float = self._value_function(
            predicted.data_ptr(), wanted.data_ptr(), len(targets), batch_count, slopes.data_ptr()
        )
        torch.autograd.backward(values, slopes.to(values))
        return loss
