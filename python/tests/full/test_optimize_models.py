"""Parts of real models go through `warpsmith.optimize`, and keep their outputs and gradients."""

import copy
import shutil

import pytest
import torch
from torch import nn
from torch.nn import functional
from torch.testing import assert_close

import warpsmith
from warpsmith import dropin, installation
from warpsmith.backend import dispatch, kernel_calls
from warpsmith.backend.store import Entry, Store
from warpsmith.optimizer.report import table
from warpsmith.optimizer.whole_calls import WholeCalls

BATCH, TOKENS, WIDTH, HEADS, KV_HEADS, VOCABULARY = 2, 16, 64, 4, 2, 256
HEAD = WIDTH // HEADS
FORCED = {"compile_baseline": False, "keep_slower": True}


class RmsNorm(nn.Module):
    def __init__(self):
        super().__init__()
        self.weight = nn.Parameter(torch.ones(WIDTH))

    def forward(self, x):
        wide = x.to(torch.float32)
        normal = wide * torch.rsqrt(wide.pow(2).mean(-1, keepdim=True) + 1e-6)
        return self.weight * normal.to(x.dtype)


class LlamaBlock(nn.Module):
    def __init__(self):
        super().__init__()
        self.attention_norm, self.mlp_norm = RmsNorm(), RmsNorm()
        self.q, self.o = (nn.Linear(WIDTH, WIDTH, bias=False) for _ in range(2))
        self.k, self.v = (nn.Linear(WIDTH, KV_HEADS * HEAD, bias=False) for _ in range(2))
        self.gate, self.up = (nn.Linear(WIDTH, 3 * WIDTH, bias=False) for _ in range(2))
        self.down = nn.Linear(3 * WIDTH, WIDTH, bias=False)
        angles = torch.outer(torch.arange(TOKENS), 1e4 ** (-torch.arange(0, HEAD, 2) / HEAD))
        self.register_buffer("cos", angles.cos().repeat(1, 2), persistent=False)
        self.register_buffer("sin", angles.sin().repeat(1, 2), persistent=False)

    def rotate(self, x):
        first, second = x.chunk(2, -1)
        return x * self.cos + torch.cat([-second, first], -1) * self.sin

    def forward(self, x):
        normal = self.attention_norm(x)
        q, k, v = (
            layer(normal).unflatten(-1, (-1, HEAD)).transpose(1, 2)
            for layer in (self.q, self.k, self.v)
        )
        k, v = (t.repeat_interleave(HEADS // KV_HEADS, 1) for t in (self.rotate(k), v))
        attended = functional.scaled_dot_product_attention(self.rotate(q), k, v, is_causal=True)
        x = x + self.o(attended.transpose(1, 2).flatten(2))
        normal = self.mlp_norm(x)
        return x + self.down(functional.silu(self.gate(normal)) * self.up(normal))


class BiasGeluResidualNorm(nn.Module):
    def __init__(self):
        super().__init__()
        self.bias, self.norm = nn.Parameter(torch.zeros(WIDTH)), nn.LayerNorm(WIDTH)

    def forward(self, x, residual):
        return self.norm(functional.gelu(x + self.bias) + residual)


class HeadWithLoss(nn.Module):
    def __init__(self):
        super().__init__()
        self.head = nn.Linear(WIDTH, VOCABULARY)

    def forward(self, x, targets):
        return functional.cross_entropy(self.head(x).flatten(0, 1), targets.flatten())


def activations():
    return torch.randn(BATCH, TOKENS, WIDTH)


def targets():
    padded = torch.randint(VOCABULARY, (BATCH, TOKENS))
    padded[0, -3:] = -100
    return padded


MODELS = {
    LlamaBlock: lambda: (activations(),),
    BiasGeluResidualNorm: lambda: (activations(), activations()),
    HeadWithLoss: lambda: (activations(), targets()),
}


def loss(module, inputs):
    return (module(*inputs) - inputs[0].roll(1, -1)).square().mean()


def train(module, inputs, steps=20):
    optimizer = torch.optim.Adam(module.parameters(), lr=0.02)
    for _ in range(steps):
        optimizer.zero_grad()
        loss(module, inputs).backward()
        optimizer.step()
    return module


def outputs_and_gradients(module, inputs):
    inputs = [t.clone().requires_grad_(t.is_floating_point()) for t in inputs]
    leaves = [t for t in inputs if t.requires_grad] + list(module.parameters())
    return module(*inputs), torch.autograd.grad(loss(module, inputs), leaves)


def assert_all_verified(report):
    assert 0 < report["verified"] == report["regions"], table(report)


@pytest.mark.parametrize("kind", MODELS)
def test_outputs_and_gradients_match_with_trained_weights(kind, tmp_path):
    torch.manual_seed(0)
    draw = MODELS[kind]
    original = train(kind(), draw())
    # The host device's timings must not decide whether the kernel is tested.
    example = draw()
    fast = warpsmith.optimize(
        copy.deepcopy(original),
        example,
        lambda module: train(module, example, steps=1),
        evaluations=4,
        store=tmp_path,
        **FORCED,
    )
    assert_close(fast.state_dict(), original.state_dict(), rtol=0, atol=0)
    assert_all_verified(fast.warpsmith_report)
    assert fast.warpsmith_report["kernels"][0]["launches"] > 0
    compiled = torch.compile(fast, backend="aot_eager", fullgraph=True)
    for _ in range(2):
        inputs = draw()
        assert dropin.fallback_reason(fast, *inputs) is None
        expected = outputs_and_gradients(original, inputs)
        for module in (fast, compiled):
            assert_close(outputs_and_gradients(module, inputs), expected, rtol=1e-3, atol=1e-4)
        # The second round has weights that were trained through the kernel.
        original.load_state_dict(train(fast, inputs).state_dict())
    fewer = [tensor[:1] for tensor in draw()]
    assert_close(fast(*fewer), original(*fewer), rtol=1e-3, atol=1e-4)


def unusual_calls():
    """Returns functions with their arguments. Lint would refuse the first three as rewards."""
    x, hidden = torch.randn(8, 64), torch.ones(64, 64).triu(1).bool()
    image = torch.randn(2, 8, 6, 6).contiguous(memory_format=torch.channels_last)
    return [
        (lambda x: (-x.abs()).relu() + 1, (x,)),
        (lambda x, y: x + 1e-9 * y, (x, x + 1)),
        (lambda x: x.t().clone(memory_format=torch.contiguous_format), (x,)),
        (lambda x, y: x.sin() * y, (torch.randn(8, 192)[:, 64:128], torch.randn(64).expand(8, 64))),
        (lambda x: (x.sigmoid(), x.mean((2, 3)), x.amax(1) > 0), (image,)),
        (lambda x: x.bfloat16().float() * torch.arange(64), (x,)),
        (lambda x, v: x * v.rsqrt() + v.log(), (x, torch.rand(8, 1) ** 8 + 1e-3)),
        (
            lambda scores, mask: (scores + mask).softmax(-1),
            (torch.randn(4, 64, 64), torch.zeros(64, 64).masked_fill(hidden, -torch.inf)),
        ),
        (lambda table, ids: table[ids].tanh(), (torch.randn(100, 16), torch.randint(9, (32,)))),
    ]


@pytest.mark.parametrize("compile_baseline", [False, True])
def test_trivial_strided_masked_and_indexed_regions_verify(compile_baseline, tmp_path):
    torch.manual_seed(0)
    calls = unusual_calls()
    examples = [lambda module, f=f, args=args: module(f, *args) for f, args in calls]
    fast = warpsmith.optimize(
        lambda function, *args: function(*args),
        *examples,
        evaluations=1,
        store=tmp_path,
        **FORCED | {"compile_baseline": compile_baseline},
    )
    assert_all_verified(fast.warpsmith_report)
    # The example's indices were small, but every row of the table is in the verified range.
    calls[-1][1][1].random_(90, 100)
    for function, arguments in calls:
        before, got = kernel_calls(), fast(function, *arguments)
        assert kernel_calls() > before
        assert_close(got, function(*arguments), check_stride=True, rtol=1e-4, atol=1e-4)


def test_a_wrong_compilation_does_not_excuse_itself(tmp_path):
    def function(x):
        return x.tanh() * (-1 if torch.compiler.is_dynamo_compiling() else 1)

    x = torch.randn(8, 64)
    options = FORCED | {"compile_baseline": True}
    fast = warpsmith.optimize(function, x, evaluations=1, store=tmp_path, **options)
    report = fast.warpsmith_report
    assert (report["result"], report["inductor_fails"]) == ("eager", True)
    assert fast(x).equal(x.tanh())


def test_a_kernel_that_is_wrong_on_the_real_values_is_rejected(tmp_path, monkeypatch):
    run = Entry.run
    monkeypatch.setattr(Entry, "run", lambda *given: [out + 0.01 for out in run(*given)])
    fast = warpsmith.optimize(
        torch.tanh, torch.randn(8, 64), evaluations=1, store=tmp_path, **FORCED
    )
    [row] = fast.warpsmith_report["region_table"]
    assert "differ from the module's" in row["reason"] and not Store(tmp_path).entries()


def test_a_kernel_that_is_wrong_only_in_a_whole_call_is_not_kept(tmp_path, monkeypatch):
    run = dispatch._run_kernel
    monkeypatch.setattr(dispatch, "_run_kernel", lambda *given: [2 * out for out in run(*given)])
    monkeypatch.setattr(dispatch, "_site", dispatch._Site)
    x = torch.randn(8, 64)
    fast = warpsmith.optimize(torch.tanh, x, evaluations=1, store=tmp_path, **FORCED)
    report = fast.warpsmith_report
    assert report["correct"] and report["result"] == "eager" and fast(x).equal(x.tanh())
    assert "changes the whole call's outputs" in report["region_table"][0]["reason"]
    assert "output 1 has a relative error of 1 in example 1" in report["notes"][0]


def test_the_back_end_keeps_using_a_kernel_that_beat_inductor(tmp_path, monkeypatch):
    def row_sums(x, weight):
        return (x @ weight).sum(1)

    def calls():
        torch.compiler.reset()
        compiled = torch.compile(row_sums, backend="warpsmith", options={"store": tmp_path})
        before = kernel_calls()
        assert_close(compiled(*inputs), row_sums(*inputs), rtol=1e-3, atol=1e-2)
        return kernel_calls() - before

    # The rewrite of the sum saves all but a five-hundredth of the arithmetic.
    inputs = torch.randn(1024, 512), torch.randn(512, 1024)
    report = warpsmith.optimize(row_sums, inputs, evaluations=1, store=tmp_path).warpsmith_report
    assert report["uses_kernel"] and "compile" in report["kernels"][0]["timings"], table(report)
    assert calls() == 1
    for verdict, expected in (("tie", 1), ("slower", 0)):
        monkeypatch.setattr(WholeCalls, "trial", lambda *_, verdict=verdict: verdict)
        warpsmith.optimize(row_sums, inputs, evaluations=1, store=tmp_path)
        assert calls() == expected


def test_the_first_kernel_takes_the_functions_arguments_whatever_the_store_holds(tmp_path):
    x, y = torch.randn(2, 8, 64)
    for function in (lambda x, y: (x.relu(), y.tanh()), lambda y, x: (x.relu(), y.tanh())):
        warpsmith.optimize(
            function, (x, y), evaluations=1, store=tmp_path, out=tmp_path / "out", **FORCED
        )
        assert_close(warpsmith.load_kernel(tmp_path / "out/kernel.json")(x, y), function(x, y))


def test_a_call_without_a_kernel_is_explained_and_the_default_store_is_optional(
    tmp_path, monkeypatch
):
    (tmp_path / "file").touch()
    monkeypatch.setattr(installation, "cache", lambda: tmp_path / "file")
    monkeypatch.delenv("WARPSMITH_STORE", raising=False)
    rows, ids = torch.randn(100, 16, requires_grad=True), torch.randint(9, (32,))
    with torch.no_grad():
        fast = warpsmith.optimize(
            lambda rows, ids: rows[ids].tanh(), (rows, ids), evaluations=1, **FORCED
        )
        assert "so the kernel store is" in fast.warpsmith_report["notes"][0]
        shutil.rmtree(fast.warpsmith_report["store"])
        assert "the call fails" in dropin.fallback_reason(fast, rows, ids.float())
        assert "`ids` from 0 to 99" in dropin.fallback_reason(fast, rows, ids - 9)
    with pytest.warns(UserWarning, match="runs no Warpsmith kernel"):
        assert_close(fast(rows, ids - 9), rows[ids - 9].tanh())
