"""The thread that owns the model. It imports PyTorch when its first job arrives."""

import contextlib
import gc
import logging
import os
import queue
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, InvalidStateError
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

from warpsmith_engine.errors import InputError
from warpsmith_engine.imports import uncollected
from warpsmith_engine.serve.protocol import ApiError, ChatRequest, Json, ServerOptions

if TYPE_CHECKING:
    from warpsmith_engine.peft_folder import PeftFolder
    from warpsmith_engine.serve.chat import ChatCodec
    from warpsmith_engine.serve.lora import Adapter
    from warpsmith_engine.serve.scheduler import Scheduler, Sequence

_T = TypeVar("_T")
_log = logging.getLogger(__name__)


class _Loaded(NamedTuple):
    codec: "ChatCodec"
    scheduler: "Scheduler"


class _Reply(NamedTuple):
    request: ChatRequest
    future: Future[Json]
    # The weights' version from each of these token indexes on.
    versions: dict[int, str]

    def spans(self, tokens: int) -> list[Json]:
        ends = [*self.versions, tokens][1:]
        return [
            {"version": version, "start": start, "end": end}
            for (start, version), end in zip(self.versions.items(), ends, strict=True)
        ]


class Worker:
    """Runs jobs and decode steps in turn on one thread, which blocks while there are none.

    The public methods may be called from any thread. Their futures fail with ApiError only.
    """

    def __init__(self, options: ServerOptions) -> None:
        self._options = options
        self._jobs: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self._loaded: _Loaded | None = None
        self._pending: dict[Sequence, _Reply] = {}
        self._paused = False
        self.weight_version = "default"  # Only the worker's thread writes this label.
        self._using_device: Callable[[], contextlib.AbstractContextManager[None]]
        self._gather_s = 0.0
        # If the model's name is an adapter's, that one answers under it until weights are reloaded.
        self._named_adapter: PeftFolder | None = None
        self._own_adapter: Adapter | None = None
        self._has_own_weights = True
        threading.Thread(target=self._run, name="model", daemon=True).start()

    def complete(self, request: ChatRequest, adapter: "Adapter | None") -> Future[Json]:
        """Returns the future body of the reply. Cancelling it frees the request's slot."""
        future: Future[Json] = Future()
        self._jobs.put(partial(self._begin, request, adapter, future))
        return future

    def load_adapter(self, path: str) -> "Future[Adapter]":
        """Returns the future adapter of a PEFT folder. It is freed with its last reference."""
        return self._submit(partial(self._read_adapter, path))

    def context_length(self) -> Future[int]:
        """Returns the future length of the longest sequence. It loads the model."""
        return self._submit(lambda: self._load().scheduler.runner.limits.context)

    def reload_weights(self, path: str) -> Future[None]:
        """Replaces the model's weights between two decode steps."""
        return self._submit(partial(self._reload, path))

    def set_paused(self, paused: bool) -> Future[None]:
        """Stops or continues the decode steps."""
        return self._submit(partial(self._set_paused, paused))

    def set_weight_version(self, version: str) -> Future[None]:
        """Labels the tokens of all later decode steps."""
        return self._submit(partial(self._set_weight_version, version))

    def _submit(self, work: Callable[[], _T]) -> Future[_T]:
        future: Future[_T] = Future()

        def job() -> None:
            with _reporting_errors(future):
                future.set_result(work())

        self._jobs.put(job)
        return future

    def _on_device(self, work: Callable[[], _T]) -> _T:
        """Runs `work`. Every load onto the device, prefill and decode step passes here."""
        with self._using_device():
            return work()

    def _run(self) -> None:
        while True:
            if self._paused or not self._pending:
                self._jobs.get()()
                self._gather()
            for _ in range(self._jobs.qsize()):
                self._jobs.get()()
            if self._pending and not self._paused:
                self._step()

    def _gather(self) -> None:
        """Lets more requests join a new batch, since a decode step costs little more for many."""
        deadline = time.monotonic() + self._gather_s
        with contextlib.suppress(queue.Empty):
            while 0 < len(self._pending) < self._options.max_batch:
                self._jobs.get(timeout=max(deadline - time.monotonic(), 0))()

    def _load(self) -> _Loaded:
        """Returns the codec and the scheduler, and loads them unless an earlier call did."""
        if self._loaded is None:
            with uncollected():
                import torch

                from warpsmith_engine.device_lock import using
                from warpsmith_engine.models import (
                    adapter_tokenizer,
                    load_model,
                    load_tokenizer,
                    pick_device,
                )
                from warpsmith_engine.peft_folder import PeftFolder
                from warpsmith_engine.serve.chat import ChatCodec
                from warpsmith_engine.serve.scheduler import Scheduler
                from warpsmith_engine.serve.weights import unmap_weights

            options = self._options
            # By default, half of the cores stay free for the evaluator.
            torch.set_num_threads(options.threads or max(len(os.sched_getaffinity(0)) // 2, 1))
            device = pick_device(options.device)
            self._using_device = partial(using, device)
            self._gather_s = options.cpu_gather_ms / 1000 if device.type == "cpu" else 0
            self._named_adapter = named = PeftFolder.find(options.base)
            base = named.base if named else options.base
            tokenizer = (
                adapter_tokenizer(named) if named else load_tokenizer(base, needs_template=False)
            )

            def start() -> Scheduler:
                model = load_model(base, options.dtype, device)
                unmap_weights(model)
                return Scheduler(model, options.max_batch)

            scheduler = self._on_device(start)
            self._loaded = _Loaded(ChatCodec(tokenizer, scheduler.runner.limits), scheduler)
            # Otherwise each full garbage collection traverses all objects of the libraries.
            gc.freeze()
        return self._loaded

    def _begin(self, request: ChatRequest, adapter: "Adapter | None", future: Future[Json]) -> None:
        with _reporting_errors(future):
            codec, scheduler = self._load()
            sequence = codec.encode(request, adapter or self._default_adapter())
            scheduler.add(sequence)
            self._pending[sequence] = _Reply(request, future, {0: self.weight_version})
            future.add_done_callback(lambda _: sequence.cancel())

    def _default_adapter(self) -> "Adapter | None":
        if self._named_adapter is None or not self._has_own_weights:
            return None
        if self._own_adapter is None:
            self._own_adapter = self._read_adapter(str(self._named_adapter.folder()))
        return self._own_adapter

    def _read_adapter(self, path: str) -> "Adapter":
        return self._on_device(partial(self._load().scheduler.runner.load_adapter, path))

    def _reload(self, path: str) -> None:
        runner = self._load().scheduler.runner
        self._finish_adapter_replies()
        is_own = path == self._options.base
        source = self._named_adapter.base if is_own and self._named_adapter else path
        self._on_device(partial(runner.replace_weights, runner.read_weights(source)))
        self._has_own_weights = is_own

    def _set_paused(self, paused: bool) -> None:
        if paused:
            self._finish_adapter_replies()
        self._paused = paused

    def _finish_adapter_replies(self) -> None:
        """An adapter fits only the weights that it was trained on, so its replies end on those."""
        while any(sequence.adapter is not None for sequence in self._pending):
            self._step()

    def _set_weight_version(self, version: str) -> None:
        self.weight_version = version
        for sequence, reply in self._pending.items():
            reply.versions.pop(len(sequence.token_ids), None)
            if version != next(reversed(reply.versions.values()), None):
                reply.versions[len(sequence.token_ids)] = version

    def _step(self) -> None:
        codec, scheduler = self._load()
        failed = False
        try:
            finished = self._on_device(scheduler.step)
        except Exception as error:
            _log.exception("A decode step failed")
            finished, failed = scheduler.abort(f"Decoding failed: {error}"), True
        if failed:
            # The exception referred to the step's tensors until here. If the device itself has
            # failed, this call fails too, and the next step reports that.
            with contextlib.suppress(Exception):
                self._on_device(scheduler.runner.release)
        for sequence in finished:
            reply = self._pending.pop(sequence)
            with _reporting_errors(reply.future):
                if reply.future.cancelled():
                    continue
                body = codec.decode(reply.request, sequence)
                if reply.request.return_weight_versions:
                    body["choices"][0]["weight_versions"] = reply.spans(len(sequence.token_ids))
                reply.future.set_result(body)


@contextlib.contextmanager
def _reporting_errors(future: Future[Any]) -> Iterator[None]:
    """Fails `future` with an ApiError if the body raises. The client may cancel it at any time."""
    with contextlib.suppress(InvalidStateError):
        try:
            yield
        except InvalidStateError:
            raise
        except Exception as error:
            future.set_exception(_to_api_error(error))


def _to_api_error(error: Exception) -> ApiError:
    if isinstance(error, ApiError):
        return error
    if isinstance(error, InputError):
        return ApiError(str(error))
    _log.error("A request failed", exc_info=error)
    return ApiError(f"{type(error).__name__}: {error}", status=500, kind="InternalServerError")
