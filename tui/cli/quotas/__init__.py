"""The `ktui quota` commands.

Start with `commands.py`, which defines them. `reading.py` implements `list`.
"""
