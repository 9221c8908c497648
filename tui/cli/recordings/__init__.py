"""The `ktui record`, `ktui replay` and `ktui demo` commands, each in the module with its name.

Start with `replay.py`, which `demo.py` builds on.
"""
