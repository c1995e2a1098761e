"""Reads launch plans and the shapes of tasks, for the packages that import, trace and execute.

| Module | Job |
|---|---|
| `comment` | Finds the plan in a candidate's source and parses its YAML. |
| `arithmetic` | Parses and evaluates the expressions in plans and shapes. |
| `inputs` | Derives a task's dimensions and strides from its input tensors. |
| `solve` | Calls a Python candidate's function with a task's tensors. |

Importing this package or its modules does not load PyTorch.
"""
