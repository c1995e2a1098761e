"""Wraps the private interfaces of PyTorch's compiler that Warpsmith uses.

A new release of PyTorch should need changes only here, in `compilation`, in `python_numbers` and
in `aten_graphs`.
"""
