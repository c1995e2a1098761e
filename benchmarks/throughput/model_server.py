"""A discrete-event model of one vLLM server's scheduler."""

import heapq
import itertools
from collections import Counter, deque
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from functools import partial

from prefix_cache import PrefixCache
from scenarios import Hardware, Job
from virtual_clock import Action, VirtualClock
from workload import Reply

_STREAM_PERIOD_S = 60


@dataclass(eq=False)
class Request:
    reply: Reply
    done: Callable[["Request"], None]
    adapter: int | None = None  # Without an adapter's version, the server's own weights sample.
    salt: Hashable = None  # Requests share a prefix only if their salts and adapters are equal.
    aborted: bool = False
    sampled: float = 0  # The reply had so many tokens when it last left the batch.
    progressed: Callable[[float], None] | None = None  # It streams the tokens so far.
    name: str = ""  # The client can abort the request by it.


@dataclass
class Usage:
    """The seconds that a server has spent since its start."""

    busy_s: float = 0  # The same work would have taken this long with full batches.
    slots_s: float = 0  # This is the integral of the share of the slots that are in use.
    prefill_s: float = 0
    paused_s: float = 0


class ModelServer:
    """Continuous batching with a limit of sequences, a KV cache and a prefix cache.

    Requests start in their order of arrival, as soon as a slot is free and their context fits. When
    the KV cache is full, the newest sequence is preempted and returns to the head of the queue.
    Its tokens are computed again unless they survive in the prefix cache. Prefill halts decoding.
    """

    def __init__(self, hardware: Hardware, job: Job, clock: VirtualClock) -> None:
        self._hardware, self._job, self._clock = hardware, job, clock
        self.version = 0  # A change takes effect on `resume`.
        self.pause_mode: str | None = None
        self.preemptions = 0
        self.fails = self.is_silent = False
        self._slowdown = 1.0
        self._on_audible: list[Action] = []
        self._waiting: deque[Request] = deque()
        # `_position` counts decode steps. Each running request has the position of its first token.
        self._running: dict[Request, float] = {}
        self._position = 0.0
        self._ends: list[tuple[float, int, Request]] = []
        self._order = itertools.count()
        self._kv_used = 0.0
        self._prefill_left_s = 0.0
        self._cache = PrefixCache()
        self._running_prompts: Counter[Hashable] = Counter()
        self._on_drained: list[Action] = []
        self._usage = Usage()
        self._updated_at = clock.now
        self._plan_number = 0

    @property
    def running(self) -> int:
        return len(self._running)

    @property
    def waiting(self) -> int:
        return len(self._waiting)

    @property
    def rejects_requests(self) -> bool:
        return self.pause_mode in ("wait", "abort")

    def kv_usage(self) -> float:
        self._catch_up()
        return min(1, max(0, self._kv_used / self._hardware.kv_tokens))

    def usage(self) -> Usage:
        self._catch_up()
        return Usage(**vars(self._usage))

    def submit(self, request: Request) -> None:
        self._catch_up()
        self._waiting.append(request)
        self._schedule()

    def abort(self, unwanted: Callable[[Request], bool]) -> None:
        self._catch_up()
        requests = [one for one in (*self._running, *self._waiting) if unwanted(one)]
        for request in requests:
            request.aborted = True
            if request in self._running:
                self._stop(request)
            else:
                self._waiting.remove(request)
        self._schedule()
        for request in requests:
            request.done(request)

    def pause(self, mode: str, clear_cache: bool, paused: Action) -> None:
        """`keep` freezes the running sequences, `wait` lets them end, and `abort` ends them."""
        self._catch_up()
        self.pause_mode = mode
        if mode == "abort":
            self.abort(lambda _: True)
        if clear_cache:
            self._on_drained.append(self.clear_cache)
        self._on_drained.append(paused)
        self._schedule()

    def resume(self) -> None:
        self._catch_up()
        self.pause_mode = None
        for request in self._running:
            self._note_version(request)
        self._schedule()

    def clear_cache(self) -> None:
        """Preempts all running sequences, which must then be computed again."""
        self._catch_up()
        for request in reversed(list(self._running)):
            self._preempt(request)
        self._cache.shrink_to(0)
        self._prefill_left_s = 0
        self._schedule()

    def slow_down(self, factor: float) -> None:
        self._catch_up()
        self._slowdown = factor
        self._schedule()
        self._stream_periodically()

    def _stream(self) -> None:
        """Only a sick server streams unfinished replies, which saves the benchmark's CPU time."""
        self._catch_up()
        for request, first in self._running.items():
            if request.progressed:
                request.progressed(self._position - first)

    def _stream_periodically(self) -> None:
        self._stream()
        if self._slowdown > 1:
            self._clock.after(_STREAM_PERIOD_S, self._stream_periodically)

    def fail(self) -> None:
        self._stream()
        self.fails = True
        self.abort(lambda _: True)

    def set_silent(self, is_silent: bool) -> None:
        """A silent server freezes, and afterwards continues where it was."""
        self._catch_up()
        if is_silent:
            self._stream()
        self.is_silent = is_silent
        self._schedule()
        while self._on_audible and not is_silent:
            self._on_audible.pop()()

    def when_audible(self, action: Action) -> None:
        self._on_audible.append(action)

    def _step_s(self) -> float:
        hardware = self._hardware
        return self._slowdown * (hardware.empty_step_s + self.running * hardware.sequence_step_s)

    def _catch_up(self) -> None:
        """Accounts for the time since the last call, during which the batch has not changed."""
        passed, self._updated_at = self._clock.now - self._updated_at, self._clock.now
        if not passed:
            return
        hardware, usage = self._hardware, self._usage
        if self.pause_mode:
            usage.paused_s += passed
        if self.pause_mode == "keep" or self.is_silent or not self._running:
            return
        prefill_s = min(passed, self._prefill_left_s)
        self._prefill_left_s -= prefill_s
        steps = (passed - prefill_s) / self._step_s()
        tokens = steps * self.running
        fill = max(self.running / hardware.slots, (self._kv_used + tokens / 2) / hardware.kv_tokens)
        self._position += steps
        self._kv_used += tokens
        self._cache.shrink_to(hardware.kv_tokens - self._kv_used)
        usage.prefill_s += prefill_s
        usage.slots_s += passed * self.running / hardware.slots
        usage.busy_s += prefill_s + steps * fill * hardware.empty_step_s
        usage.busy_s += tokens * hardware.sequence_step_s

    def _schedule(self) -> None:
        """Starts the requests that fit, and plans the next change of the batch."""
        self._plan_number += 1
        if self.is_silent:
            return
        if not self.pause_mode:
            self._admit()
        if self.pause_mode == "keep" or not self._running:
            for action in self._on_drained:
                self._clock.after(0, action)
            self._on_drained.clear()
            return
        while not self._is_current(self._ends[0]):
            heapq.heappop(self._ends)
        to_end = self._ends[0][0] - self._position
        to_full = (self._hardware.kv_tokens - self._kv_used) / self.running
        delay_s = self._prefill_left_s + max(0, min(to_end, to_full)) * self._step_s()
        self._clock.after(delay_s, partial(self._change, self._plan_number, to_end <= to_full))

    def _is_current(self, end: tuple[float, int, Request]) -> bool:
        position, _, request = end
        return request in self._running and self._end_of(request) == position

    def _end_of(self, request: Request) -> float:
        return self._running[request] + request.reply.tokens

    def _change(self, plan_number: int, reply_ends: bool) -> None:
        if plan_number != self._plan_number:
            return
        self._catch_up()
        if not reply_ends:
            self.preemptions += 1
            self._preempt(next(reversed(self._running)))
            self._schedule()
            return
        request = heapq.heappop(self._ends)[2]
        request.reply.end_s = self._clock.now
        self._stop(request)
        self._schedule()
        request.done(request)

    def _admit(self) -> None:
        hardware = self._hardware
        skipped: list[Request] = []
        while self._waiting and self.running < hardware.slots:
            request = self._waiting[0]
            if not self._has_adapter_slot(request):
                skipped.append(self._waiting.popleft())
                continue
            context = request.reply.prompt_tokens + request.sampled
            if self._kv_used + context + self.running + 1 > hardware.kv_tokens:
                break
            self._start(self._waiting.popleft(), context)
        self._waiting.extendleft(reversed(skipped))

    def _has_adapter_slot(self, request: Request) -> bool:
        if request.adapter is None:
            return True
        adapters = {one.adapter for one in self._running}
        return request.adapter in adapters or len(adapters) < self._hardware.max_loras

    def _start(self, request: Request, context: float) -> None:
        prompt, conversation = self._cache_keys(request)
        shared = self._cache.length(prompt)
        if self._running_prompts[prompt]:
            shared = self._job.task_tokens
        cached = max(shared, self._cache.take(conversation))
        prefill_s = max(0, context - cached) / self._hardware.prefill_tokens_per_s
        self._prefill_left_s += self._slowdown * prefill_s
        self._running_prompts[prompt] += 1
        self._kv_used += context
        self._cache.shrink_to(self._hardware.kv_tokens - self._kv_used)
        self._running[request] = self._position - request.sampled
        heapq.heappush(self._ends, (self._end_of(request), next(self._order), request))
        self._note_version(request)

    def _stop(self, request: Request) -> None:
        request.sampled = self._position - self._running.pop(request)
        context = request.reply.prompt_tokens + request.sampled
        self._kv_used -= context
        prompt, conversation = self._cache_keys(request)
        self._running_prompts[prompt] -= 1
        self._cache.put(conversation, context)
        self._cache.put(prompt, self._job.task_tokens)

    def _preempt(self, request: Request) -> None:
        self._stop(request)
        self._waiting.appendleft(request)

    def _cache_keys(self, request: Request) -> tuple[Hashable, Hashable]:
        """Returns the keys of the task's prompt and of the whole context.

        Only after a tool call does the next request extend this one's context.
        """
        reply, weights = request.reply, (request.adapter, request.salt)
        owner = reply.episode if self._job.tool_calls else reply
        return (weights, reply.episode.task), (weights, owner)

    def _note_version(self, request: Request) -> None:
        version = self.version if request.adapter is None else request.adapter
        token = round(self._position - self._running[request])
        spans = request.reply.spans
        if spans and spans[-1][1] == token:
            spans.pop()
        if not spans or spans[-1][0] != version:
            spans.append((version, token))
