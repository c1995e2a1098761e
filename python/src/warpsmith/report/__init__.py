"""Writes the HTML pages of `warpsmith report`, `warpsmith score` and `warpsmith leaderboard --html`.

This package computes statistics and text. The embedded dashboard draws every chart and leaderboard.
"""
