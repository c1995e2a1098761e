"""Merged sequences on two ranks. The ranks are forks, so PyTorch is imported only once.

This file must run first in its process, because a fork after a backward pass can break autograd.
"""

import multiprocessing
import os
import tempfile
from functools import partial
from pathlib import Path

import pytest
import torch.distributed as dist
from test_train_ranks import Running, wait_until
from test_train_sequences import assert_gradients_of_separate_samples
from test_train_support import Client, loss_library

from warpsmith_engine.train import __main__ as command_line
from warpsmith_engine.train import sharding  # noqa: F401  Otherwise each rank imports FSDP.


def run_rank(rank, folder):
    os.environ.update(LOCAL_RANK=str(rank), LOCAL_WORLD_SIZE="2", GLOO_SOCKET_IFNAME="lo")
    dist.init_process_group = partial(
        dist.init_process_group, init_method=f"file://{folder}/store", rank=rank, world_size=2
    )
    arguments = ["--device=cpu", f"--socket={folder}/socket", f"--loss-library={loss_library()}"]
    command_line._run_rank(command_line._parse(arguments), distributed=True, host="")


@pytest.fixture(scope="module")
def pair():
    # pytest's own temporary paths can be too long for a socket.
    with tempfile.TemporaryDirectory() as folder:
        fork = multiprocessing.get_context("fork")
        ranks = [fork.Process(target=run_rank, args=(rank, folder), daemon=True) for rank in (0, 1)]
        for each in ranks:
            each.start()
        try:
            socket = Path(folder, "socket")
            wait_until(lambda: socket.exists() or not all(each.is_alive() for each in ranks))
            yield Running(None, Path(folder))
        finally:
            for each in ranks:
                each.kill()
                each.join()


@pytest.mark.parametrize("critic", [False, True])
def test_merged_sequences_give_the_gradients_of_separate_samples(pair, tiny_base, tmp_path, critic):
    client = Client(tiny_base, tmp_path, pair.execute)
    assert_gradients_of_separate_samples(client, tiny_base, critic)
