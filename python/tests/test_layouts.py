"""An operator that reads strides gets its operands in their traced layouts."""

import pytest
import torch
from torch.fx.experimental.proxy_tensor import make_fx
from torch.testing import assert_close

from warpsmith.backend import layouts

aten = torch.ops.aten
OPERATORS = {
    "group_norm": lambda x: aten.native_group_norm(x, None, None, 3, 4, 2, 2, 1e-5)[0],
    "weight_norm": lambda x: aten._weight_norm_interface(x, x[:, :1, :1].exp(), 0)[0],
    "as_strided": lambda x: x.as_strided((4, 4), (4, 1), 5),
    "as_strided_scatter": lambda x: x.as_strided_scatter(torch.ones(4, 4), (4, 4), (4, 1), 5),
    "view_as_complex": torch.view_as_complex,
    "view_dtype": lambda x: x.view(torch.int16),
}


def reversed_layout(x):
    return x.permute(2, 1, 0).contiguous().permute(2, 1, 0)


def restored(function, x):
    module = make_fx(function, tracing_mode="fake")(x)
    layouts.restore_traced(module)
    return module


@pytest.mark.parametrize("name", OPERATORS)
def test_other_strides_give_the_traced_result(name):
    torch.manual_seed(0)
    function, x = OPERATORS[name], torch.randn(3, 4, 2)
    assert_close(restored(function, x)(reversed_layout(x)), function(x))


def test_a_traced_layout_need_not_be_contiguous():
    function, x = OPERATORS["as_strided"], reversed_layout(torch.arange(24.0).view(3, 4, 2))
    assert_close(restored(function, x)(x.contiguous()), function(x))


def test_an_operand_in_its_traced_layout_is_not_copied():
    function, x = OPERATORS["view_dtype"], torch.zeros(3, 4, 2)
    assert restored(function, x)(x).data_ptr() == x.data_ptr()
