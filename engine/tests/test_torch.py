"""The environment of tools/setup imports PyTorch without stubs and runs gloo collectives."""

import os
import subprocess
import sys
from pathlib import Path

_RANK = """
import sys
import torch
import torch.distributed as dist

rank = int(sys.argv[1])
dist.init_process_group("gloo", init_method=sys.argv[2], rank=rank, world_size=2)
value = torch.tensor([rank + 1])
dist.all_reduce(value)
print(value.item())
dist.destroy_process_group()
"""


def test_two_gloo_ranks_sum_a_tensor(tmp_path: Path) -> None:
    ranks = [
        subprocess.Popen(
            [sys.executable, "-I", "-c", _RANK, str(rank), (tmp_path / "store").as_uri()],
            env=os.environ | {"GLOO_SOCKET_IFNAME": "lo"},
            stdout=subprocess.PIPE,
            text=True,
        )
        for rank in range(2)
    ]
    try:
        assert [each.communicate(timeout=300)[0] for each in ranks] == ["3\n", "3\n"]
        assert [each.returncode for each in ranks] == [0, 0]
    finally:
        for each in ranks:
            each.kill()
