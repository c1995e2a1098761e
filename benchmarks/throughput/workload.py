"""The episodes of a job, and the lengths of their prompts and replies."""

import math
import random
import statistics
from dataclasses import dataclass, field

from scenarios import Job

_NORMAL = statistics.NormalDist()


@dataclass(eq=False)
class Reply:
    episode: "Episode"
    prompt_tokens: int
    new_tokens: int  # No earlier request has contained so many of the prompt's tokens.
    tokens: int
    # Each span is a version of the weights, and the index of the first token that it sampled.
    spans: list[tuple[int, int]] = field(default_factory=list)
    end_s: float = math.inf


@dataclass(eq=False)
class Episode:
    """A held-out task has a number above those of the training tasks."""

    task: int
    replies: list[Reply] = field(default_factory=list)  # These are complete.
    unfinished: Reply | None = None  # The client has a part of it, and may continue that.

    @property
    def oldest_version(self) -> int:
        return min(reply.spans[0][0] for reply in self.replies)


class Workload:
    """The training tasks are numbered in the order of their median reply length."""

    def __init__(self, job: Job, seed: int) -> None:
        self.job = job
        self._random = random.Random(seed)
        sigma = math.log(job.p99_tokens / job.median_tokens) / _NORMAL.inv_cdf(0.99)
        between_tasks = sigma * math.sqrt(job.task_variance)
        self._within_task = sigma * math.sqrt(1 - job.task_variance)
        self._medians = [
            job.median_tokens * math.exp(between_tasks * _NORMAL.inv_cdf((i + 0.5) / job.tasks))
            for i in range(job.tasks)
        ]

    @property
    def replies_per_episode(self) -> int:
        return self.job.turns + self.job.tool_calls

    def is_solvable(self, task: int) -> bool:
        """The unsolvable tasks are spread evenly over the reply lengths."""
        share = self.job.unsolvable
        return math.floor((task + 1) * share) == math.floor(task * share)

    def is_held_out(self, task: int) -> bool:
        return task >= self.job.tasks

    def has_gradient(self, episode: Episode) -> bool:
        return not self.is_held_out(episode.task) and self.is_solvable(episode.task)

    def draw_correctness(self, task: int) -> bool:
        """Returns whether the kernel of the task's next reply is correct."""
        if self.is_held_out(task) and self._random.random() >= self.job.validation_correct:
            return False
        return self.is_solvable(task)

    def next_reply(self, episode: Episode) -> Reply:
        """A tool's result extends the conversation, but a new turn omits the earlier reasoning."""
        job = self.job
        length = self._medians[episode.task % job.tasks]
        length *= self._random.lognormvariate(0, self._within_task)
        tokens = max(1, min(job.max_tokens, round(length)))
        if not episode.replies:
            return Reply(episode, job.task_tokens, 0, tokens)
        if job.tool_calls:
            last = episode.replies[-1]
            prompt = last.prompt_tokens + last.tokens + job.tool_result_tokens
            return Reply(episode, prompt, job.tool_result_tokens, tokens)
        return Reply(episode, job.task_tokens + job.feedback_tokens, job.feedback_tokens, tokens)
