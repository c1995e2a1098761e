"""Converts PyTorch code to tasks: references, modules, and the problems of other benchmarks.

Everything here runs on the submitter's machine. Importing this package does not load PyTorch.
"""
