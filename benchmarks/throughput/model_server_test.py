"""The modelled server's times equal those computed by hand. All times are virtual."""

from dataclasses import replace

import pytest
from model_server import ModelServer, Request
from scenarios import Hardware, Job
from virtual_clock import VirtualClock
from workload import Episode, Reply

# A decode step takes 1 s plus 1 s per sequence, and a prompt of 10 tokens takes 1 s.
HARDWARE = Hardware(slots=2, kv_tokens=1000, empty_step_s=1, full_step_s=3, prefill_tokens_per_s=10)


class Fixture:
    def __init__(self, tool_calls=0, **hardware):
        self.clock = VirtualClock()
        job = Job(task_tokens=10, tool_calls=tool_calls)
        self.server = ModelServer(replace(HARDWARE, **hardware), job, self.clock)
        self.ends = {}

    def submit(self, tokens, prompt=10, episode=None, **options):
        reply = Reply(episode or Episode(0), prompt, 0, tokens)
        request = Request(reply, lambda one: self.ends.update({one: self.clock.now}), **options)
        self.server.submit(request)
        return request

    def duration(self, request):
        start = self.clock.now
        self.clock.advance(1000)
        return pytest.approx(self.ends[request] - start)


def test_an_emptier_server_decodes_faster_and_a_full_one_queues():
    f = Fixture()
    requests = [f.submit(10), f.submit(20), f.submit(30)]
    assert (f.server.running, f.server.waiting) == (2, 1)
    f.clock.advance(1000)
    assert [f.ends[one] for one in requests] == pytest.approx([1 + 30, 1 + 60, 1 + 60 + 40])
    assert f.server.usage().busy_s == pytest.approx(1 + 60 * 3 / 2)


def test_a_prompt_is_cached_only_for_the_same_task_adapter_and_salt():
    f = Fixture()
    assert f.duration(f.submit(1)) == 3
    assert f.duration(f.submit(1)) == 2
    assert f.duration(f.submit(1, episode=Episode(1))) == 3
    assert f.duration(f.submit(1, adapter=1)) == 3
    assert f.duration(f.submit(1, salt="other")) == 3


@pytest.mark.parametrize("other_prompt, prefill_s", [(10, 1), (69, 4)])
def test_a_tool_call_reuses_its_conversation_unless_that_was_evicted(other_prompt, prefill_s):
    f, episode = Fixture(tool_calls=1, kv_tokens=80), Episode(0)
    f.duration(f.submit(30, episode=episode))
    f.duration(f.submit(1, prompt=other_prompt, episode=Episode(1)))
    assert f.duration(f.submit(1, prompt=50, episode=episode)) == prefill_s + 2


def test_a_full_kv_cache_preempts_the_newest_sequence():
    f = Fixture(kv_tokens=60)
    older, newer = f.submit(40), f.submit(40)
    f.clock.advance(1 + 20 * 3 + 0.5)
    assert (f.server.running, f.server.waiting, f.server.preemptions) == (1, 1, 1)
    f.clock.advance(1000)
    assert f.ends[older] == pytest.approx(61 + 20 * 2)
    assert f.ends[newer] == pytest.approx(101 + 2 + 20 * 2)  # Its 20 sampled tokens were evicted.
    assert f.server.kv_usage() == pytest.approx(0)


def test_a_request_waits_for_an_adapter_slot_while_later_ones_pass_it():
    f = Fixture(max_loras=1)
    _, blocked, later = f.submit(10, adapter=1), f.submit(1, adapter=2), f.submit(10, adapter=1)
    f.clock.advance(1000)
    assert f.ends[blocked] == pytest.approx(f.ends[later] + 3)


@pytest.mark.parametrize("clear_cache, prefill_s", [(False, 0), (True, 2)])
def test_a_kept_reply_goes_on_with_the_new_version(clear_cache, prefill_s):
    f = Fixture()
    request = f.submit(30)
    f.clock.advance(1 + 10 * 2)
    f.server.pause("keep", clear_cache, lambda: None)
    f.clock.advance(100)
    assert not f.server.rejects_requests
    f.server.version = 1
    f.server.resume()
    assert f.duration(request) == prefill_s + 20 * 2
    assert request.reply.spans == [(0, 0), (1, 10)]
    assert f.server.usage().paused_s == pytest.approx(100)


@pytest.mark.parametrize("mode, paused_at", [("wait", 61), ("abort", 0)])
def test_the_other_pauses_end_the_replies_and_reject_requests(mode, paused_at):
    f, times = Fixture(), []
    request = f.submit(30)
    f.server.pause(mode, True, lambda: times.append(f.clock.now))
    f.clock.advance(1000)
    assert times == pytest.approx([paused_at])
    assert f.server.rejects_requests
    assert request.aborted == (mode == "abort")
