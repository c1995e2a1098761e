"""Problems in KernelBench's format, at sizes that the host device cannot run in full."""

PROBLEM = """import torch
from torch import nn

{sizes}


class Model(nn.Module):
    def __init__(self{parameters}):
        super().__init__()
        {state}

    def forward(self, {arguments}):
        return {result}


def get_inputs():
    return [{inputs}]


def get_init_inputs():
    return [{widths}]
"""


class Problem:
    """`inputs` maps each argument to its shape. With `width`, the module has a vector `weight`."""

    def __init__(self, sizes, inputs, result, width=""):
        self.arguments = ", ".join(inputs)
        self.parameters = f", {width}" if width else ""
        self.state = f"self.weight = nn.Parameter(torch.randn({width}))" if width else "pass"
        self.source = PROBLEM.format(
            sizes="\n".join(f"{name} = {size}" for name, size in sizes.items()),
            parameters=self.parameters,
            state=self.state,
            arguments=self.arguments,
            result=result,
            inputs=", ".join(f"torch.randn({shape})" for shape in inputs.values()),
            widths=width,
        )


MATRIX = {"x": "rows, cols"}
PAIR = {"x": "rows, cols", "z": "rows, cols"}
PROBLEMS = {
    "swish": Problem({"rows": 4096, "cols": 393216}, MATRIX, "x * torch.sigmoid(x)"),
    "axpy": Problem({"rows": 4093, "cols": 2051}, PAIR, "2 * x + z"),
    "softmax": Problem({"rows": 4096, "cols": 16384}, MATRIX, "torch.softmax(x, 1)"),
    "rms_norm": Problem(
        {"rows": 8192, "cols": 4096},
        MATRIX,
        "x * torch.rsqrt(x.pow(2).mean(1, keepdim=True) + 1e-6) * self.weight",
        "cols",
    ),
    "product": Problem({"m": 2048, "k": 8200, "n": 4096}, {"x": "m, k", "z": "k, n"}, "x @ z"),
    "square_product": Problem({"n": 2048}, {"x": "n, n", "z": "n, n"}, "x @ z"),
    "middle_sum": Problem(
        {"batch": 128, "rows": 4096, "cols": 4095}, {"x": "batch, rows, cols"}, "x.sum(1)"
    ),
    "transpose": Problem({"rows": 4000, "cols": 6000}, MATRIX, "(x.t() + 1).contiguous()"),
    "dot": Problem({"rows": 8192, "cols": 8192}, PAIR, "(x * z).sum()"),
    "channel_bias": Problem(
        {"batch": 128, "channels": 64, "height": 128, "width": 128},
        {"x": "batch, channels, height, width"},
        "torch.relu(x + self.weight[:, None, None])",
        "channels",
    ),
    "running_sum": Problem({"rows": 32768, "cols": 5000}, MATRIX, "torch.cumsum(x, 1)"),
}
