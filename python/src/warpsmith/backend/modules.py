"""Copies a module without its tensors, and routes the copy's `forward` through Dynamo."""

from __future__ import annotations

import copy
import functools
import inspect
import itertools
import types
import weakref
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol

import torch
from torch.utils import _pytree as pytree

from warpsmith.backend.internals import dynamo
from warpsmith.importer.instance import state_of

_numbers = itertools.count()


class Runner(Protocol):
    def __call__(self, module: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        """Returns what the original `forward` of `module` returns."""


class JoiningRunner(Runner, Protocol):
    """A runner whose kernels can join a compilation that contains its module."""

    key: int

    def other_shape(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> str | None:
        """Names an argument whose shape rules out all kernels. Dynamo traces and guards this."""

    def join(self, outer: Any) -> Any:
        """Returns the back end to use in place of `outer`."""


_runners: weakref.WeakValueDictionary[int, JoiningRunner] = weakref.WeakValueDictionary()


def register(runner: JoiningRunner) -> int:
    """Returns the runner's `key`."""
    key = next(_numbers)
    _runners[key] = runner
    return key


@torch.compiler.assume_constant_result  # type: ignore[untyped-decorator]
def _join_compilation(key: int) -> None:
    """Dynamo runs this function while it traces, and accepts only constant arguments."""
    if not torch.compiler.is_exporting():
        dynamo.replace_backend(_runners[key].join)


class FunctionModule(torch.nn.Module):  # type: ignore[misc]
    """Gives a plain function the interface of a module."""

    def __init__(self, function: Callable[..., Any]) -> None:
        super().__init__()
        self.function = function

    def forward(self, *args: Any, **kwargs: Any) -> Any:
        return self.function(*args, **kwargs)


def as_module(target: Any) -> Any:
    if isinstance(target, torch.nn.Module):
        return target
    if isinstance(target, type) or not callable(target):
        raise TypeError(f"{target!r} is neither an instance of torch.nn.Module nor a function")
    return FunctionModule(target)


def parameter_names(module: Any) -> list[str]:
    """Returns the names of the positional parameters of a module's `forward`."""
    if module is None:
        return []
    function = module.function if isinstance(module, FunctionModule) else module.forward
    try:
        declared = inspect.signature(function).parameters.values()
    except ValueError:  # A built-in function has no signature.
        return []
    return [p.name for p in declared if p.kind in (p.POSITIONAL_ONLY, p.POSITIONAL_OR_KEYWORD)]


def name_of(module: Any) -> str:
    named = module.function if isinstance(module, FunctionModule) else module
    named = named.func if isinstance(named, functools.partial) else named
    return str(getattr(named, "__name__", type(named).__name__))


def named_tensors(module: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the tensors among a call's arguments by Python expression, such as `pair[0]`."""
    names = parameter_names(module)
    names += [f"input_{index}" for index in range(len(names), len(args))]
    leaves, _ = pytree.tree_flatten_with_path({**dict(zip(names, args, strict=False)), **kwargs})
    return {
        path[0].key + pytree.keystr(path[1:]): leaf
        for path, leaf in leaves
        if torch.is_tensor(leaf)
    }


def plain_copy(target: Any) -> Any:
    """Returns a module that shares the tensors of `target` and runs no kernel of its own."""
    original = as_module(target)
    if "forward" in vars(original):
        raise ValueError("the module's `forward` is set on the instance; pass the unpatched module")
    shared = list(state_of(original).values())
    if isinstance(original, FunctionModule):
        shared.append(original.function)
    # The copy must not own the objects behind hooks, such as a logger or a trainer.
    for owner in original.modules():
        for name, hooks in vars(owner).items():
            if name.endswith("_hooks") and isinstance(hooks, dict):
                shared += hooks.values()
    module = copy.deepcopy(original, {id(kept): kept for kept in shared})
    vars(module).pop("_warpsmith_replacement", None)
    module.__class__ = getattr(module, "_warpsmith_base", type(module))
    return module


def copy_of_graph(module: Any) -> Any:
    """Returns a GraphModule that later changes to the graph of `module` do not affect."""
    return torch.fx.GraphModule(module, copy.deepcopy(module.graph))


def _new_code(function: Callable[..., Any]) -> types.CodeType:
    """Dynamo counts recompilations and remembers sizes per code object and its name."""
    return function.__code__.replace(co_name=f"forward_{next(_numbers)}")


def new_instance(base: type, *function_name: str) -> Any:
    return object.__new__(routed_class(base, *function_name))


@functools.cache
def routed_class(base: Any, *function_name: str) -> Any:
    """Returns a subclass with the same name, whose `forward` calls the instance's runner.

    Each subclass has its own code. A FunctionModule gets one subclass per name of a function.
    """

    def forward(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        runner = self._warpsmith_replacement
        if torch.compiler.is_dynamo_compiling():
            if hasattr(runner, "key") and runner.other_shape(args, kwargs) is None:
                _join_compilation(runner.key)
        elif runner is not None and not torch.compiler.is_exporting():
            return runner(self, args, kwargs)
        return base.forward(self, *args, **kwargs)

    def reduce(self: Any, protocol: int) -> Any:
        return new_instance, (base, *function_name), self.__getstate__()

    forward.__code__ = _new_code(forward)
    forward.__doc__ = base.forward.__doc__
    vars(forward)["__signature__"] = inspect.signature(base.forward)
    members = {
        "__module__": base.__module__,
        "__qualname__": base.__qualname__,
        "__doc__": base.__doc__,
        "__reduce_ex__": reduce,
        "forward": forward,
        "recompute_gradients": True,
        "_warpsmith_base": base,
        "_warpsmith_replacement": None,
    }
    return type(base)(base.__name__, (base,), members)


def routed_copy(target: Any, runner: Runner | None) -> Any:
    """Returns a copy of a module or function that shares its tensors and calls `runner`."""
    module = plain_copy(target)
    function_name = [name_of(module)] if isinstance(module, FunctionModule) else []
    module.__class__ = routed_class(module.__class__, *function_name)
    module._warpsmith_replacement = runner
    return module


def original_forward(self: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Runs the original `forward` of a routed module."""
    return self._warpsmith_base.forward(self, *args, **kwargs)


def new_original_forward() -> Callable[..., Any]:
    return types.FunctionType(_new_code(original_forward), globals())
