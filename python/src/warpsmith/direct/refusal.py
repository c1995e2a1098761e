"""The verdicts that the process gives itself."""

from __future__ import annotations


class Refusal(BaseException):
    """`word` names an outcome of direct_runner.cc. A solution's `except Exception` misses it."""

    def __init__(self, word: str, text: str) -> None:
        super().__init__(text)
        self.word = word
