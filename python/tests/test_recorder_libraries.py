"""A ModelNew's library calls keep their math modes and the layouts that they have on a GPU."""

import pytest
import torch
from recorder_harness import Server
from test_recorder import kinds, problem, record, solution

from warpsmith.execution import library_calls

MATMUL = "torch.backends.cuda.matmul"
IMAGES = (
    "x = x.new_empty(2, 4, 5, 5).copy_(x[0, 0]); w = x.new_empty(4, 4, 3, 3).copy_(x[0, 0, 0, 0])\n"
)
LAST = "x = x.contiguous(memory_format=torch.channels_last)\n"
HEADS = "q = x.repeat(2, 4).view(1, 6, 2, 8).transpose(1, 2)\n"
KERNEL = "from torch.nn.attention import SDPBackend as B, sdpa_kernel\n"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    started = Server(tmp_path_factory.mktemp("recorder"))
    started.compile("")
    yield started
    started.close()


def recorded(server, forward, before=""):
    recording = record(server, problem(), solution(forward=forward, before=before))
    assert not recording.get("problem") and not recording.get("error"), recording
    return recording


@pytest.mark.parametrize(
    ("forward", "math"),
    [
        ("return x @ x.t()", None),
        (f"{MATMUL}.allow_tf32 = True\nreturn x @ x.t()", {"tf32": "allowed"}),
        ("torch.set_float32_matmul_precision('high')\nreturn x @ x.t()", {"tf32": "allowed"}),
        (f"{MATMUL}.allow_tf32 = True\n{MATMUL}.allow_tf32 = False\nreturn x @ x.t()", None),
        (f"{MATMUL}.allow_tf32 = True\n{IMAGES}return F.conv2d(x, w)", None),
        (
            f"torch.backends.cudnn.allow_tf32 = False\n{IMAGES}return F.conv2d(x, w)",
            {"tf32": "forbidden"},
        ),
        (
            f"{MATMUL}.allow_fp16_accumulation = True\nx = x.half()\nreturn x @ x.t()",
            {"half_accumulation": True},
        ),
        (
            f"{HEADS}with sdpa_kernel(B.MATH): return F.scaled_dot_product_attention(q, q, q)",
            {"attention_backends": [0]},
        ),
    ],
)
def test_a_step_has_the_settings_of_its_call(server, forward, math):
    assert recorded(server, forward, KERNEL)["steps"][-1].get("math") == math


def test_a_step_is_compared_with_the_precision_of_the_task(server):
    forward = f"y = x @ x.t()\n{MATMUL}.allow_tf32 = False\nreturn y @ y"
    message = problem().message(solution(forward=forward))
    message["request"]["precision"] = "tf32"
    steps = server.ask(message)[1]["steps"]
    assert [step.get("math") for step in steps] == [None, {"tf32": "forbidden"}]


@pytest.mark.parametrize(
    ("forward", "strides"),
    [
        (f"{IMAGES}return F.conv2d(x, w)", [36, 9, 3, 1]),
        (f"{IMAGES}{LAST}return F.conv2d(x, w)", [36, 1, 12, 4]),
        (f"{IMAGES}return F.conv2d(x[0], w.to(memory_format=torch.channels_last))", [1, 12, 4]),
        (f"{IMAGES}{LAST}return F.conv2d(x.double(), w.double())", [36, 9, 3, 1]),
        (f"{IMAGES}{LAST}return F.conv_transpose2d(x, w)", [196, 1, 28, 4]),
        (f"{HEADS}return F.scaled_dot_product_attention(q, q, q)", [96, 8, 16, 1]),
    ],
)
def test_a_result_has_its_layout_on_a_gpu(server, forward, strides):
    assert recorded(server, forward)["results"][0]["strides"] == strides


@pytest.mark.parametrize(
    ("forward", "steps"),
    [
        ("y = x @ x.t()\nreturn y.addmm_(x, x.t())", ["matmul", "addmm_"]),
        ("return torch.mm(x, x.t(), out=x.new_empty(3, 3))", ["mm"]),
        (
            f"{IMAGES}return torch.cudnn_convolution_add_relu(x, w, x, 2, w[0, 0, 0].new_zeros(4), "
            "[1], [1], [1], 1)",
            ["copy_", "copy_", "memset", "convolution.cudnn"],
        ),
    ],
)
def test_a_call_gets_no_steps_that_pytorch_lacks(server, forward, steps):
    assert kinds(recorded(server, forward)) == steps


def test_a_replay_applies_a_math_mode_and_restores_the_settings():
    products = torch.backends.cuda.matmul

    def settings():
        attends = torch.backends.cuda.flash_sdp_enabled()
        return products.allow_tf32, products.allow_fp16_accumulation, attends

    math = {"tf32": "allowed", "half_accumulation": True, "attention_backends": [0]}
    with library_calls.math_mode(math, torch.device("cuda")):
        assert settings() == (True, True, False)
    assert settings() == (False, False, True)
