"""The engine's command line. PyTorch is imported late, so that bad arguments fail at once."""

import argparse
import os
import re
import shlex
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

from warpsmith_engine.errors import InputError
from warpsmith_engine.imports import uncollected
from warpsmith_engine.train import hosts, launch, progress, transport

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
        description="Train a language model on the learner's commands.",
    )
    parser.add_argument("--socket", type=Path, required=True, help="Unix socket to create")
    parser.add_argument("--progress-file", type=Path, help="existing file to touch on progress")
    parser.add_argument("--loss-library", type=Path, required=True, help="warpsmith-loss.so")
    parser.add_argument(
        "--ranks", type=int, help="ranks per host (default: 1, or one per listed GPU)"
    )
    parser.add_argument("--device", default="auto", help="auto (default), cpu, cuda or cuda:I,J")
    parser.add_argument("--threads", type=int, default=1, help="CPU threads per rank (default: 1)")
    parser.add_argument("--hosts", default="", help="other hosts that run ranks, as H1,H2")
    parser.add_argument(
        "--remote-shell", default="ssh -T", help="runs a command on a host (default: ssh -T)"
    )
    parser.add_argument("--address", help="this machine's address as the other hosts reach it")
    # The launcher passes its NCCL variables to the other hosts in this option.
    parser.add_argument("--forwarded", action="append", default=[], help=argparse.SUPPRESS)
    parser.add_argument("--rendezvous-file", help=argparse.SUPPRESS)
    options = parser.parse_args(arguments)
    _parse_hosts(options)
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
    return options


def _parse_hosts(options: argparse.Namespace) -> None:
    options.hosts = options.hosts.split(",") if options.hosts else []
    if not options.hosts:
        options.address = "127.0.0.1"
        return
    # The remote shell would take a name with a leading dash as an option.
    if not all(re.fullmatch(r"[^\s-]\S*", each) for each in options.hosts):
        _fail("--hosts must be host names separated by commas, without spaces")
    if not options.address:
        _fail("--hosts needs --address, this machine's address as the other hosts reach it")
    try:
        options.remote_shell = shlex.split(options.remote_shell)
    except ValueError as error:
        _fail(f"--remote-shell is not a valid command: {error}")
    if not options.remote_shell:
        _fail("--remote-shell must be a command, such as 'ssh -T'")


def _clear_socket(path: Path) -> None:
    if len(os.fsencode(path)) > _MAX_SOCKET_PATH_BYTES:
        _fail(f"--socket is longer than {_MAX_SOCKET_PATH_BYTES} bytes; choose a shorter path")
    if not path.parent.is_dir() or (path.exists() and not path.is_socket()):
        _fail(f"cannot create the socket {path}; choose an unused name in an existing folder")
    # A killed engine leaves its socket behind, which must not be taken for readiness.
    path.unlink(missing_ok=True)


def _device(options: argparse.Namespace, rank: int) -> "torch.device":
    from warpsmith_engine.models import pick_device

    if options.gpus:
        return pick_device(f"cuda:{options.gpus[rank]}")
    device = pick_device(options.device)
    return pick_device(f"cuda:{rank}") if device.type == "cuda" else device


def _probe_transport(device: "torch.device", host: str) -> transport.Transport:
    from warpsmith_engine.device_lock import using

    if device.type != "cuda":
        return transport.Transport(host, "gloo")
    with using(device):
        return transport.probe(device.index, host)


def _run_rank(options: argparse.Namespace, distributed: bool, host: str) -> NoReturn:
    with uncollected():
        import torch

        from warpsmith_engine.train.delivery import Read
        from warpsmith_engine.train.engine import Engine
        from warpsmith_engine.train.group import Group
        from warpsmith_engine.train.loss import Loss
        from warpsmith_engine.train.server import serve
        from warpsmith_engine.train.signed_objects import require_signatures

    if launch.is_launched_rank():
        require_signatures(bytes.fromhex(os.environ[hosts.SECRET_VARIABLE]))
    torch.set_num_threads(options.threads)
    try:
        loss = Loss(options.loss_library)
    except (OSError, AttributeError) as error:
        _fail(f"{options.loss_library} is not the loss library: {error}")
    rank = int(os.environ["LOCAL_RANK"]) if distributed else 0
    device = _device(options, rank)
    probes = options.hosts and rank == 0
    own = _probe_transport(device, host or options.address) if probes else None
    group = Group(device, distributed, host, options.rendezvous_file)
    engine = Engine(group, loss, [each for each in group.gather(own) if each])

    def execute(route: str, body: bytes, read: Read | None = None) -> tuple[int, dict[str, Any]]:
        return engine.execute(*group.broadcast((route, body)), read)

    if group.rank == 0:
        if options.progress_file:
            progress.report_to(options.progress_file)
        serve(options.socket, execute)
    while True:
        execute("", b"")


def main(arguments: list[str]) -> int:
    launched = launch.is_launched_rank()
    if launched:
        launch.die_with_launcher()
    options = _parse(arguments)
    node = hosts.Node.of_remote_host()
    try:
        if launched:
            _run_rank(options, True, options.hosts[node.index - 1] if node else "")
        if node:
            if hosts.SECRET_VARIABLE not in os.environ:  # An agent sets it.
                os.environ[hosts.SECRET_VARIABLE] = hosts.read_secret().hex()
            hosts.exit_when_stdin_closes()
            return launch.run_node(options, node, arguments, watchers=[])
        _clear_socket(options.socket)
        if options.ranks > 1 or options.hosts:
            return launch.run_launcher(options, arguments)
        _run_rank(options, False, "")
    except InputError as error:
        _fail(str(error))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
