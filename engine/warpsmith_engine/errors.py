"""Errors that the package's commands share. Importing this module does not import PyTorch."""


class InputError(Exception):
    """The user's input is unusable. The message names the input and the remedy."""
