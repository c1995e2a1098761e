"""Random modules keep eager's outputs and gradients under the back end, with all kernels on.

The kernels skip the optimizer's own checks, so only the evaluator and the back end protect them.
"""

import copy
import functools

import pytest
import torch
from module_results import example_without_near_ties, first_difference, infer, train
from random_modules import RandomModule, RandomScalarUser

from warpsmith.backend import kernel_calls
from warpsmith.backend.capture import capture
from warpsmith.backend.internals import dynamo
from warpsmith.backend.store import Store
from warpsmith.optimizer.options import Options
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.ranges import ranges_of
from warpsmith.optimizer.search import Search
from warpsmith.optimizer.target import Target

GROUP = 10


@pytest.fixture(autouse=True)
def eager_random_numbers():
    with torch._inductor.config.patch(fallback_random=True):
        yield


def uses_inductor(seed):
    return seed % 2 == 1


def fill_store(store, seeds, make):
    targets = []
    for seed in seeds:
        module = make(seed)
        scalars = module.set_scalar(module.values[0])
        calls = [functools.partial(mode, module.example(), scalars) for mode in (infer, train)]
        found = capture(module, calls, compile=uses_inductor(seed), dynamic=False)
        targets += [
            Target(one, one.region, sizes, found.seconds)
            for one in found.regions
            if one.is_generated
            for sizes in ranges_of(one.region, one.samples, "host")
        ]
    options, silent = Options(evaluations=1), Progress(enabled=False)
    with Search("random", torch.device("cpu"), options, store, silent, lambda *_: True) as search:
        for target in search.run(targets):
            if not target.kernels:
                print(f"{target.title} has no kernel: {target.reason}")
            for kernel in target.kernels:
                store.add(kernel.entry)


def differences(seed, store, make):
    plain = make(seed)
    fast, x = copy.deepcopy(plain), example_without_near_ties(plain)
    options = {"store": store.path, "keep_slower": True, "compile": uses_inductor(seed)}
    fast.forward = torch.compile(fast.forward, backend="warpsmith", options=options)
    first, *later = plain.values
    later_mode = train if seed % 4 < 2 else infer
    for mode, value in [(infer, first), (train, first), *((later_mode, one) for one in later)]:
        expected, found = (mode(x, one.set_scalar(value), one) for one in (plain, fast))
        if difference := first_difference(found, expected):
            yield f"seed {seed}, {plain.names}, {mode.__name__}, {value}, {difference}"


def check(seeds, folder, make=RandomModule):
    store, wrong, with_kernels = Store(folder), [], 0
    fill_store(store, seeds, make)
    for seed in seeds:
        before = kernel_calls()
        with dynamo.isolated():
            wrong += differences(seed, store, make)
        with_kernels += kernel_calls() > before
    assert not wrong, "\n".join(wrong)
    assert with_kernels >= 0.8 * len(seeds)


def test_a_few_modules(tmp_path):
    check([0, 1], tmp_path)


def test_the_copies_before_a_group_norm_stay(tmp_path, capsys):
    assert "group_norm" in RandomModule(68).names
    check([68], tmp_path)
    assert "has no kernel" not in capsys.readouterr().out


def test_a_checkpoints_result_still_equals_its_maximum(tmp_path):
    assert RandomModule(259).names[2:4] == ["checkpoint", "infinity_norm"]
    check([259], tmp_path)


def test_a_group_norm_reads_a_gradient_whose_strides_differ_from_the_trace(tmp_path):
    assert RandomScalarUser(92).names[2:5] == ["group_norm", "pair", "slope"]
    check([92], tmp_path, RandomScalarUser)


@pytest.mark.parametrize("first", range(0, 300, GROUP))
def test_many_modules(first, tmp_path):
    check(range(first, first + GROUP), tmp_path, RandomScalarUser)
