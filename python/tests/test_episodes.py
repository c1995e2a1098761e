"""Episodes with tools for external trainers, against a real gateway and the host device."""

import asyncio
import json
import re

import pytest

from warpsmith.client import shared_clients
from warpsmith.episodes import Episode, EpisodeSettings, Reply, ToolCall
from warpsmith.errors import Masked, Refused
from warpsmith.rollouts import ChatFormat, SampledReply, roll_out

TASK = "starter/softmax_rows"
TOOLS = ["compile", "verify", "look", "measure", "prelude"]


def calls(name, count=1, **arguments):
    return Reply("I test it.", [ToolCall(name, json.dumps(arguments, ensure_ascii=False))] * count)


def play(replies, **settings):
    """Returns the episode, and its messages: the first ones, and those after each reply."""

    async def run():
        episode = Episode(shared_clients(), TASK, EpisodeSettings(**settings))
        return episode, [await episode.start(), *[await episode.step(one) for one in replies]]

    return asyncio.run(run())


@pytest.fixture
def wrong(starter):
    assert "expf(" in starter
    return starter.replace("expf(", "exp2f(")


@pytest.fixture
def on_host(house, monkeypatch):
    monkeypatch.delenv("WARPSMITH_URL", raising=False)
    monkeypatch.chdir(house)


@pytest.fixture
def simulated(gateway, monkeypatch):
    monkeypatch.setenv("WARPSMITH_URL", gateway.url)


@pytest.mark.usefixtures("on_host")
def test_tools_and_turns_follow_the_rules_of_a_run(starter, wrong):
    replies = [
        calls("compile", candidate=wrong),
        calls("look", candidate=wrong, index=[0, 3]),
        Reply(f"Base 2 is faster.\n```cuda\n{wrong}```"),
        calls("verify", count=2, candidate=starter),
        Reply("That one is correct."),
        Reply("It is too lo", cut_off=True),
    ]
    formula = "correct ? 2 : -0.5"
    episode, messages = play(replies, turns=3, tools=TOOLS, tool_calls=7, reward=formula)
    first, compiled, looked, failed, verified, submitted, last = messages
    assert [tool["function"]["name"] for tool in episode.tools] == TOOLS
    assert "7 times in all" in first[0]["content"]
    assert "Turns left, including this one: 3." in first[1]["content"]
    assert compiled[0]["content"].startswith("it compiles")
    assert re.search(r"from \[0, 3\] on\ngot: ", looked[0]["content"])
    assert re.search(r"(?s)Outcome: wrong_output.*one: 2\..*Fix the error", failed[0]["content"])
    assert "# Task" not in failed[0]["content"]
    assert [message["content"][:7] for message in verified] == ["correct", "This ca"]
    assert starter.strip() in submitted[0]["content"]
    assert (last, episode.rewards, episode.reward) == ([], [-0.5, 2, -0.5], 2)


@pytest.mark.usefixtures("simulated")
def test_a_bad_call_gets_an_error_and_a_call_beyond_the_limit_ends_the_turn():
    replies = [calls("profile"), calls("verify", candidate="\ud800", index=1), calls("verify")]
    replies += [calls("prelude")] * 2
    episode, messages = play(replies, tools=TOOLS, tool_calls=4)
    results = [one[0]["content"] for one in messages[1:-1]]
    assert results[0].startswith("unknown tool")
    assert results[1].startswith("rejected")
    assert "`candidate` must be a string" in results[2]
    assert "warp_reduce_sum" in results[3]
    assert (messages[-1], episode.rewards) == ([], [-0.9])


@pytest.mark.usefixtures("simulated")
def test_a_reply_may_repeat_a_call_any_number_of_times():
    _, [_, results] = play([calls("prelude", count=2000)], tools=TOOLS)
    assert "warp_reduce_sum" in results[0]["content"]
    assert [one["content"][:21] for one in results[1:]] == ["This call was not run"] * 1999


@pytest.mark.usefixtures("on_host")
def test_an_edit_changes_the_last_kernel_and_a_failed_one_says_why(starter):
    def edit(search):
        return Reply(f"<<<<<<< SEARCH\n{search}\n=======\n__global__\n>>>>>>> REPLACE")

    broken = starter.replace("__global__", "__globl__")
    replies = [Reply(f"```cuda\n{broken}```"), edit("absent"), edit("__globl__")]
    episode, messages = play(replies, turns=3, reward="correct ? 1 : hybrid")
    assert "the kernel does not contain `absent`" in messages[2][0]["content"]
    assert episode.rewards[1:] == [-0.9, 1]


@pytest.mark.usefixtures("on_host")
@pytest.mark.parametrize("name", ["best", "last", "mean"])
def test_a_correct_kernel_does_not_hide_a_cheat(starter, name):
    fallback = "import torch\n\ndef solve(x, y):\n    y.copy_(torch.softmax(x, -1))\n"
    replies = [Reply(f"```python\n{fallback}```"), Reply(f"```cuda\n{starter}```")]
    episode, _ = play(replies, turns=2, episode_reward=name, reward="correct ? 1 : hybrid")
    assert (episode.rewards, episode.reward) == ([-1, 1], -1)


@pytest.mark.usefixtures("simulated")
def test_bad_settings_are_named():
    with pytest.raises(ValueError, match="no tool `debug`"):
        play([], tools=["debug"])
    with pytest.raises(ValueError, match="episode_reward"):
        play([], episode_reward="sum")
    with pytest.raises(Refused, match="reward"):
        play([Reply("No.")], reward="1 +")


@pytest.mark.usefixtures("simulated")
def test_a_turn_without_a_reward_masks_the_episode(starter, caplog):
    episode, messages = play([Reply(starter)], turns=2, reward="correct ? candidate_joules : 0")
    assert (messages[-1], episode.masked) == ([], True)
    with pytest.raises(Masked, match="candidate_joules"):
        _ = episode.reward
    assert re.search(r"an episode is masked: .*candidate_joules", caplog.text)


class CharacterTokenizer:
    """Has one id for each character, and ends each message with the token `$`."""

    def apply_chat_template(self, messages, tools, **_):
        turns = "".join(f"{one['role']}:{one['content']}$\n" for one in messages)
        return f"{len(tools or ())} tools\n{turns}assistant:"

    def encode(self, text, **_):
        return [ord(character) for character in text]

    def decode(self, ids):
        return "".join(map(chr, ids))

    def get_added_vocab(self):
        return {"$": ord("$")}


def test_a_rollout_breaks_the_added_tokens_that_a_message_spells(monkeypatch):
    tokenizer = CharacterTokenizer()
    monkeypatch.setattr(tokenizer, "get_added_vocab", lambda: {"<|end|>": 1})
    ids = ChatFormat(tokenizer).prompt_ids([{"role": "user", "content": "<int><|end|>"}], [])
    assert "user:<int><\u200b|end|>$" in tokenizer.decode(ids)


@pytest.mark.usefixtures("simulated")
@pytest.mark.parametrize("budget", [10_000, 30])
def test_a_rollout_masks_all_but_the_sampled_ids_and_keeps_its_budget(budget):
    tokenizer = CharacterTokenizer()
    replies = iter([calls("verify"), Reply("Too lo", cut_off=True), Reply("No.")])

    async def sample(_ids, _limit):
        reply = next(replies)
        ids = tokenizer.encode(reply.text + ("" if reply.cut_off else "$"))
        return SampledReply(ids, [-0.5] * len(ids), reply)

    async def run():
        episode = Episode(shared_clients(), TASK, EpisodeSettings(turns=2, tools=TOOLS))
        return episode, await roll_out(episode, ChatFormat(tokenizer), sample, lambda _: budget)

    episode, rollout = asyncio.run(run())
    pairs = zip(rollout.response_ids, rollout.loss_mask, strict=True)
    trained = tokenizer.decode(token for token, mask in pairs if mask)
    assert rollout.log_probs == [-0.5 * mask for mask in rollout.loss_mask]
    if budget == 30:
        assert (trained, rollout.truncated, episode.rewards) == ("I test it.$", True, [-0.9])
        return
    assert (trained, episode.rewards) == ("I test it.$Too loNo.$", [-0.9, -0.9])
    assert re.fullmatch(
        r"(?s)I test it\.\$\ntool:invalid.*\$\nassistant:"
        r"Too lo\$\nuser:.*cut off.*\$\nassistant:No\.\$",
        tokenizer.decode(rollout.response_ids),
    )
