"""The `ktui tail` and `ktui produce` commands.

Start with `tail.py` and `produce.py`, which define the options. `tail_runner.py` and `produce_runner.py` run
the commands.
"""
