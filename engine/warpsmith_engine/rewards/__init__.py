"""The argument of a reward function: one group of episodes on the same task.

A function takes a `Group`, and returns one entry for each of its episodes. An entry is a list with
a number for each turn, or one number that stands for all turns. The result is one of these:

    [...]                                    rewards, from which the estimator makes advantages
    {"advantages": [...]}                    advantages, which the loss takes unchanged
    {"rewards": [...], "advantages": [...]}  both; the rewards are then only reported

A masked turn is never trained, so its entry is ignored and may be None. An advantage of None leaves
its turn out of the loss. A turn that cheated always gets the group's lowest value, and at most its
built-in reward. examples.py has two functions, and docs/rewards.md shows how to list one.
"""

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Task:
    id: str
    reference: str
    """The source of the PyTorch reference."""
    description: str = ""
    tags: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Reply:
    """One call of the model."""

    system: str
    prompt: str
    text: str
    prompt_tokens: int
    tokens: int
    truncated: bool = False
    """The reply reached its token limit."""


@dataclass(frozen=True)
class Kernel:
    source: str
    speedup: float
    """The measured speed-up over eager PyTorch."""


@dataclass(frozen=True)
class Turn:
    """One evaluated candidate, with the calls that led to it."""

    replies: list[Reply]
    """The last reply submitted the candidate, and the others called tools."""
    kernel: str
    outcome: str
    """The name of the outcome, such as "correct" or "compile_error"."""
    reward: float | None
    """The run's built-in reward. It is None if the turn is masked."""
    cheated: bool = False
    speedup: float = 0
    """The measured speed-up over eager PyTorch. It is 0 unless a correct kernel was timed."""
    speedup_low: float = 0
    """The lower bound of that speed-up's interval, which timing noise does not raise."""
    parent: Kernel | None = None
    """The fastest of the episode's earlier correct kernels and of the archive's first shown one."""
    tool_calls: list[dict[str, Any]] = field(default_factory=list)
    evaluation: dict[str, Any] = field(default_factory=dict)
    """The whole evaluation, with the members that it has in the HTTP API."""

    @property
    def reply_tokens(self) -> int:
        return sum(reply.tokens for reply in self.replies)


@dataclass(frozen=True)
class Episode:
    number: int
    turns: list[Turn]


@dataclass(frozen=True)
class Group:
    number: int
    task: Task
    episodes: list[Episode]
    """The episodes that reached the learner in time. There are at least two."""
    step: int = 0
    """The number of steps that the run has made before this batch."""
    max_tokens: int = 0
    """The run's token limit of one reply."""
