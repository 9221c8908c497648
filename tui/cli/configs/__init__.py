"""The `ktui config` commands.

`commands.py` declares them, and `reading.py` implements `config get`.
"""
