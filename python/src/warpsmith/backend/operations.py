"""Classifies the nodes of an ATen graph by their role in a region."""

from __future__ import annotations

import enum
import operator
from typing import Any

import torch

from warpsmith.backend.internals import fake_values, schemas
from warpsmith.backend.views import VIEWS
from warpsmith.graphs.decompositions import POINTWISE
from warpsmith.graphs.support import unsupported_reason

_MAX_RANK = 8

COPIES = frozenset(["clone", "lift_fresh_copy"])
LOW_MEMORY_POOL = "_low_memory_max_pool_with_offsets"
_FACTORIES = frozenset("full scalar_tensor arange iota zeros ones".split())
# The values of these operations depend on memory outside their operands, or are undefined.
_UNDEFINED = ("as_strided", "empty", "new_empty", "resize", "_reshape_alias", "_assert", "sym_")
_INDEXING = ("gather", "index", "scatter", "embedding", "nll_loss", "take", "put", "unpool")
_PRIMITIVES = frozenset(["convert_element_type", "iota", "rev", "fma", LOW_MEMORY_POOL])
# These operations are bound by memory traffic, so a fused kernel can beat PyTorch's.
FUSIBLE = POINTWISE | frozenset(
    """
    _to_copy clone copy lift_fresh_copy full_like zeros_like ones_like new_zeros new_ones new_full
    sum prod mean var var_mean std amax amin max min argmax argmin any all linalg_vector_norm
    logsumexp cumsum cumprod cummax cummin topk flip roll repeat cat stack constant_pad_nd tril
    triu slice_scatter select_scatter max_pool2d_with_indices max_pool3d_with_indices avg_pool2d
    avg_pool3d _adaptive_avg_pool2d _adaptive_avg_pool3d adaptive_max_pool2d adaptive_max_pool3d
    rsub floor_divide masked_fill lerp addcmul addcdiv nan_to_num logaddexp xlogy logit
    gelu silu mish elu celu leaky_relu hardtanh hardsigmoid hardswish softplus threshold glu
    _softmax _log_softmax _safe_softmax native_layer_norm native_group_norm mse_loss huber_loss
    smooth_l1_loss _native_batch_norm_legit_no_training _native_batch_norm_legit_functional
    gelu_backward silu_backward sigmoid_backward tanh_backward threshold_backward softplus_backward
    elu_backward leaky_relu_backward hardtanh_backward hardswish_backward hardsigmoid_backward
    native_dropout_backward _softmax_backward_data _log_softmax_backward_data
    native_layer_norm_backward native_batch_norm_backward slice_backward select_backward
    """.split()
)


class Role(enum.Enum):
    INPUT = enum.auto()  # An input of the graph, a constant, or arithmetic on their sizes.
    VIEW = enum.auto()  # It costs nothing, so each region that needs it has its own copy.
    FACTORY = enum.auto()  # It computes a tensor from numbers, and is copied like a view.
    FUSIBLE = enum.auto()
    LIBRARY = enum.auto()  # It stays with PyTorch, unless the whole graph is replaced.
    OPAQUE = enum.auto()  # No region contains it.


def name_of(node: Any) -> str:
    """Returns an operation's name without its overload. A `getitem` has that of its tuple."""
    if node.target is operator.getitem:
        return name_of(node.args[0])
    if not schemas.is_operator(node.target):
        return ""
    name: str = node.target.overloadpacket.__name__
    namespace = node.target.namespace
    return name if namespace == "aten" or namespace == "prims" and name in _PRIMITIVES else ""


def is_elementwise(name: str) -> bool:
    return name in POINTWISE or name in ("_to_copy", "copy")


def is_attention(name: str) -> bool:
    return name.startswith("_scaled_dot_product_") and not name.endswith("_backward")


def is_indexing(name: str) -> bool:
    """Returns whether an operation computes addresses from the values in a tensor."""
    return name not in FUSIBLE and any(part in name for part in _INDEXING)


def is_random(node: Any) -> bool:
    """Returns whether a node advances a random generator."""
    if not schemas.is_operator(node.target):
        return False
    if is_attention(name_of(node)):
        named = schemas.arguments_by_name(node.target, node.args, node.kwargs)
        return bool(named.get("dropout_p"))
    return torch.Tag.nondeterministic_seeded in node.target.tags


def value_of(node: Any) -> Any:
    """Returns the fake tensor, the symbolic number or the tuple that a node computes."""
    return node.meta.get("val")


def memory_order(tensor: Any) -> list[int]:
    """Returns the axes from the largest stride to the smallest. An axis of size 1 stays put."""
    axes = [axis for axis, size in enumerate(tensor.shape) if fake_values.hint(size) != 1]
    ordered = iter(sorted(axes, key=lambda axis: -fake_values.hint(tensor.stride(axis))))
    return [next(ordered) if axis in axes else axis for axis in range(tensor.dim())]


def is_dense(tensor: Any) -> bool:
    expected = 1
    for axis in reversed(memory_order(tensor)):
        size = fake_values.hint(tensor.shape[axis])
        if size != 1 and fake_values.hint(tensor.stride(axis)) != expected:
            return False
        expected *= size
    return True


def _is_supported(value: Any) -> bool:
    if isinstance(value, (tuple, list)):
        return True  # Each `getitem` is checked by itself.
    if not isinstance(value, torch.Tensor):
        return isinstance(value, (int, torch.SymInt)) and fake_values.has_hint(value)
    return (
        value.layout == torch.strided
        and value.device.type in ("cpu", "cuda")
        and value.dim() <= _MAX_RANK
        and all(map(fake_values.has_hint, (*value.shape, *value.stride())))
        and all(fake_values.hint(size) > 0 for size in value.shape)
    )


def _has_supported_operands(node: Any) -> bool:
    values = [value_of(other) for other in (node, *node.all_input_nodes)]
    devices = {value.device for value in values if isinstance(value, torch.Tensor)}
    return len(devices) <= 1 and all(map(_is_supported, values))


def is_generated(node: Any) -> bool:
    """Returns whether the kernel generator supports a node that a region may contain."""
    name = name_of(node)
    is_rewritten = name in _PRIMITIVES or is_attention(name) or node.target is operator.getitem
    return is_rewritten or unsupported_reason(node) is None


def _uses_only_first_result(node: Any) -> bool:
    return not any(user.args[1] != 0 and user.users for user in node.users)


def _is_depthwise(node: Any) -> bool:
    weight, transposed, groups = value_of(node.args[1]), node.args[6], node.args[8]
    return not transposed and groups != 1 and fake_values.hint(weight.shape[1]) == 1


def _role_by_name(node: Any) -> Role:
    name = name_of(node)
    if name in VIEWS:
        return Role.OPAQUE if node.target is torch.ops.aten.view.dtype else Role.VIEW
    if name in _FACTORIES:
        return Role.FACTORY
    if name == "convolution" and _is_depthwise(node):
        return Role.FUSIBLE
    # The further results of these operations have no device-independent counterpart in ATen.
    if (name == LOW_MEMORY_POOL or is_attention(name)) and not _uses_only_first_result(node):
        return Role.OPAQUE
    if name in FUSIBLE or name in _PRIMITIVES:
        return Role.FUSIBLE
    if not name or name.startswith(_UNDEFINED) or schemas.is_mutating(node.target):
        return Role.OPAQUE
    return Role.OPAQUE if is_random(node) else Role.LIBRARY


def roles_of(graph: Any) -> dict[Any, Role]:
    """Returns the role of each node, in the order of the graph."""
    roles: dict[Any, Role] = {}
    for node in graph.nodes:
        value = value_of(node)
        if node.op != "call_function":
            role = Role.OPAQUE if node.op == "output" else Role.INPUT
        elif node.target is operator.getitem:
            role = roles[node.args[0]]
        elif isinstance(value, (int, torch.SymInt, torch.SymFloat, torch.SymBool)):
            is_early = all(roles[other] is Role.INPUT for other in node.all_input_nodes)
            role = Role.INPUT if is_early else Role.OPAQUE
        else:
            role = _role_by_name(node)
        if role not in (Role.INPUT, Role.OPAQUE) and not _has_supported_operands(node):
            role = Role.OPAQUE
        if role in (Role.FUSIBLE, Role.LIBRARY) and torch.is_tensor(value) and not is_dense(value):
            role = Role.OPAQUE
        if role is Role.FUSIBLE and not is_generated(node):
            role = Role.LIBRARY
        if node.target is operator.getitem and role is Role.OPAQUE and node.users:
            # A tuple and its elements belong together, so one unusable element excludes them all.
            roles |= dict.fromkeys([node.args[0], *(roles.keys() & node.args[0].users)], role)
        roles[node] = role
    return roles
