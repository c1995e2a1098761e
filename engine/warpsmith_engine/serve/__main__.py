"""The command line of the embedded server. The package's docstring describes the routes."""

import argparse
import asyncio
import contextlib
import os
import socket
import stat
import sys
from pathlib import Path
from types import FrameType

import uvicorn

from warpsmith_engine.api_key import KEY_VARIABLE, RequireApiKey
from warpsmith_engine.serve.app import Api
from warpsmith_engine.serve.protocol import ServerOptions
from warpsmith_engine.serve.worker import Worker

# The server never closes an idle connection in practice, so no close races with a request.
_KEEP_ALIVE_S = 24 * 3600


class _Server(uvicorn.Server):
    """A uvicorn server that does not poll while idle, and that exits without draining."""

    socket_path: Path | None = None

    async def main_loop(self) -> None:
        await asyncio.Event().wait()

    def handle_exit(self, sig: int, frame: FrameType | None) -> None:
        if self.socket_path is not None:
            with contextlib.suppress(OSError):
                self.socket_path.unlink()
        # The worker thread cannot be interrupted while it loads a model. It has no state to save.
        os._exit(0)


def _positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive integer")
    return int(text)


def _address(text: str) -> tuple[str, int]:
    host, _, port = text.rpartition(":")
    if not host or not port.isdecimal() or int(port) > 65535:
        raise argparse.ArgumentTypeError(f"'{text}' is not HOST:PORT, such as 127.0.0.1:8000")
    return host.strip("[]"), int(port)


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m warpsmith_engine.serve",
        description="Serves a causal language model and LoRA adapters in vLLM's HTTP dialect.",
    )
    add = parser.add_argument
    add("--model", required=True, metavar="BASE", help="model folder or Hugging Face hub name")
    add("--name", required=True, help="name of the base model in requests")
    where = parser.add_mutually_exclusive_group(required=True)
    where.add_argument("--socket", type=Path, metavar="PATH", help="Unix socket to listen on")
    where.add_argument(
        "--listen", type=_address, metavar="HOST:PORT", help=f"TCP address; needs {KEY_VARIABLE}"
    )
    add("--dtype", choices=["auto", "float32", "bfloat16"], default="auto")
    add("--device", default="auto", help="auto (default), cpu, cuda or cuda:N")
    add("--threads", type=_positive, metavar="N", help="CPU threads (default: half the cores)")
    add("--max-batch", type=_positive, default=64, metavar="N", help="batch size (default: 64)")
    add(
        "--cpu-gather-ms",
        type=_positive,
        default=700,
        metavar="MS",
        help="how long a new batch on a CPU waits for more requests (default: 700)",
    )
    args = parser.parse_args()
    if args.listen and not os.environ.get(KEY_VARIABLE, "").strip():
        parser.error(f"other users can reach a TCP port, so set {KEY_VARIABLE} to a random key")
    return args


def _listen_unix(path: Path) -> socket.socket:
    """Listens on `path` with mode 0600. Replaces a stale socket, but no live one and no file."""
    if path.exists() and stat.S_ISSOCK(path.lstat().st_mode):
        with socket.socket(socket.AF_UNIX) as probe:
            probe.settimeout(1)
            try:
                probe.connect(str(path))
            except ConnectionRefusedError:
                path.unlink()
    listener = socket.socket(socket.AF_UNIX)
    previous = os.umask(0o177)
    try:
        listener.bind(str(path))
    finally:
        os.umask(previous)
    listener.listen()
    return listener


def _listen_tcp(host: str, port: int) -> socket.socket:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    listener = socket.create_server((host, port), family=family)
    # Connections inherit this option. Without it, a reply's body waits for a delayed ACK.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener


def main() -> None:
    """Serves until SIGTERM or SIGINT."""
    args = _parse_arguments()
    try:
        listener = _listen_unix(args.socket) if args.socket else _listen_tcp(*args.listen)
    except OSError as error:
        address = args.socket or "{}:{}".format(*args.listen)
        sys.exit(f"cannot listen on {address}: {error.strerror or error}; choose another address")
    # Prompts are tokenized one at a time, so the tokenizer's thread pool only costs CPU.
    os.environ.setdefault("TOKENIZERS_PARALLELISM", "false")
    options = ServerOptions(
        args.model,
        args.name,
        args.dtype,
        args.device,
        args.threads,
        args.max_batch,
        args.cpu_gather_ms,
    )
    app = Api(options, Worker(options)).app()
    config = uvicorn.Config(
        RequireApiKey(app) if args.listen else app,
        log_level="warning",
        access_log=False,
        lifespan="off",
        ws="none",
        proxy_headers=False,
        timeout_keep_alive=_KEEP_ALIVE_S,
    )
    server = _Server(config)
    server.socket_path = args.socket
    server.run([listener])


if __name__ == "__main__":
    main()
