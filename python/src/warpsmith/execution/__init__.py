"""Runs a candidate's launch plan on PyTorch's tensors, on a GPU or on the CPU.

`warpsmith.load_kernel` and the torch.compile back end run their kernels here.

| Module | Job |
|---|---|
| `executor` | Runs one candidate on any inputs that its task accepts. |
| `plan` | Resolves a launch plan to numbers once per shape, and runs its steps. |
| `native_plan` | Runs all launches of a plan in one native call. |
| `repeated_call` | Repeats a call without the dispatcher. |
| `attention` | Runs the library step of that name. |
| `recorded_plan` | Replays the recorded steps of a launcher or a ModelNew. |
| `triton_file`, `triton_function` | Export a Triton candidate, and run its `solve` with Triton. |
| `cuda`, `nvrtc` | Compile and launch kernels on a GPU. |
| `host` | Compiles and launches kernels on the CPU. |
| `compiler_options` | Applies a candidate's compiler options. |
| `verified_calls` | Checks that sizes and scalars are within those that were verified. |
| `limits` | Checks that integer inputs are within the values that were verified. |
| `custom_op` | Registers the differentiable `torch.library` operators of `load_kernel`. |

Importing this package does not load PyTorch.
"""
