"""The torch.compile back end, which replaces regions of a graph by verified kernels.

Dynamo supplies the graphs and their guards, AOTAutograd the backward graphs, and Inductor the code
for everything that is not replaced.

| Module | Job |
|---|---|
| `operations` | Lists the operations that a region may contain. |
| `views` | Lists the operations that are views. |
| `compared_values` | Pins the operations whose results a backward pass compares. |
| `round_trips` | Keeps Inductor from removing a conversion to a narrower float and back. |
| `partition` | Cuts a graph into groups of nodes. |
| `extraction`, `sizes` | Turn a group into a region, and its sizes into expressions. |
| `region` | Defines the canonical form and the key of a region. |
| `store` | Keeps verified kernels in a folder. |
| `compiler` | Replaces regions in a graph, and compiles the rest. |
| `layouts` | Gives operands their traced layouts where Inductor does not run. |
| `dispatch` | Selects a kernel for the sizes of each call. |
| `counter` | Counts the calls of kernels. |
| `capture` | Records the regions of example calls with their values. |
| `description` | Describes graphs and their regions for a search process. |
| `search_locks` | Makes the processes that share a store search each region once. |
| `user_state` | Restores the state that example calls write. |
| `modules` | Copies a module, and routes its `forward` through Dynamo. |
| `guards` | Names the arguments and attributes in which two calls differ. |
| `compilation`, `aten_graphs` | Compile or trace a graph with AOTAutograd and Inductor. |
| `python_numbers` | Keeps compiled code correct when Python numbers change. |
| `internals` | Wraps the other private interfaces of PyTorch's compiler. |

Importing this package does not load PyTorch.
"""

from warpsmith.backend.counter import kernel_calls

__all__ = ["kernel_calls"]
