"""The engine's command line. PyTorch is imported late, so that bad arguments fail at once."""

import argparse
import os
import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

from warpsmith_engine.train import launch

if TYPE_CHECKING:
    import torch

# A Unix socket's path has 107 bytes, and the server binds it with a suffix of one byte.
_MAX_SOCKET_PATH_BYTES = 106


def _fail(message: str) -> NoReturn:
    print(f"error: {message}", file=sys.stderr)
    sys.exit(2)


def _parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m warpsmith_engine.train",
        description="Train a language model's LoRA adapter on the learner's commands.",
    )
    parser.add_argument("--socket", type=Path, required=True, help="Unix socket to create")
    parser.add_argument("--loss-library", type=Path, required=True, help="warpsmith-loss.so")
    parser.add_argument("--ranks", type=int, help="default: 1, or one per listed device")
    parser.add_argument("--device", default="auto", help="auto (default), cpu, cuda or cuda:I,J")
    parser.add_argument("--threads", type=int, default=1, help="CPU threads per rank (default: 1)")
    options = parser.parse_args(arguments)
    if not re.fullmatch(r"auto|cpu|cuda(:[0-9]+(,[0-9]+)*)?", options.device):
        _fail(f"unknown device '{options.device}'; use auto, cpu, cuda or cuda:I,J")
    options.gpus = [int(each) for each in re.findall(r"[0-9]+", options.device)]
    if options.ranks is None:
        options.ranks = len(options.gpus) or 1
    if options.ranks < 1 or options.threads < 1:
        _fail("--ranks and --threads must be at least 1")
    if options.gpus and not len(options.gpus) == len(set(options.gpus)) == options.ranks:
        _fail(f"--device must list one distinct GPU for each of {options.ranks} ranks")
    if not options.loss_library.is_file():
        _fail(f"{options.loss_library} does not exist; build the target warpsmith-loss")
    path = options.socket
    if len(os.fsencode(path)) > _MAX_SOCKET_PATH_BYTES:
        _fail(f"--socket is longer than {_MAX_SOCKET_PATH_BYTES} bytes; choose a shorter path")
    if not path.parent.is_dir() or (path.exists() and not path.is_socket()):
        _fail(f"cannot create the socket {path}; choose an unused name in an existing folder")
    return options


def _device(options: argparse.Namespace, rank: int) -> "torch.device":
    from warpsmith_engine.errors import InputError
    from warpsmith_engine.models import pick_device

    try:
        if options.gpus:
            return pick_device(f"cuda:{options.gpus[rank]}")
        device = pick_device(options.device)
        return pick_device(f"cuda:{rank}") if device.type == "cuda" else device
    except InputError as error:
        _fail(str(error))


def _run_rank(options: argparse.Namespace, distributed: bool) -> None:
    import torch

    from warpsmith_engine.train.engine import Engine
    from warpsmith_engine.train.group import Group
    from warpsmith_engine.train.loss import Loss
    from warpsmith_engine.train.server import serve

    torch.set_num_threads(options.threads)
    try:
        loss = Loss(options.loss_library)
    except (OSError, AttributeError) as error:
        _fail(f"{options.loss_library} is not the loss library: {error}")
    rank = int(os.environ["LOCAL_RANK"]) if distributed else 0
    group = Group(_device(options, rank), distributed)
    engine = Engine(group, loss)
    group.vote()

    def execute(route: str, body: bytes) -> tuple[int, dict[str, Any]]:
        return engine.execute(*group.broadcast((route, body)))

    if group.rank == 0:
        serve(options.socket, execute)
    while True:
        execute("", b"")


def main(arguments: list[str]) -> int:
    launched = launch.is_launched_rank()
    if launched:
        launch.die_with_launcher()
    options = _parse(arguments)
    if not launched:
        # A killed engine leaves its socket behind, which must not be taken for readiness.
        options.socket.unlink(missing_ok=True)
        if options.ranks > 1:
            return launch.run_ranks(options.ranks, options.threads, arguments)
    _run_rank(options, launched)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
