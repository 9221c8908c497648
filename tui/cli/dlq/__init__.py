"""The `ktui dlq` commands.

Start with `commands.py`, which defines them. `causes.py` and `send_back.py` each implement one.
"""
