"""The shared code of commands that change a cluster.

Start with `change_command.py`, which builds a command's options from an operation. `run_change.py` then plans,
confirms and applies the change, and reports its outcome.
"""
