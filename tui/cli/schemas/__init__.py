"""The `ktui schema` commands.

`commands.py` declares them. `reading.py` and `checking.py` implement the read-only ones.
"""
