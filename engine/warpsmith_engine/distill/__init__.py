"""Trains a language model from random weights, for `warpsmith distill` and `warpsmith tiny-model`.

reference.py   A task's reference becomes steps (steps.py, gathers.py) with symbolic shapes.
writer.py      The steps and a schedule become a candidate (operators.py, schedules.py).
sample.py      The cluster judges the candidates of a few tasks (bugs.py, verdicts.py).
examples.py    The candidates and verdicts become first answers, improvements and repairs.
training.py    A small Llama learns these examples (tokenizer.py).
"""
