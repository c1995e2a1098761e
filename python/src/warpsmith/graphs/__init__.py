"""Traces a task's reference into a graph of ATen operations, for the fusion generator.

This package runs on workers. It compiles references as TorchScript and executes no Python of a
task's author. generator/aten/trace.h describes the JSON that it returns.
"""


class Unsupported(Exception):
    """The task has no graph. The message is the reason, and it names no task."""
