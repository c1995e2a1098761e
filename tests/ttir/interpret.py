"""Runs launches in Triton's interpreter, which must be chosen before Triton is imported.

The standard input is a pickled list of (source, grid, arguments), and the standard output is the
pickled list of the arguments after each launch. Tensors are NumPy arrays in both.
"""

import os
import pickle
import sys

import numpy as np
import torch
from solution_source import define

if __name__ == "__main__":
    os.environ["TRITON_INTERPRET"] = "1"
    launches = pickle.load(sys.stdin.buffer)
    for source, grid, arguments in launches:
        tensors = [torch.from_numpy(a) if isinstance(a, np.ndarray) else a for a in arguments]
        define(source).kernel[grid](*tensors)
    pickle.dump([arguments for _, _, arguments in launches], sys.stdout.buffer)
