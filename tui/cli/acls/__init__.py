"""The `ktui acl` commands.

Start with `commands.py`, which defines them. `reading.py` implements `list` and `check`.
"""
