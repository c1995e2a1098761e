"""Writes the HTML pages of `warpsmith report`, `score` and `leaderboard --html`.

This package computes statistics and text. The embedded dashboard draws every chart and leaderboard.
"""
